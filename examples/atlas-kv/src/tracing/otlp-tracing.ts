// Exports traces over OTLP with the OpenTelemetry SDK, which reads the endpoint, headers, sampler and other settings
// from its standard environment variables.
import { context, diag, DiagLogLevel, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api'
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto'
import {
  defaultResource,
  resourceAttributesEnvDetector,
  resourceFromAttributes,
  serviceNameEnvDetector,
} from '@opentelemetry/resources'
import { NodeSDK } from '@opentelemetry/sdk-node'
import type { Instrumentation, Logger } from 'helios-raft'
import { openTelemetryInstrumentation } from 'helios-raft/opentelemetry'

/** Trace export and context propagation for a server. */
export interface Tracing {
  /** Instrumentation to pass to the Raft node. */
  readonly instrumentation: Instrumentation
  /** Runs `call` in the client's trace context, if the request headers carry one. */
  within<T>(headers: Readonly<Record<string, string>>, call: () => T): T
  /** Flushes the remaining spans, with a short timeout. Never rejects. */
  close(): Promise<void>
}

export interface TracingOptions {
  readonly nodeId: string
  readonly version: string
  /** Whether to also create a span for each message between nodes. */
  readonly tracesMessages: boolean
  readonly logger: Logger
}

/** Timeout for flushing the last spans at shutdown, in ms. */
const FLUSH_TIMEOUT_MS = 800
/** Minimum interval between log lines about export failures, in ms. */
const LOG_INTERVAL_MS = 60_000

export class OtlpTracing implements Tracing {
  readonly instrumentation: Instrumentation
  readonly #sdk: NodeSDK

  constructor(
    { nodeId, version, tracesMessages, logger }: TracingOptions,
    environment: Readonly<Record<string, string | undefined>>,
  ) {
    const own = { 'service.name': 'atlas-kv', 'service.version': version, 'service.instance.id': nodeId }
    forwardSdkWarnings(logger)
    this.#sdk = new NodeSDK({
      resource: defaultResource().merge(resourceFromAttributes(own)),
      // Merged last, so that OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES take precedence.
      resourceDetectors: [resourceAttributesEnvDetector, serviceNameEnvDetector],
      traceExporter: new OTLPTraceExporter(),
      // By default, the SDK would also export metrics and logs, to a default address if only traces have an endpoint.
      metricReaders: [],
      logRecordProcessors: [],
    })
    // Also installs the context manager that propagates a client's trace from the request to the proposal.
    this.#sdk.start()
    const tracer = trace.getTracer('helios-raft', version)
    this.instrumentation = openTelemetryInstrumentation({ tracer, perMessage: tracesMessages })
    const sampler = environment['OTEL_TRACES_SAMPLER'] ?? 'parentbased_always_on'
    logger.info({ sampler, messages: tracesMessages }, 'Sending traces over OTLP')
  }

  within<T>(headers: Readonly<Record<string, string>>, call: () => T): T {
    return context.with(propagation.extract(ROOT_CONTEXT, headers), call)
  }

  async close(): Promise<void> {
    let timer: NodeJS.Timeout | undefined
    const late = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, FLUSH_TIMEOUT_MS)
    })
    await Promise.race([this.#sdk.shutdown().catch(() => undefined), late])
    clearTimeout(timer)
  }
}

/** Routes SDK warnings to the logger, rate-limited so that an unreachable collector can't flood the log. */
function forwardSdkWarnings(logger: Logger): void {
  let loggedAt = Number.NEGATIVE_INFINITY
  const logProblem = (text: string): void => {
    if (performance.now() - loggedAt < LOG_INTERVAL_MS) return
    loggedAt = performance.now()
    logger.warn({ reason: messageOf(text) }, 'OpenTelemetry reported a problem')
  }
  const nothing = (): void => undefined
  const own = { error: logProblem, warn: logProblem, info: nothing, debug: nothing, verbose: nothing }
  diag.setLogger(own, { logLevel: DiagLogLevel.WARN, suppressOverrideMessage: true })
}

/** Extracts the message from an SDK error, which is logged as JSON with a stack trace. */
function messageOf(text: string): string {
  try {
    const { message } = JSON.parse(text) as { readonly message?: unknown }
    return typeof message === 'string' && message !== '' ? message : text
  } catch {
    return text
  }
}
