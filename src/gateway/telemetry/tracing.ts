import {
  type Context,
  context,
  type ProxyTracerProvider,
  propagation,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  type Tracer,
  trace,
} from '@opentelemetry/api';
import { VERSION } from '../../common/version.ts';
import type { OutcomeCode } from './call-counts.ts';

/** The parts of a call that its span shows. */
export interface TracedCall {
  readonly kind?: string;
  readonly method?: string | undefined;
  readonly messageType?: string | undefined;
  /** Can contain the trace context of the caller. */
  readonly headers: object | undefined;
}

/** Creates a span for each call that the gateway receives (docs/tracing.md). `Cluster` creates the spans of the requests to actors. */
export class Tracing {
  readonly #tracer: Tracer;

  private constructor(tracer: Tracer) {
    this.#tracer = tracer;
  }

  /** Returns undefined if the program has registered no OpenTelemetry SDK. */
  static find(): Tracing | undefined {
    // The API always registers such a proxy, but its type does not say so.
    const tracer = (trace.getTracerProvider() as ProxyTracerProvider).getDelegateTracer('protogate', VERSION);
    return tracer && new Tracing(tracer);
  }

  /** For a call over HTTP or from another cluster. An instrumentation may already have created a span for it, which is the parent then. */
  startCall(call: TracedCall, path?: string): CallSpan {
    const active = context.active();
    const attributes = path === undefined ? {} : { 'http.request.method': 'POST', 'url.path': path };
    return this.#start(call, SpanKind.SERVER, attributes, trace.getSpan(active) && active);
  }

  /** For a call over NATS. All messages have the context in which the gateway connected. So it cannot contain the parent. */
  startMessage(call: TracedCall, subject: string, door: 'nats' | 'stream'): CallSpan {
    const kind = door === 'stream' ? SpanKind.CONSUMER : SpanKind.SERVER;
    return this.#start(call, kind, { 'messaging.system': 'nats', 'messaging.destination.name': subject });
  }

  /** For a request that an actor of this gateway sends to a program. The span of the message that the actor handles is the parent. */
  startRequest(kind: string): CallSpan {
    return this.#start({ kind, headers: undefined }, SpanKind.CLIENT, { 'messaging.system': 'nats' }, context.active());
  }

  #start({ kind, method, messageType, headers }: TracedCall, spanKind: SpanKind, more: object, active?: Context): CallSpan {
    const parent = active ?? propagation.extract(ROOT_CONTEXT, headers ?? {});
    const name = [kind, messageType ?? method].filter((part) => part !== undefined).join('/');
    const attributes = { 'rpc.system': 'proto.actor', 'rpc.service': kind, 'rpc.method': method, ...more };
    const span = this.#tracer.startSpan(name, { kind: spanKind, attributes }, parent);
    return new CallSpan(span, trace.setSpan(parent, span));
  }
}

/** The span of a call. */
export class CallSpan {
  readonly #span: Span;
  readonly #context: Context;

  constructor(span: Span, inner: Context) {
    this.#span = span;
    this.#context = inner;
  }

  /** Requests that `work` sends belong to this span. */
  run<Args extends unknown[], T>(work: (...args: Args) => T, args: Args): T {
    return context.with(this.#context, work, undefined, ...args);
  }

  /** Returns the headers with the trace context of this span. */
  inject(headers: Readonly<Record<string, string>> | undefined): Readonly<Record<string, string>> {
    const carrier = { ...headers };
    propagation.inject(this.#context, carrier);
    return carrier;
  }

  end(code: OutcomeCode, problem = ''): void {
    if (code !== 'OK') this.#span.setAttribute('error.type', code).setStatus({ code: SpanStatusCode.ERROR, message: problem });
    this.#span.end();
  }
}
