// `npm run trace`: prints the span tree of one write proposed on a follower. Runs three nodes in this process, with
// logs on disk and TCP over loopback. Each line shows the span, its node, its start offset and its duration.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { context } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import { RaftNode } from 'helios-raft'
import { openTelemetryInstrumentation } from 'helios-raft/opentelemetry'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { freeAddresses } from '../test/support/free-addresses.js'

const exporter = new InMemorySpanExporter()
const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] })
// Registers the context manager, without which a proposal wouldn't see the caller's active span.
context.setGlobalContextManager(new AsyncLocalStorageContextManager())
const tracer = provider.getTracer('trace-a-write')

const directory = await mkdtemp(join(tmpdir(), 'helios-trace-'))
const addresses = await freeAddresses(3)
const bootstrap = ['a', 'b', 'c'].map((id, at) => ({ id, address: addresses[at] }))
const nodes = bootstrap.map(({ id, address }) => {
  return new RaftNode({
    id,
    bootstrap,
    stateMachine: { apply: () => 'done', async *snapshot() {}, async restore() {} },
    transport: new TcpTransport({ listen: address }),
    instrumentation: [openTelemetryInstrumentation({ tracer })],
    ...walStorage({ directory: join(directory, id) }),
  })
})
try {
  await Promise.all(nodes.map((node) => node.start().then(() => node.ready())))
  const follower = nodes.find((node) => !node.isLeader)
  // Warm up, so that the trace excludes JIT compilation and connection setup.
  for (let i = 0; i < 200; i++) await follower.propose('warm up')
  exporter.reset()
  await tracer.startActiveSpan('write', async (span) => {
    await follower.propose('hello')
    span.end()
  })
} finally {
  await Promise.all(nodes.map((node) => node.stop()))
  await rm(directory, { recursive: true, force: true })
}

const ms = ([seconds, nanos]) => seconds * 1e3 + nanos / 1e6
const spans = exporter.getFinishedSpans()
const root = spans.find(({ name }) => name === 'write')
const show = (span, depth) => {
  const { name, attributes, startTime, duration } = span
  const peer = attributes['raft.peer'] === undefined ? '' : ` to ${attributes['raft.peer']}`
  const what = `${'  '.repeat(depth)}${name} ${attributes['raft.node'] ?? ''}${peer}`
  console.log(`${what.padEnd(32)} +${Math.round(ms(startTime) - ms(root.startTime))} ms  ${ms(duration).toFixed(2)} ms`)
  const below = spans.filter(({ parentSpanContext }) => parentSpanContext?.spanId === span.spanContext().spanId)
  for (const each of below.sort((one, other) => ms(one.startTime) - ms(other.startTime))) show(each, depth + 1)
}
show(root, 0)
