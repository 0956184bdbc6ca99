import { EventLog } from 'protogate';
import { OrdersGrainBase } from './gen/shop_grain.ts';
import type { Order } from './gen/shop_pb.ts';

export class Orders extends OrdersGrainBase {
  readonly #orders = new EventLog(this, { initial: [] as Order[], apply: (orders, order: Order) => [...orders, order] });

  place(order: Order) {
    const isRepeated = this.#orders.value.some(({ number }) => number === order.number);
    if (!isRepeated) this.#orders.add(order);
  }

  list() {
    return { orders: this.#orders.value };
  }
}
