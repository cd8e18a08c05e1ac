// Enables tracing only if a standard OpenTelemetry variable sets an endpoint, so that no default address is ever
// contacted. The SDK is loaded only in that case.
import { UsageError } from '../config/usage-error.js'
import type { Tracing, TracingOptions } from './otlp-tracing.js'

type Environment = Readonly<Record<string, string | undefined>>

const ENDPOINTS = ['OTEL_EXPORTER_OTLP_TRACES_ENDPOINT', 'OTEL_EXPORTER_OTLP_ENDPOINT'] as const
const PROTOCOLS = ['OTEL_EXPORTER_OTLP_TRACES_PROTOCOL', 'OTEL_EXPORTER_OTLP_PROTOCOL'] as const
const PROTOCOL = 'http/protobuf'

/**
 * Starts tracing, or returns null if it isn't configured. Throws UsageError.
 * @param environment - the process environment, which the SDK reads too
 */
export async function openTracing(environment: Environment, options: TracingOptions): Promise<Tracing | null> {
  if (!isWanted(environment)) return null
  const { OtlpTracing } = await import('./otlp-tracing.js')
  return new OtlpTracing(options, environment)
}

function isWanted(environment: Environment): boolean {
  const valueOf = (name: string): string => environment[name]?.trim() ?? ''
  const endpoint = ENDPOINTS.find((name) => valueOf(name) !== '')
  const isOff = valueOf('OTEL_SDK_DISABLED').toLowerCase() === 'true' || valueOf('OTEL_TRACES_EXPORTER') === 'none'
  if (endpoint === undefined || isOff) return false
  // Don't print the value, because it may contain a password.
  if (!/^https?:\/\/[^/]/i.test(valueOf(endpoint)) || !URL.canParse(valueOf(endpoint))) {
    throw new UsageError(`${endpoint} is not a URL: give one such as http://127.0.0.1:4318`)
  }
  const protocol = PROTOCOLS.find((name) => valueOf(name) !== '')
  if (protocol !== undefined && valueOf(protocol) !== PROTOCOL) {
    const advice = `collectors usually accept ${PROTOCOL} on port 4318`
    throw new UsageError(`${protocol} specifies an unsupported protocol: use ${PROTOCOL}; ${advice}`)
  }
  return true
}
