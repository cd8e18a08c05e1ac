// Runs nodes in this process, over a network in memory, with a state machine that does nothing.
import type { RaftNodeOptions, StateMachine, RaftNode as RaftNodeInstance } from 'helios-raft'
import { randomTexts } from '../measure/payloads.js'
import { importFrom, THIS_CHECKOUT } from './checkouts.js'

export const nextCommand: () => string = randomTexts(100)

export const emptyStateMachine = (): StateMachine<string, number> => ({
  apply: () => 0,
  async *snapshot() {},
  async restore() {},
})

/**
 * Starts the nodes, calls `use` with their leader, and stops them. Stores are in memory unless `optionsOf` returns
 * other stores.
 */
export async function withLocalNodes<T>(
  ids: readonly string[],
  optionsOf: (id: string) => Partial<RaftNodeOptions<string, number>>,
  use: (leader: RaftNodeInstance<string, number>) => Promise<T>,
  checkout: string = THIS_CHECKOUT,
): Promise<T> {
  const { MemoryNetwork, memoryStorage, RaftNode } = await importFrom(checkout, '.')
  const network = new MemoryNetwork()
  const bootstrap = ids.map((id) => ({ id, address: id }))
  const nodes = ids.map((id) => {
    const parts = { stateMachine: emptyStateMachine(), transport: network.transport(id), ...memoryStorage() }
    return new RaftNode<string, number>({ id, bootstrap, ...parts, ...optionsOf(id) })
  })
  try {
    await Promise.all(nodes.map((node) => node.start().then(() => node.ready())))
    const leader = nodes.find((node) => node.isLeader)
    if (leader === undefined) throw new Error('the nodes have lost their leader: the machine is too busy')
    return await use(leader)
  } finally {
    await Promise.all(nodes.map((node) => node.stop({ transferMs: 0 })))
  }
}
