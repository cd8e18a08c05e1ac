// Measures the cost of a proposal on each node (CPU time, system calls, log writes and messages), and its cost before
// JIT warm-up. CPU time is barely affected by other programs, so it is the figure to trust on a busy machine.
import { join } from 'node:path'
import type { Usage } from '../cluster/calls.js'
import type { Cluster } from '../cluster/cluster.js'
import { Clusters } from '../cluster/clusters.js'
import { closedLoop, type Load } from '../measure/load.js'
import { readUsage, usagePerOperation } from '../measure/processes.js'
import { earlySpeed, type FirstLoad, firstLoadTables, type Part, spansOf } from './first-seconds.js'
import { CODEC_NOTE } from '../cluster/codecs.js'
import type { OptionsOf } from './options.js'
import { profileTables, readProfile } from '../measure/profile.js'
import { type Cell, cellText } from '../report/report.js'
import { orderForRound, Loads, type Progress, type Result, spreadCells } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import { countSystemCalls, UNCOUNTED } from '../measure/system-calls.js'
import { BEST_STORE, type Store } from '../cluster/stores.js'

const NODES = 3
/** Number of proposers that the targets are defined for. */
const PROPOSERS = 64

/** Cost of one proposal, in one round. */
interface Cost {
  readonly load: Load
  readonly leaderUs: number
  readonly followerUs: number
  readonly logWrites: number
  readonly messages: number
  readonly readsAndWrites: number
}

interface Measured {
  readonly costs: ReadonlyMap<string, readonly Cost[]>
  /** System calls per proposal, summed over all nodes; NaN if they can't be counted. */
  readonly systemCalls: ReadonlyMap<string, number>
  readonly fresh: ReadonlyMap<Store, readonly Part[]>
  readonly generatorUs: number
}

export async function costBenchmark(options: OptionsOf<'cost'>, progress: Progress): Promise<Result> {
  const { directory, rounds, seconds, warmUpSeconds, stores, proposers, commandBytes } = options
  const costs = new Map<string, Cost[]>()
  const systemCalls = new Map<string, number>()
  const generatorUs: number[] = []
  const fresh = new Map<Store, readonly Part[]>()
  await using clusters = await Clusters.start(
    stores,
    (store) => ({ nodes: NODES, store, directory }),
    async (cluster, store) => {
      progress(`a new cluster with the ${store} store warms up for ${warmUpSeconds} s`)
      fresh.set(store, await warmUp(cluster, warmUpSeconds, commandBytes))
    },
  )
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    generatorUs.push(await generatorCost())
    for (const { variant: store, cluster } of orderForRound(clusters.all, round)) {
      for (const callers of orderForRound(proposers, round)) {
        const cost = await costOf(cluster, { callers, seconds, commandBytes })
        costs.set(key(store, callers), [...(costs.get(key(store, callers)) ?? []), cost])
      }
    }
  }
  progress('counting system calls')
  for (const { variant: store, cluster } of clusters.all) {
    for (const callers of proposers) {
      systemCalls.set(key(store, callers), await systemCallsOf(cluster, { callers, seconds, commandBytes }))
    }
  }
  // Profile the store that the targets use, if it was measured.
  const profiled = clusters.all.find(({ variant }) => variant === BEST_STORE) ?? clusters.all.at(-1)
  const callers = proposers.includes(PROPOSERS) ? PROPOSERS : (proposers.at(-1) ?? PROPOSERS)
  const profile = options.profile === '' ? join(directory, 'profiles/cost.cpuprofile') : options.profile
  const why = await profiled?.cluster.profile(profile, () => profiled.cluster.load({ callers, seconds, commandBytes }))
  progress(`the leader's CPU profile is in ${profile}`)
  progress('a profile includes waiting for a processor, so on a busy machine, waking another process looks slow')
  const { tables, ...found } = result(options, { costs, systemCalls, fresh, generatorUs: median(generatorUs) })
  const reasons = Object.fromEntries(Object.keys(found.figures ?? {}).map((name) => [name, why ?? '']))
  return {
    ...found,
    tables: [...tables, ...profileTables(readProfile(profile))],
    reasons,
  }
}

const COLUMNS = [
  'store',
  'proposers',
  'CPU µs per proposal, all nodes',
  'lowest',
  'highest',
  'leader µs',
  'each follower µs',
]
const AMOUNTS = ['log writes on all nodes', 'messages between nodes']
const FOR_1000 = ['system calls per 1,000', 'of which reads and writes']
function result(options: OptionsOf<'cost'>, { costs, systemCalls, fresh, generatorUs }: Measured): Result {
  const sum = ({ leaderUs, followerUs }: Cost) => leaderUs + (NODES - 1) * followerUs
  const rows = options.stores.flatMap((store) =>
    options.proposers.map((proposers): readonly Cell[] => {
      const rounds = costs.get(key(store, proposers)) ?? []
      const of = (pick: (cost: Cost) => number) => median(rounds.map(pick))
      const parts = [of((cost) => cost.leaderUs), of((cost) => cost.followerUs)]
      const amounts = [of((cost) => cost.logWrites), of((cost) => cost.messages)]
      const calls = [systemCalls.get(key(store, proposers)) ?? Number.NaN, of((cost) => cost.readsAndWrites)]
      const for1000 = calls.map((count) => count * 1_000)
      return [store, proposers, ...spreadCells(rounds.map(sum)), ...parts, ...amounts, ...for1000]
    }),
  )
  const loads = new Loads('Rates and latencies', ['store', 'proposers'])
  for (const store of options.stores) {
    for (const proposers of options.proposers) {
      for (const { load } of costs.get(key(store, proposers)) ?? []) loads.add([store, proposers], load)
    }
  }
  const columns = [...COLUMNS, ...AMOUNTS, ...FOR_1000]
  const target = (pick: (cost: Cost) => number) => median((costs.get(key(BEST_STORE, PROPOSERS)) ?? []).map(pick))
  const areCounted = [...systemCalls.values()].every((count) => !Number.isNaN(count))
  const firstLoads = [...fresh].map(([store, parts]): FirstLoad => {
    const warm = costs.get(key(store, PROPOSERS)) ?? []
    return {
      store,
      parts,
      warm: { perSecond: median(warm.map(({ load }) => load.perSecond)), cpuUs: median(warm.map(sum)) },
    }
  })
  const early = earlySpeed(firstLoads.find(({ store }) => store === BEST_STORE))
  return {
    notes: [
      `Three processes on one machine, ${options.commandBytes} B per command. Of the leader's CPU time per proposal, ${generatorUs.toFixed(2)} µs belong to the load generator.`,
      CODEC_NOTE,
      ...(areCounted ? [] : [UNCOUNTED]),
      ...(Number.isNaN(early.ratio)
        ? []
        : [`A new cluster reaches ${cellText(early.ratio)} of its warm speed: ${early.why}.`]),
    ],
    tables: [{ title: 'Cost per proposal', columns, rows }, loads.table(), ...firstLoadTables(firstLoads)],
    figures: {
      'proposals/s-at-64': target(({ load }) => load.perSecond),
      'commit-p50-ms-at-64': target(({ load }) => load.p50Us / 1_000),
      'commit-p99-ms-at-64': target(({ load }) => load.p99Us / 1_000),
      'processor-µs-a-proposal-at-64': target(sum),
      'speed-after-3-s-in-that-when-warm': early.ratio,
    },
  }
}

async function costOf(cluster: Cluster, load: Parameters<Cluster['loadWithUsage']>[0]): Promise<Cost> {
  const before = readUsage(cluster.pids)
  const { load: done, spent } = await cluster.loadWithUsage(load)
  const { readsAndWrites } = usagePerOperation(done.operations, before, readUsage(cluster.pids))
  const total = (pick: (usage: Usage) => number, ids: readonly string[]) =>
    [...spent].reduce((sum, [id, usage]) => sum + (ids.includes(id) ? pick(usage) : 0), 0) / done.operations
  const { leader, followers } = cluster
  return {
    load: done,
    leaderUs: total(({ cpuUs }) => cpuUs, [leader]),
    followerUs: total(({ cpuUs }) => cpuUs, followers) / followers.length,
    logWrites: total(({ logWrites }) => logWrites, [leader, ...followers]),
    messages: total(({ messages }) => messages, [leader, ...followers]),
    readsAndWrites: readsAndWrites ?? Number.NaN,
  }
}

async function systemCallsOf(cluster: Cluster, load: Parameters<Cluster['load']>[0]): Promise<number> {
  let operations = 0
  const calls = await countSystemCalls(cluster.pids, async () => {
    operations = (await cluster.load(load)).operations
  })
  return (calls ?? Number.NaN) / operations
}

/** Runs the warm-up load and measures it in intervals. */
async function warmUp(cluster: Cluster, seconds: number, commandBytes: number): Promise<readonly Part[]> {
  const parts: Part[] = []
  for (const span of spansOf(seconds)) {
    const length = span[1] - span[0]
    const { load, spent } = await cluster.loadWithUsage({ callers: PROPOSERS, seconds: length, commandBytes })
    const { operations, perSecond } = load
    const cpuUs = [...spent.values()].reduce((sum, usage) => sum + usage.cpuUs, 0)
    parts.push({ span, operations, cpuUs, seconds: operations === 0 ? length : operations / perSecond })
  }
  return parts
}

/** Measures the load generator's CPU time per no-op call, in µs. */
async function generatorCost(): Promise<number> {
  const before = process.cpuUsage()
  const { operations } = await closedLoop({ callers: PROPOSERS, seconds: 0.3, call: () => Promise.resolve() })
  const { user, system } = process.cpuUsage(before)
  return (user + system) / operations
}

function key(store: Store, proposers: number): string {
  return `${store} ${proposers}`
}
