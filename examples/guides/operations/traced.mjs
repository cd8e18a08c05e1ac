// Prints the OpenTelemetry spans of one write. In production, use an exporter for your collector instead.
import { ConsoleSpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { openTelemetryInstrumentation } from 'helios-raft/opentelemetry'

const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(new ConsoleSpanExporter())] })
provider.register() // makes each proposal a child of the active span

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
