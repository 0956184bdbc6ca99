import type { CheckResult } from '../../../src/gateway/doctor/check.ts';
import { CHECKS, examine } from '../../../src/gateway/doctor/doctor.ts';
import { openSubject } from '../../../src/gateway/doctor/subject.ts';
import { loadFrom } from '../in-process.ts';

/** `openSubject` for a configuration as in a file. */
export async function openFrom(config: object): ReturnType<typeof openSubject> {
  return openSubject((await loadFrom(config)).config);
}

/** What `protogate doctor -c` finds: warnings and errors. @param codes default: all checks */
export async function diagnose(config: object, ...codes: readonly string[]): Promise<readonly CheckResult[]> {
  const { subject, close } = await openFrom(config);
  try {
    const chosen = CHECKS.filter(({ code }) => codes.length === 0 || codes.includes(code));
    return (await examine(subject, chosen)).checks.filter(({ status }) => status === 'warning' || status === 'error');
  } finally {
    await close();
  }
}
