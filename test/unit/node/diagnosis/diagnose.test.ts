// When `diagnose` reports a finding and when it doesn't, tested on clusters that are really in each state.
import { diagnose } from 'helios-raft'
import { afterEach, expect, test } from 'vitest'
import { bytes, type TestNode } from '../../../support/test-cluster.js'
import { startCluster, stopAllClusters, findingsOf, nodesOf } from './clusters.js'

afterEach(stopAllClusters)

test('diagnose() reports no problems for a healthy cluster, whether it is given the statuses of all nodes, some nodes or no node', async () => {
  const cluster = await startCluster()
  await cluster.clock.run(1_000)
  const [a, b, c] = nodesOf(cluster) as [TestNode, TestNode, TestNode]
  for (const some of [[a, b, c], [a], [b], [c], [b, a], []]) expect(findingsOf(...some)).toEqual([])
})

test("diagnose reports a member as down from the leader's status, with or without the member's final status", async () => {
  const cluster = await startCluster()
  const { leader } = cluster
  const [gone, other] = cluster.followers as [TestNode, TestNode]
  await gone.stop({ transferMs: 0 })
  await cluster.clock.run(1_000)
  for (const asked of [[leader], [leader, other], [gone, other, leader]]) {
    expect(findingsOf(...asked)).toMatchObject([{ kind: 'down', severity: 'warning', members: [gone.id] }])
  }
})

test('diagnose reports a lost majority as a single error, not one finding per node', async () => {
  const cluster = await startCluster()
  const [left] = cluster.followers as [TestNode]
  for (const node of nodesOf(cluster)) if (node !== left) await node.stop({ transferMs: 0 })
  await cluster.clock.run(1_000)
  const [finding, ...rest] = findingsOf(left)
  expect(rest).toEqual([])
  expect(finding).toMatchObject({ kind: 'down', severity: 'error' })
  expect(finding!.cause).toMatch(
    /^There is no leader, because '.' and '.' are silent: 2 of 3 voters are needed\. They may be frozen, /,
  )
})

test('diagnose also reports unreachable outgoing voters in a joint configuration', async () => {
  const cluster = await startCluster({ ids: ['a', 'b', 'c', 'd', 'e'] })
  const status = cluster.node('c').status()
  const all = status.configuration.members
  const members = all.map((member) => (member.id < 'c' ? { ...member, suffrage: 'learner' as const } : member))
  const configuration = { members, votersOutgoing: all.slice(0, 3) }
  expect(diagnose([{ ...status, configuration, quorumOk: false, connected: ['d', 'e'] }])).toMatchObject([
    { kind: 'down', severity: 'error', members: ['a', 'b'] },
  ])
})

test('given the statuses of only two nodes, diagnose() reports their clock skew without saying which clock is wrong', async () => {
  const cluster = await startCluster()
  const one = cluster.node('a').status()
  cluster.clock.wallOffset -= 90_000
  expect(diagnose([one, cluster.node('c').status()])).toMatchObject([
    { kind: 'clock', cause: "The clocks of 'c' and 'a' are up to 90 s apart.", members: ['c', 'a'] },
  ])
  cluster.clock.wallOffset += 86_000
  expect(diagnose([one, cluster.node('c').status()])).toEqual([])
})

test('diagnose reports a slow disk until a minute after its last slow write', { tags: 'slow' }, async () => {
  const cluster = await startCluster()
  const store = cluster.store('b')
  const isSlow = () => findingsOf(...nodesOf(cluster)).some(({ kind }) => kind === 'slowDisk')
  store.isHeld = true
  await cluster.settled(cluster.leader.propose(bytes(1)))
  await cluster.clock.run(400)
  expect(isSlow()).toBe(false)
  await cluster.clock.run(200)
  store.isHeld = false
  store.release()
  await cluster.clock.run(1_000)
  expect(isSlow()).toBe(true)
  await cluster.clock.run(61_000)
  expect(findingsOf(...nodesOf(cluster))).toEqual([])
})

test('diagnose reports a lagging member only as not ready within its 30 s grace period', { tags: 'slow' }, async () => {
  const cluster = await startCluster()
  cluster.network.isLost = ({ to, message }) => to === 'b' && message.type === 'appendEntries'
  await cluster.settled(cluster.leader.propose(bytes(1)))
  await cluster.clock.run(20_000)
  expect(findingsOf(...nodesOf(cluster))).toMatchObject([{ kind: 'waiting', members: ['b'] }])
})

test('diagnose names the isolated node in a symmetric partition, even if it was the leader', async () => {
  const cluster = await startCluster()
  const alone = cluster.leader
  cluster.network.isolate(alone.id)
  await cluster.runUntil(() => nodesOf(cluster).some((node) => node !== alone && node.isLeader))
  await cluster.clock.run(1_000)
  const [finding, ...rest] = findingsOf(...nodesOf(cluster))
  expect(rest).toEqual([])
  expect(finding).toMatchObject({ kind: 'partition', severity: 'error' })
  expect(finding!.cause).toContain(`'${alone.id}' runs and is cut off`)
})

test("diagnose() gives 'distant' advice for a voter whose round-trip time from the leader is 10 ms or more, until the latency drops", {
  tags: 'slow',
}, async () => {
  const cluster = await startCluster()
  const { leader, network, clock } = cluster
  await clock.run(100)
  expect(leader.status().peers.map(({ roundTripMs }) => roundTripMs)).toEqual([2, 2])
  network.latencyMs = 6
  await clock.run(25_000)
  const [finding, ...rest] = findingsOf(leader)
  expect(rest).toHaveLength(1)
  expect(finding).toMatchObject({ kind: 'distant', severity: 'advice' })
  expect(finding!.cause).toMatch(/^A message from '.', which leads, to '.' and back takes 12 ms/)
  network.latencyMs = 1
  await clock.run(100)
  expect(findingsOf(leader)).toEqual([])
})
