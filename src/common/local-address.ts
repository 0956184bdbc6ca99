import { networkInterfaces } from 'node:os';

/** Whether a network interface of this machine, or of this container, has the IP address. */
export function isLocalAddress(ip: string): boolean {
  return Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === ip));
}
