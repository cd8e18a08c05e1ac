// Members that are connected, but don't answer at their stored addresses.
// @module-tag slow
import { afterEach, expect, it } from 'vitest'
import { addressAdvice } from '../../../../src/node/diagnosis/finding.js'
import { bytes, TestCluster } from '../../../support/test-cluster.js'
import { findingsOf, nodesOf } from '../diagnosis/clusters.js'

/** How long TCP waits for an address that drops packets. */
const TIMEOUT_MS = 5_000

let cluster: TestCluster
afterEach(() => cluster.stop())

/** Starts a cluster that 'a' leads. A probe of an address in `dead` fails after `failMs`. */
async function start(failMs = 0, options = {}) {
  const dead = new Set<string>()
  const probed: string[] = []
  const answersAt = async (_: string, address: string): Promise<boolean> => {
    probed.push(address)
    if (!dead.has(address)) return true
    const { clock } = cluster
    await new Promise<void>((resolve) => clock.schedule(clock.now() + failMs, resolve))
    return false
  }
  cluster = await new TestCluster({ transport: { answersAt }, options }).start()
  await cluster.settled(cluster.leader.transferLeadership('a'))
  for (const id of ['b', 'c']) {
    cluster.network.local('a').peerStatus(id, 'up')
    cluster.network.local(id).peerStatus('a', 'up')
  }
  await cluster.clock.run(2_000)
  probed.length = 0
  return { dead, probed, leader: cluster.node('a') }
}

function reconnect(id: string): void {
  cluster.network.local('a').peerStatus(id, 'closed')
  cluster.network.local('a').peerStatus(id, 'up')
}

const findings = () => findingsOf(...nodesOf(cluster))

it.each([0, TIMEOUT_MS])(
  'a member that reconnects from another address is reported within 10 s if a probe takes %d ms to fail',
  async (failMs) => {
    const { dead, leader } = await start(failMs)
    dead.add('b:1')
    reconnect('b')
    await cluster.runUntil(() => findings().length > 0, 10_000)
    expect(findings()).toMatchObject([
      {
        kind: 'wrongAddress',
        severity: 'warning',
        cause: expect.stringContaining("'a' can't reach it at its stored address, b:1"),
        fix: expect.stringContaining('helios-raft members update b=HOST:PORT'),
        members: ['b'],
      },
    ])
    expect(leader.status()).toMatchObject({ unreachable: ['b'], faultTolerance: 0 })
  },
)

it('a stale stored address is not reported while the option addresses has one that answers', async () => {
  const { dead, leader } = await start(0, { addresses: { b: 'b:2' } })
  dead.add('b:1')
  reconnect('b')
  await cluster.clock.run(10_000)
  expect([findings(), leader.status().faultTolerance]).toEqual([[], 1])
  dead.add('b:2')
  reconnect('b')
  await cluster.clock.run(10_000)
  expect(leader.status().unreachable).toEqual(['b'])
})

it('a leader that can dial none of its voters keeps its quorum, its members and its writes', async () => {
  const { dead, leader } = await start()
  const { configuration } = leader.status()
  for (const id of ['b', 'c']) {
    dead.add(`${id}:1`)
    reconnect(id)
  }
  await cluster.clock.run(10_000)
  const unchanged = { quorumOk: true, ready: true, configuration }
  expect(leader.status()).toMatchObject({ unreachable: ['b', 'c'], faultTolerance: 0, ...unchanged })
  expect(await cluster.settled(leader.propose(bytes(1)))).toMatchObject({ result: 1 })
})

it.each([
  ['is updated', () => cluster.settled(cluster.leader.updateMember('b', { address: 'b:2' }))],
  ['answers again', async (dead: Set<string>) => dead.clear()],
])('the finding for a stored address ends when that address %s', async (_, repair) => {
  const { dead, leader } = await start()
  dead.add('b:1')
  reconnect('b')
  await cluster.runUntil(() => findings().length > 0)
  await repair(dead)
  await cluster.clock.run(6_000)
  expect(findings()).toEqual([])
  expect(leader.status().faultTolerance).toBe(1)
})

it('two failed probes in a row cause no finding', async () => {
  const { dead, probed, leader } = await start()
  dead.add('b:1')
  reconnect('b')
  await cluster.runUntil(() => probed.length === 2)
  dead.clear()
  await cluster.runUntil(() => probed.length === 3 || leader.status().unreachable !== undefined)
  expect(probed).toHaveLength(3)
  expect(findings()).toEqual([])
})

it('probes that fail while a member is silent are not held against its address', async () => {
  const { dead, probed, leader } = await start(TIMEOUT_MS)
  dead.add('b:1')
  reconnect('b')
  await cluster.runUntil(() => probed.length === 3)
  cluster.network.isolate('b')
  await cluster.clock.run(TIMEOUT_MS - 200)
  dead.clear()
  cluster.network.heal()
  await expect(cluster.runUntil(() => leader.status().unreachable !== undefined, 3_000)).rejects.toThrow()
})

it("the followers report the leader's stale address within a minute or so", async () => {
  const { dead } = await start()
  dead.add('a:1')
  await cluster.clock.run(65_000)
  expect(findings()).toMatchObject([
    { kind: 'wrongAddress', cause: expect.stringContaining("'b' and 'c' can't reach it"), members: ['a'] },
  ])
})

it('a healthy cluster probes once a minute, and only between the leader and each peer', async () => {
  const { probed } = await start()
  await cluster.clock.run(60_000)
  expect(probed.toSorted()).toEqual(['a:1', 'a:1', 'b:1', 'c:1'])
})

it('a member of openCluster, which refuses members update, is advised to restart with its address', () => {
  const member = { id: 'b', address: 'b:1', suffrage: 'voter', metadata: { 'helios.votes': 'may' } } as const
  expect(addressAdvice(member)).toMatch(/^Restart 'b' .* in the option members of openCluster/)
})
