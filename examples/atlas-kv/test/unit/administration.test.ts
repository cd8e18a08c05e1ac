// Tests the admin operations on real nodes.
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { expect, it, onTestFinished } from 'vitest'
import { Administration } from '../../src/admin/administration.js'
import { PacedClock } from '../../../../test/support/paced-clock.js'

const stateless = { apply: () => null, async *snapshot() {}, async restore() {} }

it("removing a member through a node that is shutting down fails with RAFT_STOPPED, not with an 'unknown member' error", async () => {
  const network = new MemoryNetwork()
  const clock = new PacedClock()
  const start = async (id: string, place: object): Promise<RaftNode> => {
    const parts = { stateMachine: stateless, transport: network.transport(id), ...memoryStorage() }
    const node = new RaftNode({ id, clock, ...parts, ...place })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    await node.start()
    await node.ready()
    return node
  }
  await start('a', { bootstrap: [{ id: 'a', address: 'a' }] })
  // This node has no bootstrap list, so its status lists no members once it stops.
  const joined = await start('b', { join: 'a' })
  const removing = new Administration({ node: joined as never }).remove('a').catch((error: unknown) => error)
  await joined.stop()
  expect(await removing).toMatchObject({ code: 'RAFT_STOPPED' })
})
