// The module in `host`: lists that are stored in different ways. No actor contains code against repeated calls or outdated state.

import { randomUUID } from 'node:crypto';
import { Hello } from '../../demo/gen/hello_pb.ts';
import { type ClusterInit, defineGrain, EventLog, GrainError, Reminders, remindersKind, StoredState } from '../../src/index.ts';
import { NatsStore } from '../../src/nats.ts';
import { elapse } from '../elapse.ts';
import { BUCKET, isRefused, type Kind, type List, nameIn, type Reply, type Request, serviceOf } from './list.ts';
import { turnOff } from './without.ts';

turnOff(process.env['CHAOS_WITHOUT']);

/** Gives faults and other calls a chance to interrupt a call. */
const work = () => elapse(Math.random() * 100, 'the work of an actor');

interface Storage {
  readonly part: { readonly value: List };
  append(values: List): unknown;
  clear?(): unknown;
}

const newState = (init: ClusterInit) => new StoredState<List>(init, { initial: [] });
const newLog = (init: ClusterInit) => new EventLog(init, { initial: [] as List, apply: (list, value: string) => [...list, value] });

/** An identity begins with one of these names. */
const STORAGES = {
  set(init) {
    const part = newState(init);
    return { part, append: (values) => part.set([...part.value, ...values]), clear: () => part.reset() };
  },
  save(init) {
    const part = newState(init);
    return { part, append: (values) => part.save([...part.value, ...values]), clear: () => part.clear() };
  },
  add(init) {
    const part = newLog(init);
    return { part, append: (values) => values.map((value) => part.add(value)) };
  },
  append(init) {
    const part = newLog(init);
    return { part, append: (values) => part.append(values[0]!) };
  },
} satisfies Record<string, (init: ClusterInit) => Storage>;
export type StorageName = keyof typeof STORAGES;

class ListActor {
  readonly #storage: Storage;
  readonly #reminders: Reminders;
  readonly #isReentrant: boolean;

  constructor(init: ClusterInit, isReentrant: boolean) {
    this.#storage = STORAGES[init.identity.split('-')[0] as StorageName](init);
    this.#reminders = new Reminders(init, async ({ name }) => void (await this.#storage.append([name])));
    this.#isReentrant = isReentrant;
  }

  async sayHello({ name }: { readonly name: string }) {
    if (this.#isReentrant) await work();
    return { message: JSON.stringify(await this.#handle(JSON.parse(name) as Request)) };
  }

  async #handle(request: Request): Promise<Reply> {
    const before = this.#storage.part.value;
    if (isRefused(request, before)) throw new GrainError('FULL', JSON.stringify({ before }));
    if (request.do === 'read') return { before };
    if (request.do === 'cancel') await this.#reminders.cancel(request.reminder);
    if (request.do === 'clear') await this.#storage.clear?.();
    if (request.do === 'append') await this.#storage.append(request.values);
    await work();
    if (request.do !== 'append' || request.remindAfterMs === undefined) return { before };
    // A reminder is not a part of the state, so an attempt that was interrupted can leave one too. It has another name.
    const reminder = `${request.values[0]}+${randomUUID().slice(0, 6)}`;
    await this.#reminders.set(reminder, { afterMs: request.remindAfterMs });
    return { before, reminder };
  }
}

function define(kind: Kind, reentrant: boolean) {
  const names = { csharp: nameIn('csharp', serviceOf(kind, 'csharp')), go: serviceOf(kind, 'go') };
  return defineGrain({ service: Hello, kind: names, reentrant, create: (init) => new ListActor(init, reentrant) });
}

export const kinds = [define('List', false), define('Reentrant', true), remindersKind()];
export const store = new NatsStore({ url: process.env['CHAOS_NATS']!, bucket: BUCKET });
