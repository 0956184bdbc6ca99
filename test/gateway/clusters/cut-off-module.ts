// A `host` module whose actors have no state, and record where they run.
import { HelloGrainBase } from '../../../demo/gen/hello_grain.ts';

/** By identity: `start <address>` and `stop <address>`. */
export const events = new Map<string, string[]>();

class Hello extends HelloGrainBase {
  static override readonly kindNames = 'Hello';

  override onStarted(): void {
    this.#record('start');
  }
  override onStopped(): void {
    this.#record('stop');
  }
  sayHello() {
    return { message: this.cluster.address };
  }

  #record(event: string): void {
    events.set(this.identity, [...(events.get(this.identity) ?? []), `${event} ${this.cluster.address}`]);
  }
}

export const kinds = [Hello.kind];
