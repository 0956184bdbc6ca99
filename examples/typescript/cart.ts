import { GrainError, Reminders, StoredState } from 'protogate';
import { CartGrainBase, OrdersClient, StockClient } from './gen/shop_grain.ts';
import type { Item } from './gen/shop_pb.ts';

interface State {
  readonly orderNumber: number;
  readonly products: Readonly<Record<string, number>>;
}

export class Cart extends CartGrainBase {
  readonly #cart = new StoredState<State>(this, { initial: { orderNumber: 1, products: {} } });
  readonly #reminders = new Reminders(this, ({ name }) => this.#change(name, 0));

  async put({ product, amount }: Item) {
    await this.#reminders.set(product, { afterMs: 30 * 60_000 });
    await this.#change(product, amount);
  }

  get() {
    return { products: this.#cart.value.products };
  }

  async checkout() {
    const { orderNumber, products } = this.#cart.value;
    if (Object.keys(products).length === 0) throw new GrainError('EMPTY_CART', 'the cart is empty');
    for (const product of Object.keys(products)) {
      await StockClient.of(this.cluster, product).sell({ cart: this.identity });
      await this.#reminders.cancel(product);
    }
    await OrdersClient.of(this.cluster, this.identity).place({ number: orderNumber, products });
    this.#cart.set({ orderNumber: orderNumber + 1, products: {} });
  }

  async #change(product: string, amount: number) {
    await StockClient.of(this.cluster, product).reserve({ cart: this.identity, amount });
    const { orderNumber, products } = this.#cart.value;
    const { [product]: previous, ...others } = products;
    this.#cart.set({ orderNumber, products: amount === 0 ? others : { ...others, [product]: amount } });
  }
}
