// Measures the effect of timeouts, batching and snapshots, for docs/how-to/run-in-production.md. `failovers` runs real nodes in
// virtual time, so its figures are the same on every machine.
import { join } from 'node:path'
import { emptyStateMachine, nextCommand, withLocalNodes } from '../cluster/local-nodes.js'
import { inSandbox } from '../cluster/sandbox.js'
import { closedLoop } from '../measure/load.js'
import { type Progress, type Result, spreadCells } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import type { Cell, Table } from '../report/report.js'
import type { OptionsOf } from './options.js'
import { importFrom, THIS_CHECKOUT } from '../cluster/checkouts.js'

const { SimulatedCluster } = await importFrom(THIS_CHECKOUT, './testing')
const { walStorage } = await importFrom(THIS_CHECKOUT, './wal')

const SEEDS = 40
const STARTS = 3
const BATCH = 100
const FILL_BATCH = 10_000
const TIMINGS = [
  { electionTimeoutMs: 150, heartbeatIntervalMs: 50 },
  { electionTimeoutMs: 500, heartbeatIntervalMs: 100 },
  { electionTimeoutMs: 1_000, heartbeatIntervalMs: 200 },
  { electionTimeoutMs: 3_000, heartbeatIntervalMs: 500 },
] as const

type Options = OptionsOf<'tuning'>

export async function tuningBenchmark(options: Options, progress: Progress): Promise<Result> {
  const tables: Table[] = []
  for (const name of new Set(options.tunings)) {
    progress(name)
    const measure = { failovers, batches, starts }[name]
    tables.push(await inSandbox(options.directory, ({ directory }) => measure({ ...options, directory })))
  }
  return { notes: [], tables }
}

async function failovers(): Promise<Table> {
  const rows: Cell[][] = []
  for (const timing of TIMINGS) {
    const timesMs: number[] = []
    for (let seed = 1; seed <= SEEDS; seed += 1) timesMs.push(await downtimeMs(timing, seed))
    rows.push([timing.electionTimeoutMs, median(timesMs), Math.max(...timesMs)])
  }
  const title = 'Write outage after the leader is partitioned'
  return { title, columns: ['electionTimeoutMs', 'median ms', 'worst ms'], rows }
}

async function downtimeMs(options: (typeof TIMINGS)[number], seed: number): Promise<number> {
  const cluster = new SimulatedCluster({ stateMachine: emptyStateMachine, seed, cluster: { voters: 3, options } })
  async function writeOnLeader(stepMs: number, except?: string): Promise<void> {
    while (cluster.leader === null || cluster.leader.id === except) await cluster.advance(stepMs)
    await cluster.settle(cluster.leader.propose(nextCommand(), { timeoutMs: 60_000 }))
  }
  await cluster.inject({ type: 'link', lossRatio: 0, duplicateRatio: 0, latencyMs: [1, 1] })
  await writeOnLeader(10)
  await cluster.advance(1_000 + 37 * seed)
  const lost = cluster.leader?.id
  if (lost === undefined) throw new Error(`seed ${seed} lost its leader without a fault`)
  const others = cluster.live.map(({ id }) => id).filter((id) => id !== lost)
  await cluster.inject({ type: 'partition', groups: [[lost], others] })
  const fromMs = cluster.nowMs
  await writeOnLeader(5, lost)
  return cluster.nowMs - fromMs
}

const withoutSnapshots = (directory: string) => (id: string) => ({
  ...walStorage({ directory: join(directory, id) }),
  snapshot: { everyEntries: Number.POSITIVE_INFINITY, everyBytes: Number.POSITIVE_INFINITY },
})

function batches({ directory, seconds }: Options): Promise<Table> {
  return withLocalNodes(['a', 'b', 'c'], withoutSnapshots(directory), async (leader) => {
    const many = (): string[] => Array.from({ length: BATCH }, nextCommand)
    const ways: Record<string, () => Promise<unknown>> = {
      async 'one by one'() {
        for (const command of many()) await leader.propose(command)
      },
      [`${BATCH} concurrent calls`]: () => Promise.all(many().map((command) => leader.propose(command))),
      [`proposeMany of ${BATCH}`]: () => leader.proposeMany(many()),
    }
    for (const call of Object.values(ways)) await closedLoop({ callers: 1, seconds, call })
    const rows: Cell[][] = []
    for (const [way, call] of Object.entries(ways)) {
      const { perSecond, failed } = await closedLoop({ callers: 1, seconds, call })
      rows.push([way, perSecond * BATCH, failed])
    }
    return { title: 'Small writes of one client', columns: ['way', 'writes/s', 'failed batches'], rows }
  })
}

async function starts({ directory, entries }: Options): Promise<Table> {
  const rows: Cell[][] = []
  for (const count of entries) {
    const optionsOf = withoutSnapshots(join(directory, String(count)))
    await withLocalNodes(['a'], optionsOf, async (node) => {
      for (let left = count; left > 0; left -= FILL_BATCH) {
        await node.proposeMany(Array.from({ length: Math.min(left, FILL_BATCH) }, nextCommand))
      }
    })
    const timesMs: number[] = []
    while (timesMs.length < STARTS) {
      const fromMs = performance.now()
      timesMs.push(await withLocalNodes(['a'], optionsOf, async () => performance.now() - fromMs))
    }
    rows.push([count, ...spreadCells(timesMs)])
  }
  return {
    title: 'Startup time by log length',
    columns: ['entries to replay', 'median ms', 'shortest', 'longest'],
    rows,
  }
}
