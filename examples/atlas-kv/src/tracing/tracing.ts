// Whether this server is traced: only when a standard variable of OpenTelemetry says where the traces go, so that no default address is
// ever contacted. The SDK is loaded only then.
import { UsageError } from '../config/usage-error.js'
import type { Tracing, TracingOptions } from './otlp-tracing.js'

type Environment = Readonly<Record<string, string | undefined>>

const ENDPOINTS = ['OTEL_EXPORTER_OTLP_TRACES_ENDPOINT', 'OTEL_EXPORTER_OTLP_ENDPOINT'] as const
const PROTOCOLS = ['OTEL_EXPORTER_OTLP_TRACES_PROTOCOL', 'OTEL_EXPORTER_OTLP_PROTOCOL'] as const
const PROTOCOL = 'http/protobuf'

/** Null if tracing isn't requested. @param environment - the process environment, which the SDK reads too. Throws UsageError. */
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
  // The value is not shown: it may hold a password.
  if (!/^https?:\/\/[^/]/i.test(valueOf(endpoint)) || !URL.canParse(valueOf(endpoint)))
    throw new UsageError(`${endpoint} is not a URL: give one such as http://127.0.0.1:4318`)
  const protocol = PROTOCOLS.find((name) => valueOf(name) !== '')
  if (protocol !== undefined && valueOf(protocol) !== PROTOCOL) {
    const advice = `collectors take ${PROTOCOL} on port 4318, as a rule`
    throw new UsageError(`${protocol} asks for a protocol that this server doesn't have: use ${PROTOCOL}; ${advice}`)
  }
  return true
}
