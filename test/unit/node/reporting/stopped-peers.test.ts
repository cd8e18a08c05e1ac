// What a node logs about a peer that has stopped, and when it announces its own stop.
import { MemoryNetwork, type RaftNodeOptions } from 'helios-raft'
import { expect, it, onTestFinished, vi } from 'vitest'
import { bytes, TestCluster } from '../../../support/test-cluster.js'

/** Starts a cluster that records its warnings and its lines about peers. */
async function started(perNode: Record<string, Partial<RaftNodeOptions<Uint8Array, number>>> = {}) {
  const lines: string[] = []
  const record = (level: string) => (fields: { node?: string; peer?: string }, text: string) => {
    if (level === 'warn' || text.startsWith('Peer')) lines.push(`${fields.node} ${level}: ${text} ${fields.peer}`)
  }
  const logger = { debug() {}, info: record('info'), warn: record('warn'), error: record('warn') }
  const options = { logger, electionTimeoutMs: 1_000, heartbeatIntervalMs: 250 }
  const cluster = await new TestCluster({ options, perNode }).start()
  onTestFinished(() => cluster.stop())
  lines.length = 0
  return { cluster, lines }
}

function onMemoryNetwork(): ReturnType<typeof started> {
  const network = new MemoryNetwork()
  return started(Object.fromEntries(['a', 'b', 'c'].map((id) => [id, { transport: network.transport(id) }])))
}

it.each(['leader', 'follower'])('when a %s stops gracefully, its peers log that without a warning', async (role) => {
  const { cluster, lines } = await onMemoryNetwork()
  const leader = cluster.leader
  const follower = cluster.followers[0]!
  const [stopping, other] = role === 'leader' ? [leader, follower] : [follower, leader]
  await cluster.settled(stopping.stop())
  await cluster.runUntil(() => lines.includes(`${other.id} info: Peer stopped ${stopping.id}`))
  expect(lines.filter((line) => line.includes('warn'))).toEqual([])
})

it('when a node stops because its disk has failed, the leader warns', async () => {
  const { cluster, lines } = await onMemoryNetwork()
  const leader = cluster.leader
  const follower = cluster.followers[0]!
  follower.on('fatal', () => void follower.stop())
  vi.spyOn(cluster.store(follower.id), 'write').mockRejectedValue(new Error('EIO'))
  await cluster.settled(leader.propose(bytes(1)))
  await cluster.runUntil(() => lines.some((line) => line.startsWith(leader.id)))
  expect(lines).toContain(`${leader.id} warn: Peer unreachable ${follower.id}`)
})

it('stop({ transferMs: 0 }) waits for no peer, so the leader warns as after a crash', async () => {
  const { cluster, lines } = await onMemoryNetwork()
  const leader = cluster.leader
  const follower = cluster.followers[0]!
  await follower.stop({ transferMs: 0 })
  await cluster.runUntil(() => lines.some((line) => line.startsWith(leader.id)))
  expect(lines).toContain(`${leader.id} warn: Peer unreachable ${follower.id}`)
})

it('the leader warns once about a member that stopped gracefully and has stayed away for a minute', {
  tags: 'slow',
}, async () => {
  const { cluster, lines } = await started()
  const leader = cluster.leader
  const follower = cluster.followers[0]!
  await cluster.settled(follower.stop())
  cluster.network.local(leader.id).peerStatus(follower.id, 'reset', true)
  await cluster.clock.run(59_000)
  expect(lines).toEqual([`${leader.id} info: Peer stopped ${follower.id}`])
  await cluster.clock.run(10_000)
  expect(lines.slice(1)).toEqual([`${leader.id} warn: Peer unreachable ${follower.id}`])
})

it('stop() waits only one heartbeat interval for a peer that never confirms the stop notice', async () => {
  const transport = { ...new TestCluster().network.transport('a'), announceStop: () => new Promise<void>(() => {}) }
  const cluster = await new TestCluster({ ids: ['a'], perNode: { a: { transport } } }).start()
  const stopping = cluster.leader.stop()
  await cluster.clock.run(49)
  expect(transport.stopCount).toBe(0)
  await cluster.clock.run(1)
  await stopping
  expect(transport.stopCount).toBe(1)
})
