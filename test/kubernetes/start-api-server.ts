import type { ApiServer } from './api-server.ts';
import { RealApiServer } from './real-api-server.ts';
import { SmallApiServer } from './small-api-server.ts';

/** Starts the real `kube-apiserver` that PROTOGATE_KUBE_APISERVER names, else the small one. */
export function startApiServer(): Promise<ApiServer> {
  return process.env['PROTOGATE_KUBE_APISERVER'] ? RealApiServer.start() : SmallApiServer.start();
}
