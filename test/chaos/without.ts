// `npm run chaos -- --without RULE` breaks a rule in the gateways, to show that the checks notice it. The product has no such switch.

import { Receipts } from '../../src/member/state/transactions/receipts.ts';
import { NatsStore } from '../../src/nats.ts';

export const RULES: Readonly<Record<string, () => void>> = {
  /** A reply without a change leaves although the state may be outdated. */
  confirm() {
    NatsStore.prototype.confirm = async () => {};
  },
  /** An actor does not recognize a call that it has already applied. */
  receipts() {
    Receipts.prototype.find = () => undefined;
  },
};

export function turnOff(rule: string | undefined): void {
  if (rule) RULES[rule]!();
}
