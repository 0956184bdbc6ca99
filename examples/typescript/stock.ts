import { GrainError, StoredState, Timers } from 'protogate';
import { StockGrainBase } from './gen/shop_grain.ts';
import type { Reservation, Sale } from './gen/shop_pb.ts';

interface State {
  readonly free: number;
  readonly reserved: Readonly<Record<string, number>>; // by cart
}

export class Stock extends StockGrainBase {
  readonly #stock = new StoredState<State>(this, { initial: { free: 10, reserved: {} } });
  readonly #timers = new Timers(this);

  override onStarted() {
    this.#timers.every(60_000, () => this.#refill());
  }

  reserve({ cart, amount }: Reservation) {
    const { free, reserved } = this.#stock.value;
    const { [cart]: previous = 0, ...others } = reserved;
    const rest = free + previous - amount;
    if (rest < 0) throw new GrainError('SOLD_OUT', `only ${free} left of ${this.identity}`);
    this.#stock.set({ free: rest, reserved: amount === 0 ? others : { ...others, [cart]: amount } });
  }

  sell({ cart }: Sale) {
    const { free, reserved } = this.#stock.value;
    const { [cart]: sold, ...others } = reserved;
    this.#stock.set({ free, reserved: others });
  }

  get() {
    return { free: this.#stock.value.free };
  }

  #refill() {
    const { free, reserved } = this.#stock.value;
    if (free < 5) this.#stock.set({ free: free + 10, reserved });
  }
}
