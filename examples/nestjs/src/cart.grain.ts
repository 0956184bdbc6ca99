import { type ClusterInit, GrainError, StoredState } from 'protogate';
import { CartGrainBase } from './gen/cart_grain.js';
import type { Item } from './gen/cart_pb.js';
import type { PricesService } from './prices.service.js';

/** The virtual actor: one object for each customer. */
export class CartGrain extends CartGrainBase {
  private readonly total = new StoredState(this, { initial: { price: 0 } });

  constructor(
    init: ClusterInit,
    private readonly prices: PricesService,
  ) {
    super(init);
  }

  add({ product, count }: Item) {
    if (count < 1) throw new GrainError('WRONG_COUNT', 'the count must be 1 or more');
    this.total.set({ price: this.total.value.price + count * this.prices.priceOf(product) });
    return this.total.value;
  }
}
