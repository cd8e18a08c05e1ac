// When tracing is enabled, and when the server never loads its tracing dependencies.
import { expect, test } from 'vitest'
import { UsageError } from '../../src/config/usage-error.js'
import { openTracing } from '../../src/tracing/tracing.js'

const nothing = (): void => undefined
const logger = { debug: nothing, info: nothing, warn: nothing, error: nothing }
const open = (environment: Readonly<Record<string, string>>) =>
  openTracing(environment, { nodeId: 'node-1', version: '1', tracesMessages: false, logger })

test.each([
  [{}],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: ' ' }],
  [{ OTEL_TRACES_EXPORTER: 'otlp', OTEL_SERVICE_NAME: 'atlas' }],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'http://127.0.0.1:1', OTEL_SDK_DISABLED: 'true' }],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: 'http://127.0.0.1:1', OTEL_TRACES_EXPORTER: 'none' }],
])('OpenTelemetry tracing stays disabled when the environment variables are %j', async (environment) => {
  expect(await open(environment)).toBeNull()
})

test.each([
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: '127.0.0.1:4318' }, /^OTEL_EXPORTER_OTLP_ENDPOINT is not a URL: give one such as/],
  [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'http://a b' }, /^OTEL_EXPORTER_OTLP_TRACES_ENDPOINT is not a URL/],
  [
    { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://127.0.0.1:1', OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' },
    /^OTEL_EXPORTER_OTLP_PROTOCOL specifies an unsupported protocol: use http\/protobuf/,
  ],
])(
  'the invalid OpenTelemetry environment variables %j cause a usage error that names the variable',
  async (environment, message) => {
    const error = await open(environment as never).catch((thrown: Error) => thrown)
    expect(error).toBeInstanceOf(UsageError)
    expect(error).toMatchObject({ message: expect.stringMatching(message) })
  },
)
