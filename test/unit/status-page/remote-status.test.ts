// Which statuses from other processes are accepted, and how those of nodes that aren't running are read.
import { diagnose, type RaftStatus } from 'helios-raft'
import { afterEach, expect, test } from 'vitest'
import { isStatus } from '../../../src/status-page/remote-status.js'
import type { TestNode } from '../../support/test-cluster.js'
import { startCluster, stopAllClusters } from '../node/diagnosis/clusters.js'
import { renderPage } from './page-client.js'

afterEach(stopAllClusters)

const MEASUREMENTS = [
  'wallTimeMs',
  'slowestWriteMs',
  'commitMs',
  'connected',
  'standstill',
  'faultTolerance',
  'largeMessagesLostTo',
]

async function withStoppedFollower() {
  const cluster = await startCluster()
  const [stopped, follower] = cluster.followers as [TestNode, TestNode]
  await stopped.stop({ transferMs: 0 })
  await cluster.clock.run(1_000)
  return { cluster, leader: cluster.leader, follower, stopped }
}

test('a stopped node reports its clock, and no writes, links or fault tolerance', async () => {
  const { cluster, stopped } = await withStoppedFollower()
  expect(stopped.status()).toMatchObject({
    wallTimeMs: cluster.clock.wallTime(),
    slowestWriteMs: 0,
    commitMs: null,
    connected: [],
    standstill: null,
    faultTolerance: null,
    largeMessagesLostTo: [],
  })
})

test('a status is refused if it lacks a field that the diagnosis reads', async () => {
  const { leader, stopped } = await withStoppedFollower()
  const status = leader.status()
  for (const each of [status, stopped.status()]) {
    expect(isStatus(JSON.parse(JSON.stringify(each)))).toBe(true)
    for (const name of [...MEASUREMENTS, 'address', 'bootstrapId']) {
      expect(isStatus({ ...each, [name]: undefined }), name).toBe(false)
    }
  }
  for (const name of ['silent', 'behindMs', 'refusal', 'lostStore', 'roundTripMs', 'lagBytes', 'lostEntries']) {
    const peers = status.peers.map((peer) => ({ ...peer, [name]: undefined }))
    expect(isStatus({ ...status, peers }), name).toBe(false)
  }
})

test.each([
  ['stopped', 'down', 'Stopped'],
  ['failed', 'failed', 'Failed'],
] as const)('a %s node gets only the finding %s', async (role, kind, label) => {
  const { leader, follower, stopped } = await withStoppedFollower()
  const others: RaftStatus[] = [follower.status(), { ...stopped.status(), role }]
  expect(diagnose([leader.status(), ...others])).toMatchObject([{ kind, members: [stopped.id] }])
  const { words } = await renderPage(leader, { others: () => others })
  expect(words).toContain(label)
  expect(words).not.toMatch(/NaN|undefined/)
})

test("the clock in a stopped node's last status is not compared with those of the running nodes", async () => {
  const { cluster, leader, follower, stopped } = await withStoppedFollower()
  const last = stopped.status()
  cluster.clock.wallOffset += 90_000
  expect(diagnose([leader.status(), follower.status(), last]).map(({ kind }) => kind)).toEqual(['down'])
})

test.each([{ unreachable: 1 }, { certificate: { expiresAtMs: 1e300, renewAtMs: 0 } }, { credentialRefusals: [null] }])(
  'a status with the malformed %j is refused, because diagnose would throw',
  async (fields) => {
    const status = (await startCluster()).leader.status()
    expect([isStatus(status), isStatus({ ...status, ...fields })]).toEqual([true, false])
  },
)
