// Tests the admin operations on real nodes.
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Administration } from '../../src/admin/administration.js'
import { PacedClock } from '../../../../test/support/paced-clock.js'

const stateless = () => ({ apply: () => null, async *snapshot() {}, async restore() {} })

async function startFollower(): Promise<RaftNode> {
  const network = new MemoryNetwork()
  const clock = new PacedClock()
  const start = async (id: string, place: object): Promise<RaftNode> => {
    const parts = { stateMachine: stateless(), transport: network.transport(id), ...memoryStorage() }
    const node = new RaftNode({ id, clock, ...parts, ...place })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    await node.start()
    await node.ready()
    return node
  }
  await start('a', { bootstrap: [{ id: 'a', address: 'a', metadata: { http: '127.0.0.1:1' } }] })
  return start('b', { join: 'a' })
}

it("removing a member through a node that is shutting down fails with RAFT_STOPPED, not with an 'unknown member' error", async () => {
  // This node has no bootstrap list, so its status lists no members once it stops.
  const joined = await startFollower()
  const removing = new Administration({ node: joined as never }).remove('a').catch((error: unknown) => error)
  await joined.stop()
  expect(await removing).toMatchObject({ code: 'RAFT_STOPPED' })
})

it('a follower that cannot get the member list from the leader logs the cause and lists its local view', async () => {
  const node = await startFollower()
  const logger = { debug: vi.fn() }
  const client = { ask: () => Promise.reject(new Error('connection refused')) }
  const { nodes } = await new Administration({ node: node as never, client: client as never, logger }).members()
  expect(nodes.map(({ id }) => id)).toEqual(['a', 'b'])
  expect(logger.debug.mock.calls).toMatchObject([
    [{ leader: 'a', error: { code: 'RAFT_TIMEOUT' } }, expect.any(String)],
  ])
})
