import { isThenable } from '../../../common/thenable.ts';
import { deferred } from '../../../common/waiting.ts';
import {
  type Context,
  DeadLetterResponse,
  EncodedMessage,
  type Headers,
  headersOf,
  MessageEnvelope,
  messageOf,
  type PID,
  type ReceiverContext,
  Restarting,
  Stopped,
  Touch,
} from '../../actor/index.ts';
import {
  ABORT,
  type ActorPart,
  addPart,
  CallContext,
  type ClusterInit,
  COMMITTED,
  callIdOf,
  END_OF_BATCH,
  failInsteadOfResend,
  type GrainError,
  type PartOwner,
  partsOf,
  REENTRANT,
  replyError,
  sendAgain,
} from '../../cluster/index.ts';
import { isPendingRequest } from '../../remote/guard.ts';
import { type Call, callOf, methodContent, type StoredReply, storedReplyOf } from './receipts.ts';
import type { Transaction } from './transaction.ts';
import { Transactions } from './transactions.ts';

/** With this many replies waiting for the store, the actor takes no further message. */
const MAX_PENDING = 1024;

type Handler = (ctx: Context) => void | Promise<void>;

const keyOf = ({ id, request }: Call) => id + request;

/** Makes each message of an actor with stored parts a transaction. */
export class TransactionalPart implements ActorPart {
  readonly init: ClusterInit;
  readonly transactions: Transactions;
  /** Resolves when the call has its result. Only for reentrant calls: the mailbox keeps the repetitions of the others back. */
  #running: Map<string, Promise<void>> | undefined;
  /** The calls in `#running` that the next `END_OF_BATCH` waits for: those without a sender. */
  #batch: Set<Promise<void>> | undefined;
  /** Messages that wait for reentrant calls. */
  #postponed: Set<unknown> | undefined;

  /** The one that all stored parts of an activation share. */
  static of(init: ClusterInit): TransactionalPart {
    return partsOf(init).find((part) => part instanceof TransactionalPart) ?? new TransactionalPart(init);
  }

  private constructor(owner: PartOwner) {
    this.init = addPart(owner, this);
    this.transactions = new Transactions(this.init);
  }

  intercept(ctx: Context, handle: Handler): void | Promise<void> {
    const { headers, message, sender } = ctx;
    const id = callIdOf(this.init.cluster, headers, sender);
    const call = id && callOf(id, this.#contentOf(message));
    const running = call && this.#running?.get(keyOf(call));
    if (running) return this.#postpone(ctx, running, () => this.intercept(ctx, handle));
    if (message !== END_OF_BATCH || !this.#batch?.size) return this.#transact(ctx, handle, call);
    this.#postpone(ctx, Promise.all(this.#batch), () => this.#transact(ctx, handle, call));
    this.#batch = undefined;
  }

  async #transact(inner: Context, handle: Handler, call: Call | undefined): Promise<void> {
    const { transactions } = this;
    const { message } = inner;
    const transaction = transactions.begin(call);
    const ctx = new TransactionContext(inner as ReceiverContext, this, transaction);
    try {
      const recalled = transactions.recall(transaction);
      const pending = recalled === undefined ? handle(ctx) : this.#repeat(ctx, recalled, handle);
      if (isThenable(pending)) await pending;
    } catch (error) {
      ctx.fail();
      throw error;
    } finally {
      if (ctx.continues) {
        transactions.suspend(transaction);
        if (call !== undefined) this.#noteRunning(keyOf(call), ctx);
      } else {
        ctx.end();
        // Reads do not wait here, so they can share a confirmation.
        if (transaction.isWriter || transactions.pending > MAX_PENDING) await ctx.ended;
        if (message instanceof Stopped || message instanceof Restarting) await transactions.close();
      }
    }
  }

  confirm(): Promise<void> {
    return this.transactions.confirmStored();
  }

  /** An actor that stops or restarts drops its continuations. So their messages return to the mailbox, and their senders get a reply. */
  end(): void {
    for (const envelope of this.#postponed ?? []) this.init.cluster.system.root.send(this.init.self, envelope);
    this.#postponed = undefined;
  }

  /** After a conflict, also a call that has only waited here needs its id: it can repeat a call that another activation has applied. */
  onUndelivered(envelope: unknown): boolean {
    const { failure } = this.transactions;
    if (failure === undefined) return false;
    if (failure.reason !== 'STATE_CONFLICT') return failInsteadOfResend(this.init, envelope, failure);
    const message = messageOf(envelope);
    // Other messages concern only this activation, such as the end of a batch of a topic.
    return !(message instanceof Touch) && this.#serialize(message) !== undefined && sendAgain(this.init, envelope);
  }

  #postpone(ctx: Context, until: Promise<unknown>, resume: () => void | Promise<void>): void {
    const envelope = ctx.messageOrEnvelope;
    this.#postponed ??= new Set();
    this.#postponed.add(envelope);
    ctx.reenterAfter(until, () => {
      this.#postponed?.delete(envelope);
      return resume();
    });
  }

  #noteRunning(key: string, { ended, sender }: TransactionContext): void {
    const running = ended.then(() => {
      this.#running?.delete(key);
      this.#batch?.delete(running);
    });
    this.#running ??= new Map();
    this.#running.set(key, running);
    if (sender !== undefined) return;
    this.#batch ??= new Set();
    this.#batch.add(running);
  }

  async #repeat(ctx: Context, recalled: Promise<StoredReply | undefined>, handle: Handler): Promise<void> {
    const reply = await recalled.catch((error: GrainError) => error);
    if (reply === undefined) return handle(ctx);
    if (reply instanceof Error) return replyError(ctx, this.init, reply);
    if (ctx.sender === undefined) return;
    const { typeName, base64, serializerId = 0, headers } = reply;
    const data = Buffer.from(base64, 'base64');
    ctx.respond(this.init.cluster.remote.serialization.deserialize(typeName, data, serializerId), headers);
  }

  /** Null if it cannot be stored. */
  toStored(reply: unknown): StoredReply | null {
    const serialized = this.#serialize(messageOf(reply));
    return serialized === undefined ? null : storedReplyOf(serialized, headersOf(reply));
  }

  #contentOf(message: unknown): Pick<EncodedMessage, 'typeName' | 'data'> | undefined {
    const serialized = this.#serialize(message);
    if (serialized === undefined) return undefined;
    try {
      const call = this.init.cluster.dialect.grain.readCall(new EncodedMessage(serialized.typeName, serialized.data), undefined);
      return call === undefined ? serialized : methodContent(call.methodIndex, call.data);
    } catch {
      // The actor refuses a malformed call.
      return serialized;
    }
  }

  /** Undefined for an object that cannot leave this process. */
  #serialize(message: unknown): Pick<EncodedMessage, 'typeName' | 'data' | 'serializerId'> | undefined {
    try {
      return message instanceof EncodedMessage ? message : this.init.cluster.remote.serialization.serialize(message);
    } catch {
      return undefined;
    }
  }
}

/** Keeps the replies to a message back until its transaction allows them. The first reply ends the transaction. */
class TransactionContext extends CallContext {
  readonly #part: TransactionalPart;
  readonly #transaction: Transaction;
  readonly #ended = deferred();
  /** A forwarded message counts as a reply, because its receiver replies instead. */
  #outputs: { readonly target: PID; readonly message: unknown; readonly isReply: boolean }[] = [];
  #continuations = 0;
  #isCommitted = false;

  constructor(inner: ReceiverContext, part: TransactionalPart, transaction: Transaction) {
    super(inner);
    this.#part = part;
    this.#transaction = transaction;
  }

  /** Resolves when the result is sent. Never rejects. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /** Whether a continuation can still reply, or change the state for this call. */
  get continues(): boolean {
    const { call, phase } = this.#transaction;
    return phase !== 'ended' && this.#continuations > 0 && this.#outputs.length === 0 && (call ?? this.sender) !== undefined;
  }

  async [COMMITTED](): Promise<boolean> {
    await this.ended;
    return this.#isCommitted;
  }

  [REENTRANT]<T>(code: () => T): T {
    const { transactions } = this.#part;
    const result = transactions.runAs(this.#transaction, code);
    if (!(result instanceof Promise)) return result;
    const hasSender = this.sender !== undefined;
    void transactions.untilReturn(this.#transaction, result).then(() => {
      // No reply ends this transaction. The last continuation only waits for the method, and is dropped if the actor stops or restarts.
      if (!hasSender && this.#continuations <= 1) this.end();
    });
    return result;
  }

  [ABORT](): void {
    this.#part.transactions.abort(this.#transaction);
  }

  /** The actor has thrown an error. A reply would confirm changes that are undone. */
  fail(): void {
    if (this.#part.transactions.holdsChanges) this.#outputs = [];
    this.#continuations = 0;
    this[ABORT]();
  }

  override respond(message: unknown, headers?: Headers): void {
    const { sender } = this;
    if (sender === undefined) super.respond(message, headers);
    else this.send(sender, headers === undefined ? message : new MessageEnvelope(message, undefined, headers));
  }

  override send(target: PID, messageOrEnvelope: unknown): void {
    const { sender } = this;
    if (sender?.equals(target) && sender.requestId === target.requestId) this.#hold(target, messageOrEnvelope, true);
    // The actor has kept the sender of an earlier message.
    else if (isPendingRequest(target)) this.#sendConfirmed(target, messageOrEnvelope, target);
    else super.send(target, messageOrEnvelope);
  }

  override forward(target: PID): void {
    this.#hold(target, this.messageOrEnvelope, false);
  }

  /** The message comes again, and is then not a repetition. */
  override stash(): void {
    this.#transaction.call = undefined;
    super.stash();
  }

  override reenterAfter<T>(
    promise: PromiseLike<T>,
    onFulfilled: (value: T) => void | Promise<void>,
    onRejected: (reason: unknown) => void | Promise<void> = (reason) => Promise.reject(reason),
  ): void {
    this.#continuations++;
    super.reenterAfter(
      promise,
      (value) => this.#continue(() => onFulfilled(value)),
      (reason) => this.#continue(() => onRejected(reason)),
    );
  }

  #continue(callback: () => void | Promise<void>): void | Promise<void> {
    const after = () => {
      this.#continuations--;
      if (!this.continues) this.end();
      this.#part.transactions.commitInBackground();
    };
    const pending = this.#transaction.phase === 'reentrant' ? this.#part.transactions.runAs(this.#transaction, callback) : callback();
    return isThenable(pending) ? Promise.resolve(pending).then(after) : after();
  }

  /** For a reply that does not end this transaction. It leaves after the replies that wait already. */
  #sendConfirmed(target: PID, message: unknown, caller: PID | undefined): void {
    const { init, transactions } = this.#part;
    const earlier = this.#transaction.phase === 'ended' ? this.ended : undefined;
    Promise.all([transactions.confirmSeen(), earlier])
      .then(
        () => this.inner.send(target, message),
        (error: GrainError) => caller && this.inner.send(caller, init.cluster.dialect.grain.errorReply(error)),
      )
      .catch(this.#notSent);
  }

  #notSent = (err: unknown) => this.system.limited('reply not sent', this.#part.init.kind)?.error({ err }, 'cannot send a reply');

  #hold(target: PID, message: unknown, isReply: boolean): void {
    const { init } = this.#part;
    if (this.#transaction.phase === 'ended') {
      this.#sendConfirmed(target, message, this.sender);
      return;
    }
    const reply = messageOf(message);
    if (isReply && reply instanceof EncodedMessage && reply.typeName === init.cluster.dialect.grain.errorTypeName) this[ABORT]();
    // Later, so that `respond` can also come before the change.
    if (this.#outputs.push({ target, message, isReply }) === 1) queueMicrotask(() => this.end());
  }

  end(): void {
    const [transaction, outputs] = [this.#transaction, this.#outputs];
    const { transactions } = this.#part;
    if (transaction.phase === 'ended') return;
    // Its reply can rest on the changes of the exclusive transaction, which may still be undone.
    if (transaction.phase === 'reentrant' && transactions.holdsChanges) {
      this.inner.reenterAfter(Promise.resolve(), () => this.end());
      return;
    }
    if (outputs.length === 0 && !transaction.isWriter && !transactions.holdsChanges) {
      transactions.drop(transaction);
      if (transaction.error !== undefined && this.sender === undefined) this.#refuse(transaction.error);
      this.#ended.resolve();
      return;
    }
    const reply = outputs.find(({ isReply }) => isReply);
    const sendAll = () => {
      this.#isCommitted = true;
      for (const { target, message } of outputs) this.inner.send(target, message);
    };
    transactions
      .end(transaction, () => (reply === undefined ? null : this.#part.toStored(reply.message)))
      .then(sendAll, (error: GrainError) => this.#refuse(error))
      .catch(this.#notSent)
      .finally(this.#ended.resolve);
  }

  /**
   * After a dead letter, the cluster clients of all generations send the call to the next activation. It names no target, because it must not prove
   * that the method has not run.
   */
  #refuse(error: GrainError): void {
    const { init, transactions } = this.#part;
    const { sender } = this;
    if (sender === undefined) replyError(this, init, error);
    else if (!transactions.mayResend(this.#transaction)) this.inner.send(sender, init.cluster.dialect.grain.errorReply(error));
    else if (!this.#part.onUndelivered(this.messageOrEnvelope)) this.inner.send(sender, new DeadLetterResponse(undefined));
  }
}
