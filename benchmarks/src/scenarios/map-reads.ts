// Compares reads of a replicated map with those of a plain Map. Also shows that the replicated map's memory stays
// bounded whether its watchers consume changes quickly, slowly or not at all. The cluster is this one process, with its
// storage in memory.
import { setTimeout as wait } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { ReplicatedMap } from 'helios-raft/cluster'
import { importFrom, THIS_CHECKOUT } from '../cluster/checkouts.js'
import { openMember } from '../cluster/member.js'
import { countedLoop } from '../measure/load.js'
import { ownCpuUs } from '../measure/processes.js'
import type { Progress, Result } from '../measure/rounds.js'
import { inTurns, turnTables } from '../measure/turns.js'
import type { Cell } from '../report/report.js'
import type { OptionsOf } from './options.js'

/** The number of watchers of each kind: those that consume changes quickly, slowly, and not at all. */
const WATCHERS = 20
const SLOW_MS = 500
const CHANGES = 4
const CALLERS = 250

type Setting = { readonly round: number; readonly text: string }

export async function mapReadsBenchmark(
  { keys: count, rounds }: OptionsOf<'map-reads'>,
  progress: Progress,
): Promise<Result> {
  const keys = Array.from({ length: count }, (_, at) => `setting/${(at * 7_919) % count}`)
  const { MemoryNetwork, memoryStorage } = await importFrom(THIS_CHECKOUT, '.')
  const transport = new MemoryNetwork().transport('a')
  const cluster = await openMember(THIS_CHECKOUT, { id: 'a', storage: memoryStorage(), transport })
  try {
    const map = cluster.map<Setting>('settings')
    const emptyMb = usedMb()
    const setAll = async (round: number): Promise<number> => {
      let next = 0
      const call = () => map.set(keys[next++] ?? '', { round, text: 'what a setting may say' })
      await countedLoop({ callers: CALLERS, count, call })
      return usedMb() - emptyMb
    }
    const rows: Cell[][] = [[0, 0, await setAll(0)]]
    const plain = new Map(map)
    const maps = [
      { name: 'plain', source: plain },
      { name: 'replicated', source: map },
    ]
    const turns = await inTurns(maps, { rounds, progress }, async ({ source }) => ({
      'all keys in random order': readNs(source, keys, count),
      '100 keys': readNs(source, keys.slice(0, 100), count),
    }))
    plain.clear()
    const note = await underWatchers(map, async () => {
      for (let round = 1; round <= CHANGES; round += 1) rows.push([round * count, 3 * WATCHERS, await setAll(round)])
    })
    const memory = {
      title: `${map.size} keys, with the log and its snapshots`,
      columns: ['changes', 'watchers', 'MB'],
      rows,
    }
    return { notes: [note], tables: [...turnTables('CPU ns per get', turns, [['replicated', 'plain']]), memory] }
  } finally {
    await cluster.close()
  }
}

function usedMb(): number {
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  const { heapUsed, external } = process.memoryUsage()
  return (heapUsed + external) / 1e6
}

function readNs(source: { get(key: string): Setting | undefined }, keys: readonly string[], reads: number): number {
  const times = Math.ceil(reads / keys.length)
  const before = ownCpuUs()
  for (let at = 0; at < times; at += 1) {
    for (const key of keys) if (source.get(key)?.round !== 0) throw new Error(`${key} has lost its first value`)
  }
  return ((ownCpuUs() - before) * 1_000) / (times * keys.length)
}

/**
 * Runs `write` while the map is watched, and resolves with a note on what the watchers received.
 * @throws Error if a watcher misses a change and gets no `reset` event in its place
 */
async function underWatchers(map: ReplicatedMap<Setting>, write: () => Promise<void>): Promise<string> {
  const ending = new AbortController()
  let changes = 0
  let resets = 0
  async function follow(isSlow: boolean): Promise<void> {
    let version = 0
    for await (const change of map.watch({ signal: ending.signal })) {
      if (change.type === 'reset') resets += 1
      else if (version > 0 && change.version !== version + 1) throw new Error(`${change.version} after ${version}`)
      version = change.version
      if (isSlow) await wait(SLOW_MS)
      else changes += 1
    }
  }
  const readers = Array.from({ length: 2 * WATCHERS }, (_, at) => follow(at < WATCHERS))
  const unread = Array.from({ length: WATCHERS }, () => map.watch({ signal: ending.signal }))
  await Promise.all([...readers, write().finally(() => ending.abort())])
  return `Quick watchers got ${changes} changes, there were ${resets} resets, and ${unread.length} watchers never read.`
}
