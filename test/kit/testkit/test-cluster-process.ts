import { eventually, TestCluster } from '../../../src/kit/testkit/index.ts';
import { type Context, Touch } from '../../../src/member/actor/index.ts';
import { OrderDeskClient, OrderDeskGrainBase } from '../../codegen/gen/shop/order_grain.ts';
import { elapse } from '../../elapse.ts';

// The program of a test that forgets to close its cluster (`forget`), or that awaits each method of a cluster (`await`).

/** Without a timer that keeps this process running. */
const later = <T>(value: T) => elapse(200, 'a slow actor', { ref: false }).then(() => value);

class Desk extends OrderDeskGrainBase {
  override onStarted(ctx: Context) {
    ctx.setReceiveTimeout(1000);
    ctx.system.scheduler.sendRepeatedly(10, 10, ctx.self, new Touch());
  }
  place() {
    return later({});
  }
  get() {
    return {};
  }
  cancel() {}
  clear() {
    return {};
  }
}

const shop = await TestCluster.start({ kinds: [Desk.kind] });
const desk = OrderDeskClient.of(shop.cluster, 'roger');
if (process.argv[2] === 'forget') {
  await desk.get();
  console.log('called');
} else {
  const step = async (name: string, work: Promise<unknown>) => {
    await work;
    console.log(name);
  };
  await step('request', desk.place({}));
  await step('get', shop.cluster.get('another', desk.kind));
  await step('advance', shop.advance(1000));
  await step(
    'eventually',
    eventually(() => later(true)),
  );
  const [, other] = shop.members;
  await step('leave', other!.leave());
  await step('restart', shop.restart());
  await step('request', desk.place({}));
  await step('close', shop.close());
}
