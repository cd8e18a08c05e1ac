// Measures the CPU time that metrics, traces and the flight recorder add to a proposal. Three nodes with stores in
// memory run in this process, and get commands of 100 bytes.
import { join } from 'node:path'
import { ParentBasedSampler, TraceIdRatioBasedSampler, TracerProvider } from '@opentelemetry/sdk-trace'
import type { Instrumentation, RaftNode } from 'helios-raft'
import { Registry } from 'prom-client'
import { nextCommand, withLocalNodes } from '../cluster/local-nodes.js'
import { inSandbox } from '../cluster/sandbox.js'
import { countedLoop } from '../measure/load.js'
import { ownCpuUs } from '../measure/processes.js'
import type { Progress, Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import { inTurns, type Ratio, turnTables } from '../measure/turns.js'
import type { Cell, Table } from '../report/report.js'
import type { OptionsOf } from './options.js'
import { importFrom, THIS_CHECKOUT } from '../cluster/checkouts.js'

const { openTelemetryInstrumentation } = await importFrom(THIS_CHECKOUT, './opentelemetry')
const { prometheusInstrumentation } = await importFrom(THIS_CHECKOUT, './prometheus')
const { flightRecorder } = await importFrom(THIS_CHECKOUT, './testing')

const IDS = ['a', 'b', 'c']
/** Long timeouts keep the leader stable on a busy machine. */
const STABLE = { electionTimeoutMs: 3_000, heartbeatIntervalMs: 500 }
const OBSERVATIONS = 500_000
const WARM_UP_ROUNDS = 3
/**
 * Loads that are measured once, rather than in repeated rounds, make up to this many times the configured number of
 * proposals.
 */
const LONG = 25
const COLUMNS = ['callers', 'with', 'CPU µs per proposal', 'instrumentation µs', 'percent']

type Options = OptionsOf<'instrumentation'>
type Leader = RaftNode<string, number>

export async function instrumentationBenchmark(options: Options, progress: Progress): Promise<Result> {
  const tables: Table[] = []
  for (const name of new Set(options.instruments)) {
    tables.push(...(await { metrics, traces, recorder }[name](options, progress)))
  }
  return { notes: ['Three nodes in one process, with stores in memory; processor time is that of all three.'], tables }
}

async function cpuUsPerProposal(leader: Leader, load: { callers: number; count: number }): Promise<number> {
  const before = ownCpuUs()
  await countedLoop({ ...load, call: () => leader.propose(nextCommand()) })
  return (ownCpuUs() - before) / load.count
}

/**
 * Estimates the cost of metrics by counting the metric calls and timing one call in isolation, because the cost is
 * smaller than the noise between two runs.
 */
function metrics({ proposals }: Options): Promise<readonly Table[]> {
  const real = prometheusInstrumentation({ register: new Registry() })
  const timeOneCall = (): number => {
    const before = ownCpuUs()
    for (let at = 0; at < OBSERVATIONS; at += 1) {
      real.observe?.('raft_proposal_stage_seconds', 0.003, { node: 'a', stage: 'commit' })
    }
    return (ownCpuUs() - before) / OBSERVATIONS
  }
  timeOneCall()
  const callUs = timeOneCall()
  let calls = 0
  const counting: Instrumentation = {
    ...real,
    count(...args) {
      calls += 1
      real.count?.(...args)
    },
    observe(...args) {
      calls += 1
      real.observe?.(...args)
    },
  }
  return withLocalNodes(
    IDS,
    () => ({ ...STABLE, instrumentation: [counting] }),
    async (leader) => {
      const rows: Cell[][] = []
      for (const callers of [1, 16, 256]) {
        const count = proposals * Math.min(callers, LONG)
        calls = 0
        const allUs = await cpuUsPerProposal(leader, { callers, count })
        const metricsUs = (calls / count) * callUs
        rows.push([callers, 'metrics', allUs, metricsUs, (100 * metricsUs) / allUs])
      }
      return [{ title: 'Cost of metrics, estimated from call counts', columns: COLUMNS, rows }]
    },
  )
}

/**
 * Measures the cost of tracing by switching one cluster between kinds of instrumentation. Separate clusters won't do,
 * because even identical ones differ in CPU time by more than the cost of tracing.
 */
function traces({ proposals: count, rounds }: Options): Promise<readonly Table[]> {
  const tracing = (share: number) => {
    const sampler = new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(share) })
    return openTelemetryInstrumentation({ tracer: new TracerProvider({ sampler }).getTracer('benchmark') })
  }
  const unrecorded = { end() {} }
  const nothing: Instrumentation = { name: 'nothing' }
  const variants = {
    nothing,
    metrics: prometheusInstrumentation({ register: new Registry() }),
    'no trace': tracing(0),
    '1 % of traces': tracing(0.01),
    'all traces': tracing(1),
  }
  let current = nothing
  const switched: Instrumentation = {
    name: 'switched',
    count: (...args) => current.count?.(...args),
    observe: (...args) => current.observe?.(...args),
    span: (...args) => current.span?.(...args) ?? unrecorded,
  }
  return withLocalNodes(
    IDS,
    () => ({ ...STABLE, instrumentation: [switched] }),
    async (leader) => {
      const rows: Cell[][] = []
      for (const callers of [16, 256]) {
        for (const [name, variant] of Object.entries(variants)) {
          const pairs: { withoutUs: number; moreUs: number }[] = []
          for (let round = -WARM_UP_ROUNDS; round < rounds; round += 1) {
            current = nothing
            const withoutUs = await cpuUsPerProposal(leader, { callers, count })
            current = variant
            const moreUs = (await cpuUsPerProposal(leader, { callers, count })) - withoutUs
            if (round >= 0) pairs.push({ withoutUs, moreUs })
          }
          const withoutUs = median(pairs.map((pair) => pair.withoutUs))
          const moreUs = median(pairs.map((pair) => pair.moreUs))
          rows.push([callers, name, withoutUs, moreUs, (100 * moreUs) / withoutUs])
        }
      }
      return [{ title: 'Overhead per proposal; spans are not exported', columns: COLUMNS, rows }]
    },
  )
}

async function recorder({ proposals, rounds, directory }: Options, progress: Progress): Promise<readonly Table[]> {
  const variants = [{ name: 'none' }, { name: 'memory' }, { name: 'file' }]
  const turns = await inTurns(variants, { rounds, progress }, ({ name }) =>
    inSandbox(directory, (sandbox) => {
      const recorderOf = (id: string) => flightRecorder(name === 'file' ? { file: join(sandbox.directory, id) } : {})
      const optionsOf = (id: string) => ({ ...STABLE, instrumentation: name === 'none' ? [] : [recorderOf(id)] })
      return withLocalNodes(IDS, optionsOf, async (leader) => {
        const count = proposals * LONG
        const beganMs = performance.now()
        const cpuUs = await cpuUsPerProposal(leader, { callers: 256, count })
        return { 'proposals/s': (count * 1_000) / (performance.now() - beganMs), 'CPU µs per proposal': cpuUs }
      })
    }),
  )
  const ratios = variants.slice(1).map(({ name }): Ratio => [name, 'none'])
  return turnTables('The flight recorder, 256 callers', turns, ratios)
}
