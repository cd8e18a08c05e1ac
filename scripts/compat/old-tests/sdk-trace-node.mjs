// What the previous release's tests use of `@opentelemetry/sdk-trace-node`, on OpenTelemetry 3. That package ended with
// version 2, and can't be installed beside today's `@opentelemetry/api`.
import { context, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import * as sdk from '@opentelemetry/sdk-trace'

export { InMemorySpanExporter, TraceIdRatioBasedSampler } from '@opentelemetry/sdk-trace'

export class NodeTracerProvider extends sdk.TracerProvider {
  register() {
    context.setGlobalContextManager(new AsyncLocalStorageContextManager())
    trace.setGlobalTracerProvider(this)
  }
}

export class SimpleSpanProcessor extends sdk.SimpleSpanProcessor {
  constructor(exporter) {
    super({ exporter })
  }
}
