// Measures the overhead of tracing and metrics. Run `node benchmarks/traces.mjs` on a built package. Three in-process
// nodes with memory stores receive 100-byte commands, alternately with and without instrumentation. One cluster is used
// throughout, because two identical clusters differ by more than the cost of metrics. Recorded spans are discarded, so
// export cost is not included.
import { NodeTracerProvider, ParentBasedSampler, TraceIdRatioBasedSampler } from '@opentelemetry/sdk-trace-node'
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { openTelemetryInstrumentation } from 'helios-raft/opentelemetry'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'

const IDS = ['a', 'b', 'c']
const ROUNDS = 25
const CALLS = 4_096

const tracing = (share) => {
  const sampler = new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(share) })
  return openTelemetryInstrumentation({ tracer: new NodeTracerProvider({ sampler }).getTracer('benchmark') })
}
const unrecorded = { end: () => undefined }
const nothing = { count: () => undefined, observe: () => undefined, span: () => unrecorded }
const INSTRUMENTS = {
  nothing,
  metrics: { ...nothing, ...prometheusInstrumentation({ register: new Registry() }) },
  'no trace': { ...nothing, ...tracing(0) },
  'a trace in 100': { ...nothing, ...tracing(0.01) },
  'all traces': { ...nothing, ...tracing(1) },
}

let current = nothing
const switched = {
  name: 'switched',
  count: (...args) => current.count(...args),
  observe: (...args) => current.observe(...args),
  span: (...args) => current.span(...args),
}
const network = new MemoryNetwork()
const shared = {
  bootstrap: IDS.map((id) => ({ id, address: id })),
  stateMachine: { apply: () => 0, async *snapshot() {}, async restore() {} },
  instrumentation: [switched],
  // Long timeouts keep the leader stable on a busy machine.
  ...{ electionTimeoutMs: 3_000, heartbeatIntervalMs: 500 },
}
const nodes = IDS.map((id) => new RaftNode({ id, ...shared, transport: network.transport(id), ...memoryStorage() }))

/** Returns the CPU time per proposal, in µs. */
async function costWith(instrument, callers) {
  current = instrument
  const leader = nodes.find((node) => node.isLeader)
  const call = async () => {
    for (let i = 0; i < CALLS / callers; i++) await leader.propose('x'.repeat(100))
  }
  const before = process.cpuUsage()
  await Promise.all(Array.from({ length: callers }, call))
  const { user, system } = process.cpuUsage(before)
  return (user + system) / CALLS
}

const median = (values) => values.sort((one, other) => one - other)[Math.floor(values.length / 2)]

await Promise.all(nodes.map((node) => node.start().then(() => node.ready())))
for (const callers of [16, 256]) {
  for (const [name, instrument] of Object.entries(INSTRUMENTS)) {
    const pairs = []
    for (let round = -3; round < ROUNDS; round++) {
      const without = await costWith(nothing, callers)
      const price = await costWith(instrument, callers)
      if (round >= 0) pairs.push({ without, more: price - without })
    }
    const [without, more] = [median(pairs.map((pair) => pair.without)), median(pairs.map((pair) => pair.more))]
    const percent = ((100 * more) / without).toFixed(0)
    console.log(
      `callers=${callers} with="${name}" cpuMicrosPerProposal=${without.toFixed(1)} more=${more.toFixed(1)} percent=${percent}`,
    )
  }
}
await Promise.all(nodes.map((node) => node.stop({ transferMs: 0 })))
