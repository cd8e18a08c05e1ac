// Prints the OpenTelemetry spans of one write. In production, use an exporter for your collector instead.
import { context, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { ConsoleSpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { openTelemetryInstrumentation } from 'helios-raft/opentelemetry'

const exporter = new ConsoleSpanExporter()
const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] })
trace.setGlobalTracerProvider(provider)
// Makes each proposal a child of the active span.
context.setGlobalContextManager(new AsyncLocalStorageContextManager())

const node = new RaftNode({
  id: 'a',
  stateMachine: { apply: (text) => text.length, async *snapshot() {}, async restore() {} },
  transport: new MemoryNetwork().transport('a'),
  bootstrap: [{ id: 'a', address: 'a' }],
  instrumentation: [openTelemetryInstrumentation()],
  ...memoryStorage(),
})
await node.start()
await provider.getTracer('shop').startActiveSpan('order', async (span) => {
  await node.propose('hello')
  span.end()
})
await node.stop()
