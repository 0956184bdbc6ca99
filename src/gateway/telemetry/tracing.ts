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
import type { CallOrigin } from './call-table.ts';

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

  /** @param source the subject of the NATS message, or the path of the HTTP request */
  start({ door, spanAttributes = {} }: CallOrigin, call: TracedCall, source: string | undefined): CallSpan {
    const active = context.active();
    switch (door) {
      case 'http':
      case 'federation': {
        const attributes = door === 'http' ? { 'http.request.method': 'POST', 'url.path': source } : {};
        // An instrumentation may already have created a span for the call, which is the parent then.
        return this.#start(call, SpanKind.SERVER, attributes, trace.getSpan(active) && active);
      }
      case 'nats':
      case 'stream': {
        // All messages have the context in which the gateway connected. So it cannot contain the parent.
        const attributes = { 'messaging.system': 'nats', 'messaging.destination.name': source };
        return this.#start(call, door === 'stream' ? SpanKind.CONSUMER : SpanKind.SERVER, attributes);
      }
      case 'source':
        // The parent is the span of the message that the actor handles.
        return this.#start(call, SpanKind.CLIENT, spanAttributes, active);
    }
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
  run<T>(work: () => T): T {
    return context.with(this.#context, work);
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
