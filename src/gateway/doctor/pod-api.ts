import { settingsOf } from '../../member/providers/kubernetes/options.ts';
import { PodApi } from '../../member/providers/kubernetes/pod-api.ts';
import type { MembershipConfig } from '../config/index.ts';

/** Time limit of a request to the API server, in ms. */
const REQUEST_TIMEOUT_MS = 2500;

/** Undefined if the membership does not use Kubernetes. @throws the errors of `PodApi.open` */
export async function podApiOf({ provider }: MembershipConfig): Promise<PodApi | undefined> {
  return 'kubernetes' in provider ? PodApi.open(settingsOf({ requestTimeoutMs: REQUEST_TIMEOUT_MS, ...provider.kubernetes })) : undefined;
}
