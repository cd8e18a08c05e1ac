// Measures the CPU time that a write on the leader, or on a follower, costs all processes, and how soon the followers of
// an idle cluster apply the leader's write. All logs are in memory. There are three systems: `alone` is one process with
// a replicated map, `map` is three such processes, and `node` is three bare RaftNodes.
import { setTimeout as wait } from 'node:timers/promises'
import { buildsOf } from '../cluster/checkouts.js'
import { Child } from '../cluster/child.js'
import { memberAddresses } from '../cluster/member.js'
import { inSandbox, type Sandbox } from '../cluster/sandbox.js'
import type { WriteCalls } from '../cluster/writes-process.js'
import type { Progress, Result } from '../measure/rounds.js'
import { median } from '../measure/samples.js'
import { inTurns, type Ratio, type Rows, turnTables } from '../measure/turns.js'
import type { Table } from '../report/report.js'
import type { OptionsOf } from './options.js'

const PROGRAM = new URL('../cluster/writes-process.js', import.meta.url)
/** How long to wait for the followers to apply the last of the writes that measure their lag. */
const APPLY_MS = 300
/** The number of concurrent writes in the warm-up, as a multiple of the number of writes in the single-caller load. */
const WARM_UP_FACTOR = 16

type Options = OptionsOf<'map-writes'>
type Subject = { readonly layer: Options['layers'][number]; readonly checkout: string }

export async function mapWritesBenchmark(options: Options, progress: Progress): Promise<Result> {
  const tables: Table[] = []
  for (const layer of new Set(options.layers)) {
    const builds = buildsOf(layer, options.checkouts)
    const turns = await inTurns(builds, { ...options, progress }, ({ checkout }) =>
      inSandbox(options.directory, (sandbox) => measure({ layer, checkout }, sandbox, options)),
    )
    tables.push(
      ...turnTables(
        layer,
        turns,
        builds.slice(1).map(({ name }): Ratio => [layer, name]),
      ),
    )
  }
  const setup = `${options.rounds} rounds, logs in memory, callers on ${options.onFollower ? 'a follower' : 'the leader'}`
  return { notes: [`${setup}. Processor time is that of all processes.`], tables }
}

async function measure({ layer, checkout }: Subject, sandbox: Sandbox, options: Options): Promise<Rows> {
  const { loneCalls, seconds, proposers, isolatedWrites } = options
  const members = await memberAddresses(layer === 'alone' ? 1 : 3)
  const start = async (id: string) => {
    const child = sandbox.add(new Child<WriteCalls>({}, PROGRAM))
    await child.request('open', { checkout, id, members, isBare: layer === 'node' })
    return child
  }
  const [leader, ...followers] = await Promise.all([start('a'), ...Object.keys(members).slice(1).map(start)])
  const caller = options.onFollower ? (followers[0] ?? leader) : leader
  const cpuUs = async () => {
    const each = await Promise.all([leader, ...followers].map((child) => child.request('cpuUs', {})))
    return each.reduce((sum, one) => sum + one)
  }
  await leader.request('lead', {})
  const coldUs = await cpuUs()
  await caller.request('warmUp', { callers: 1, count: loneCalls })
  const rows: Rows = { [`cold: CPU s for ${loneCalls} writes in a row`]: ((await cpuUs()) - coldUs) / 1e6 }
  if (layer === 'alone') return rows
  await leader.request('reachSteadyState', {})
  await caller.request('warmUp', { callers: 64, count: loneCalls * WARM_UP_FACTOR })
  for (const callers of proposers) {
    await leader.request('lead', {})
    const beforeUs = await cpuUs()
    const { operations, perSecond, p50Us, failure } = await caller.request('load', { callers, seconds })
    if (failure !== null) throw new Error(`a write failed: ${failure}`)
    rows[`CPU µs per write, ${callers} callers`] = ((await cpuUs()) - beforeUs) / operations
    rows[`writes/s, ${callers} callers`] = perSecond
    rows[`p50 µs, ${callers} callers`] = p50Us
  }
  const answeredAtMs = await leader.request('isolated', { count: isolatedWrites })
  await wait(APPLY_MS)
  const applied = await Promise.all(followers.map((child) => child.request('appliedAt', {})))
  const lagsMs = applied.flatMap((atMs) => answeredAtMs.map((ms, at) => (atMs[at] ?? Number.NaN) - ms))
  return { ...rows, 'lag when idle, p50 ms': median(lagsMs), 'lag when idle, worst ms': Math.max(...lagsMs) }
}
