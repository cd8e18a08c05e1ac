// A slow read that doesn't hold up `apply`: the query only pins a view, and the disk is read afterwards.
import type { AnyRaftNode } from 'helios-raft'
import type { LevelBank } from './level-bank.js'

/** The sum of these accounts at one index. Linearizable. */
export async function totalOf(node: AnyRaftNode, bank: LevelBank, names: readonly string[]): Promise<number> {
  const { value: view } = await node.read(() => bank.store.view())
  try {
    let total = 0
    for (const name of names) total += Number((await view.get(name))?.toString() ?? 0)
    return total
  } finally {
    await view.close()
  }
}
