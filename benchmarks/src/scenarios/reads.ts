// Measures reads at each consistency level, on the leader and on a follower: linearizable (a shared round of messages),
// lease (the leader's lease) and local (this node's memory only).
import type { ReadConsistency } from 'helios-raft'
import { Cluster } from '../cluster/cluster.js'
import type { OptionsOf } from './options.js'
import { orderForRound, Loads, type Progress, type Result } from '../measure/rounds.js'

const NODES = 3
const LEVELS: readonly ReadConsistency[] = ['linearizable', 'lease', 'local']

export async function readsBenchmark(options: OptionsOf<'reads'>, progress: Progress): Promise<Result> {
  const { directory, rounds, seconds, warmUpSeconds, store, readers } = options
  const columns = ['consistency', 'read on', 'readers']
  const loads = new Loads('Reads', columns, { x: 'readers', y: 'operations/s', series: columns.slice(0, 2) })
  await using cluster = await Cluster.start({ nodes: NODES, store, directory })
  const places = [
    { name: 'the leader', on: cluster.leader },
    { name: 'a follower', on: cluster.followers[0] ?? cluster.leader },
  ]
  const variants = LEVELS.flatMap((read) =>
    places.flatMap(({ name, on }) => readers.map((callers) => ({ read, name, on, callers }))),
  )
  for (const { on } of places) {
    for (const read of LEVELS) await cluster.load({ callers: 16, seconds: warmUpSeconds / LEVELS.length, read }, on)
  }
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    for (const { read, name, on, callers } of orderForRound(variants, round)) {
      loads.add([read, name, callers], await cluster.load({ callers, seconds, read }, on))
    }
  }
  const notes = [`Three processes on one machine, no writes; medians of ${rounds} rounds of ${seconds} s.`]
  return { notes, tables: [loads.table()] }
}
