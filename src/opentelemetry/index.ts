// helios-raft/opentelemetry: traces a node's work with @opentelemetry/api, which the user installs together with an
// SDK.
import { type Context, context, ROOT_CONTEXT, SpanStatusCode, trace, TraceFlags, type Tracer } from '@opentelemetry/api'
import { textOf } from '../base/errors.js'
import type { Instrumentation } from '../node/raft-node.js'
import { checkBoolean, checkGivenKeys, checkMethods, checkObject } from '../base/option-checks.js'
import { isError } from '../base/values.js'

/** Options of `openTelemetryInstrumentation`. */
export interface OpenTelemetryOptions {
  /** The tracer that creates the spans. @defaultValue the one named `helios-raft` from the global provider */
  tracer?: Tracer | undefined
  /**
   * Also creates a span for each request that this node sends to a peer, including heartbeats.
   * @defaultValue false
   */
  perMessage?: boolean | undefined
}

const KEYS = ['tracer', 'perMessage']
/** The format of a W3C `traceparent` header: https://www.w3.org/TR/trace-context/#traceparent-header */
const TRACEPARENT = /^00-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})$/
const UNRECORDED: { end(): void } = Object.freeze({ end: () => undefined })

/**
 * Creates OpenTelemetry spans for each proposal and its stages across all nodes that work on it, and for elections,
 * snapshots and membership changes. Add it to the `instrumentation` of one or more nodes. A client's call becomes a
 * child of the span that is active at the call site. docs/how-to/watch-a-cluster.md lists the spans. The SDK's sampler decides
 * which are recorded. Nodes pass on only the `traceparent` of a W3C trace context, not its `tracestate`.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function openTelemetryInstrumentation(options: OpenTelemetryOptions = {}): Instrumentation {
  checkObject('the argument of openTelemetryInstrumentation', options, '{ tracer, perMessage }')
  checkGivenKeys(options, KEYS, 'option of openTelemetryInstrumentation')
  const { tracer = trace.getTracer('helios-raft'), perMessage = false } = options
  checkMethods('tracer', tracer, ['startSpan'])
  checkBoolean('perMessage', perMessage)
  const parents = new Parents()
  return {
    name: 'opentelemetry',
    perMessage,
    span(name, attributes, carrier) {
      const parentContext = parents.of(carrier)
      if (isUnsampled(parentContext)) return UNRECORDED
      const span = tracer.startSpan(name, { attributes }, parentContext)
      if (!span.isRecording()) return UNRECORDED
      const { traceId, spanId, traceFlags } = span.spanContext()
      return {
        carrier: `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, '0')}`,
        end(error) {
          if (error !== undefined) {
            span.recordException(isError(error) ? error : textOf(error))
            span.setStatus({ code: SpanStatusCode.ERROR, message: textOf(error) })
          }
          span.end()
        },
      }
    },
  }
}

/**
 * Whether the context's active span is unsampled. Its children are then unsampled too, so the SDK call can be skipped.
 */
function isUnsampled(parentContext: Context): boolean {
  const span = trace.getSpan(parentContext)
  return span !== undefined && !span.isRecording() && (span.spanContext().traceFlags & TraceFlags.SAMPLED) === 0
}

/**
 * Converts a `traceparent` string (the carrier) to a parent context. Caches the last result, because the spans of one
 * proposal are created consecutively under the same parent.
 */
class Parents {
  #carrier = ''
  #context: Context = ROOT_CONTEXT

  of(carrier: string | undefined): Context {
    if (carrier === undefined) return context.active()
    if (carrier !== this.#carrier) {
      this.#carrier = carrier
      this.#context = contextOf(carrier)
    }
    return this.#context
  }
}

function contextOf(carrier: string): Context {
  const [, traceId, spanId, flags] = TRACEPARENT.exec(carrier) ?? []
  if (traceId === undefined || spanId === undefined || flags === undefined) return ROOT_CONTEXT
  const parent = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true }
  return trace.setSpanContext(ROOT_CONTEXT, parent)
}
