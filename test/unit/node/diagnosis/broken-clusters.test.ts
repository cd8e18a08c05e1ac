// Nine clusters, each with a different fault, and the cause that `diagnose` reports. Every status comes from a real
// node.
import { diagnose, type Finding } from 'helios-raft'
import { afterEach, expect, test } from 'vitest'
import { bytes, type TestNode } from '../../../support/test-cluster.js'
import { startCluster, stopAllClusters, findingsOf, nodesOf } from './clusters.js'

afterEach(stopAllClusters)

type Broken = readonly [
  trouble: string,
  cause: string,
  kind: Finding['kind'],
  findings: () => Promise<readonly Finding[]>,
]

const BROKEN: readonly Broken[] = [
  [
    'a member whose own status shows that it has stopped',
    "'b' is down: 'a' leads and has not heard from it for 1.0 s.",
    'down',
    async () => {
      const cluster = await startCluster()
      await cluster.node('b').stop({ transferMs: 0 })
      await cluster.clock.run(1_000)
      return findingsOf(cluster.node('a'), cluster.node('b'), cluster.node('c'))
    },
  ],
  [
    'a member that is silent',
    "'b' is silent: 'a' leads and has not heard from it for 1.0 s. It may be frozen, unreachable or no longer running.",
    'down',
    async () => {
      const cluster = await startCluster()
      await cluster.node('b').stop({ transferMs: 0 })
      await cluster.clock.run(1_000)
      return findingsOf(cluster.node('a'), cluster.node('c'))
    },
  ],
  [
    'a wrong address',
    "The address of 'c' is wrong: the members look for it at c:1, and it is at c:2.",
    'wrongAddress',
    async () => {
      const cluster = await startCluster({ perNode: { c: { addresses: { c: 'c:2' } } } })
      cluster.network.isolate('c')
      await cluster.clock.run(1_000)
      return findingsOf(...nodesOf(cluster))
    },
  ],
  [
    "another cluster's id",
    "'c' belongs to another cluster, 'test', and 'a' to 'shop'.",
    'otherCluster',
    async () => {
      const cluster = await startCluster({ options: { clusterId: 'shop' } })
      const other = await startCluster({ ids: ['c'], options: { clusterId: 'test' } })
      return findingsOf(other.node('c'), cluster.node('a'), cluster.node('b'))
    },
  ],
  [
    'a skewed clock',
    "The clock of 'c' is 90 s ahead of those of the others.",
    'clock',
    async () => {
      const cluster = await startCluster()
      const sound = ['a', 'b'].map((id) => cluster.node(id).status())
      // All nodes of the test cluster share one clock, so shift it just before reading the status of 'c'.
      cluster.clock.wallOffset += 90_000
      return diagnose([cluster.node('c').status(), ...sound])
    },
  ],
  [
    'a slow disk',
    "The disk of 'b' is slow: a write of the log took 601 ms within the last minute.",
    'slowDisk',
    async () => {
      const cluster = await startCluster()
      cluster.store('b').isHeld = true
      await cluster.settled(cluster.leader.propose(bytes(1)))
      await cluster.clock.run(600)
      return findingsOf(...nodesOf(cluster))
    },
  ],
  [
    'an even number of voters',
    'There are 4 voters, an even number: they tolerate the loss of 1, as 3 do.',
    'evenVoters',
    async () => findingsOf(...nodesOf(await startCluster({ ids: ['a', 'b', 'c', 'd'] }))),
  ],
  [
    'a learner that never catches up',
    "The learner 'b' does not catch up: it has lacked entries for 34 s, now 1.",
    'behind',
    async () => {
      const cluster = await startCluster()
      const { leader, network } = cluster
      await cluster.settled(leader.demote('b'))
      // The learner responds to heartbeats but never receives an entry.
      network.isLost = ({ to, message }) => to === 'b' && message.type === 'appendEntries'
      await cluster.settled(leader.propose(bytes(1)))
      await cluster.clock.run(35_000)
      return findingsOf(...nodesOf(cluster))
    },
  ],
  [
    'a full disk',
    "'b' has stopped because its disk is full: it is out of space (df) or inodes (df -i).",
    'fullDisk',
    async () => {
      const cluster = await startCluster()
      cluster.node('b').on('fatal', () => undefined)
      const full = Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })
      cluster.store('b').failure = full
      await cluster.settled(cluster.leader.propose(bytes(1)))
      await cluster.clock.run(1_000)
      return findingsOf(...nodesOf(cluster))
    },
  ],
  [
    'a one-way partition',
    "Messages pass in one direction only: 'b' hears 'a', which leads and does not hear 'b'.",
    'partition',
    async () => {
      const cluster = await startCluster()
      cluster.network.isLost = ({ from }) => from === 'b'
      await cluster.clock.run(1_000)
      const mute: TestNode = cluster.node('b')
      expect(mute.status()).toMatchObject({ ready: true, explanation: null })
      return findingsOf(...nodesOf(cluster))
    },
  ],
]

test.each(BROKEN)(
  'diagnose() on a cluster with the fault "%s" reports the cause: %s',
  async (_trouble, cause, kind, findings) => {
    const [finding, ...rest] = await findings()
    expect(finding).toMatchObject({ kind, cause })
    // Any other findings are only advice.
    expect(rest.filter(({ severity }) => severity !== 'advice')).toEqual([])
  },
)
