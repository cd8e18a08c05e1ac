// A cluster can bootstrap on a log store that persists only the required identity fields.
import { type LogWrite, MemoryLogStore, MemoryNetwork, MemorySnapshotStore, RaftNode } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { PacedClock } from '../../support/paced-clock.js'

class MinimalStore extends MemoryLogStore {
  override write(batch: LogWrite): Promise<void> {
    if (batch.identity === undefined) return super.write(batch)
    const { clusterId, nonce, storeId, bootCount, leasePromiseMs } = batch.identity
    return super.write({ ...batch, identity: { clusterId, nonce, storeId, bootCount, leasePromiseMs } })
  }
}

const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: id }))
const echo = () => ({ apply: (value: number) => value, async *snapshot() {}, async restore() {} })

describe('a log store that persists only the required identity fields', () => {
  test('nodes on a minimal log store can be restarted both before and after the cluster bootstraps', async () => {
    const network = new MemoryNetwork()
    const clock = new PacedClock()
    const stores = bootstrap.map(() => ({ logStore: new MinimalStore(), snapshotStore: new MemorySnapshotStore() }))
    const start = async (at: number): Promise<RaftNode<number, number>> => {
      const { id } = bootstrap[at]!
      const plugins = { ...stores[at]!, transport: network.transport(id), stateMachine: echo() }
      const node = new RaftNode<number, number>({ id, bootstrap, clock, ...plugins })
      await node.start()
      return node
    }
    for (const at of [0, 1]) await (await start(at)).stop()
    for (const value of [7, 8]) {
      const nodes = await Promise.all([0, 1, 2].map(start))
      await Promise.all(nodes.map((node) => node.ready()))
      expect((await nodes[2]!.propose(value)).result).toBe(value)
      await Promise.all(nodes.map((node) => node.stop()))
    }
  })
})
