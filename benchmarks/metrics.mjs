// Measures the overhead of the Prometheus metrics. Run `node benchmarks/metrics.mjs` on a built package. Three
// in-process nodes with memory stores receive 100-byte commands. The difference between runs with and without metrics
// is below the noise, so this script counts the instrumentation calls and times such a call in isolation.
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'

const IDS = ['a', 'b', 'c']
const OBSERVATIONS = 500_000

async function cpuMicros(work) {
  const before = process.cpuUsage()
  await work()
  const { user, system } = process.cpuUsage(before)
  return user + system
}

/** Returns the CPU time of one observation, in µs. */
async function costOf(instrument) {
  const observe = () => {
    for (let i = 0; i < OBSERVATIONS; i++)
      instrument.observe('raft_proposal_stage_seconds', 0.003, { node: 'a', stage: 'commit' })
  }
  await cpuMicros(observe)
  return (await cpuMicros(observe)) / OBSERVATIONS
}

const metrics = prometheusInstrumentation({ register: new Registry() })
const price = await costOf(metrics)
let callCount = 0
const counting = (method) => (name, value, labels) => {
  callCount += 1
  metrics[method](name, value, labels)
}
const instrumentation = [{ ...metrics, count: counting('count'), observe: counting('observe') }]
const network = new MemoryNetwork()
const bootstrap = IDS.map((id) => ({ id, address: id }))
const stateMachine = { apply: () => 0, async *snapshot() {}, async restore() {} }
const nodes = IDS.map((id) => {
  return new RaftNode({
    id,
    bootstrap,
    stateMachine,
    transport: network.transport(id),
    instrumentation,
    ...memoryStorage(),
  })
})
await Promise.all(nodes.map((node) => node.start()))
await Promise.all(nodes.map((node) => node.ready()))
const leader = nodes.find((node) => node.isLeader)
for (const callers of [1, 16, 256]) {
  const each = Math.ceil(100_000 / Math.max(callers, 16))
  const call = async () => {
    for (let i = 0; i < each; i++) await leader.propose('x'.repeat(100))
  }
  callCount = 0
  const micros = (await cpuMicros(() => Promise.all(Array.from({ length: callers }, call)))) / (callers * each)
  const cost = (callCount / (callers * each)) * price
  const [proposal, ofMetrics] = [micros.toFixed(1), cost.toFixed(2)]
  console.log(
    `callers=${callers} cpuMicrosPerProposal=${proposal} ofMetrics=${ofMetrics} percent=${((100 * cost) / micros).toFixed(1)}`,
  )
}
await Promise.all(nodes.map((node) => node.stop({ transferMs: 0 })))
