import { prefixed } from '../../common/problem.ts';
import { VERSION } from '../../common/version.ts';
import { findDoubts } from '../checks/doubts.ts';
import { findSchemaConflicts } from '../checks/schemas.ts';
import { ConfigError, formatProblem } from '../config/index.ts';
import type { Check, DoctorReport, Finding } from './check.ts';
import { problemIn } from './finding.ts';

const CONFIG = { code: 'PG001', group: 'config' } as const;

export const configChecks: readonly Check[] = [
  {
    ...CONFIG,
    title: 'the configuration is valid',
    // The schemas of a NATS bucket are known only now.
    run: ({ config, schemas }) => [
      ...(schemas.incomplete ? [] : describeProblems(new ConfigError(findSchemaConflicts(config, schemas.current)))),
      ...(schemas.refusal ? [problemIn(prefixed('changed schemas are refused: ', schemas.refusal), 'correct the schema files')] : []),
      ...[...schemas.current.ignored, ...schemas.current.doubts].map((problem) => ({ ...problemIn(problem), status: 'warning' }) as const),
    ],
  },
  {
    code: 'PG002',
    group: 'config',
    title: 'the sections of the configuration fit together',
    run: ({ config }) => findDoubts(config).map((doubt) => ({ ...problemIn(prefixed(`${doubt.key}: `, doubt)), status: 'warning' })),
  },
];

/** The report about a configuration that cannot be used, so that there is nothing else to check. */
export function configReport(error: ConfigError): DoctorReport {
  const checks = describeProblems(error).map((finding) => ({ ...CONFIG, ...finding, ms: 0 }));
  return { ok: false, version: VERSION, at: Date.now(), checks };
}

function describeProblems({ problems }: ConfigError): readonly Finding[] {
  return problems.map((problem) => ({
    status: 'error',
    title: formatProblem({ ...problem, message: problem.summary ?? problem.message }),
    remedy: problem.remedy ?? `correct ${problem.key || 'the file'}; docs/CONFIGURATION.md describes all keys`,
  }));
}
