import { readFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { ProtogateError, toError } from '../../../common/errors.ts';
import { readToken, type Secret } from '../../../common/secret.ts';
import { invalidUrl, parseServerUrl } from '../../../common/server-url.ts';
import type { KubernetesSettings } from './options.ts';

/** What Kubernetes gives to each container (kubernetes.md §6). */
export interface PodEnvironment {
  /** Address of the API server, without a slash at the end. */
  readonly url: string;
  /** Namespace of the members. */
  readonly namespace: string;
  /** Namespace of the pod of this process. */
  readonly ownNamespace: string;
  /** Name of the pod of this process. */
  readonly pod: string;
  /** Reads the files again, because Kubernetes replaces the token, usually every hour. @throws PROVIDER_FAILED */
  credentials(): Promise<{ readonly token: Secret; readonly ca: string }>;
}

/** @throws CONFIG_INVALID if this process does not run in a pod, or the pod has no service account */
export async function readPodEnvironment(settings: KubernetesSettings): Promise<PodEnvironment> {
  const url = readApiUrl(settings.url ?? urlInPod());
  const read = (file: string) => readFile(join(settings.serviceAccount, file), 'utf8');
  const readCredentials = async () => ({ token: readToken(await read('token')), ca: await read('ca.crt') });
  const problemOf = (error: unknown) => `cannot read the service account token in ${settings.serviceAccount} (${toError(error).message})`;
  try {
    await readCredentials();
    const ownNamespace = (await read('namespace')).trim();
    return {
      url,
      namespace: settings.namespace ?? ownNamespace,
      ownNamespace,
      pod: settings.pod ?? (process.env['POD_NAME'] || hostname()),
      credentials: () =>
        readCredentials().catch((error) => {
          throw new ProtogateError('PROVIDER_FAILED', problemOf(error));
        }),
    };
  } catch (error) {
    throw new ProtogateError('CONFIG_INVALID', problemOf(error), { remedy: 'set automountServiceAccountToken to true in the pod' });
  }
}

/** @throws CONFIG_INVALID. The text does not quote the URL */
function readApiUrl(text: string): string {
  const url = parseServerUrl(text, ['https:']);
  if (url === undefined || url.user || url.password)
    throw invalidUrl(text, 'the URL of the API server begins with https://, and has no user, password or query');
  return url.address;
}

function urlInPod(): string {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  if (host) return `https://${isIPv6(host) ? `[${host}]` : host}:${port || 443}`;
  const text = 'provider.kubernetes works only in a Kubernetes pod, and KUBERNETES_SERVICE_HOST is not set';
  throw new ProtogateError('CONFIG_INVALID', text, { remedy: 'run this command in a pod' });
}
