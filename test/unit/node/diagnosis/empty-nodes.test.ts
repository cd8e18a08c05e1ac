// What `diagnose`, the status page and the membership calls say when nodes have come back without their data.
import { diagnose, type RaftStatus } from 'helios-raft'
import { expect, test } from 'vitest'
import { membersOf, slowToRestore, SupervisedCluster } from '../../../support/supervised-cluster.js'
import { errorOf } from '../../../support/test-cluster.js'
import { renderPage } from '../../status-page/page-client.js'

const VOLUME_THEN_RECOVERY =
  /^First check the volume and the directory of .* helios-raft recover .* even acknowledged ones/

async function afterWiping(wiped: string[], restarted = wiped): Promise<SupervisedCluster> {
  const cluster = await new SupervisedCluster().create()
  await cluster.wipe(...wiped)
  for (const id of restarted) await cluster.start(id)
  await cluster.pass(4_000)
  return cluster
}

const statusesOf = (cluster: SupervisedCluster): RaftStatus[] =>
  [...cluster.nodes.values()].map((node) => node.status())

test('with two of three voters empty, diagnose says to check their volumes, and then gives recover and its risk', async () => {
  const cluster = await afterWiping(['b', 'c'])
  for (const statuses of [statusesOf(cluster), statusesOf(cluster).reverse()]) {
    expect(diagnose(statuses)).toMatchObject([
      {
        kind: 'noLeader',
        severity: 'error',
        cause: "There is no leader, because 'b' and 'c' are running without data: 2 of 3 voters are needed.",
        fix: expect.stringMatching(VOLUME_THEN_RECOVERY),
        members: ['b', 'c'],
      },
    ])
  }
})

test('with one voter empty and one silent, diagnose names both causes instead of firewalls', async () => {
  const { findings } = await afterWiping(['b', 'c'], ['b'])
  expect(findings).toMatchObject([{ kind: 'down', severity: 'error', members: ['b', 'c'] }])
  expect(findings[0]!.cause).toContain("'b' is running without data, and 'c' is silent")
  expect(findings[0]!.fix).toMatch(VOLUME_THEN_RECOVERY)
  expect(findings[0]!.fix).toMatch(
    /Start 'c' unless it is running\. If a log reports .* If a majority is permanently lost/,
  )
})

test('a majority that diagnose reports as empty has lost nothing once its volumes are mounted again', async () => {
  const cluster = await new SupervisedCluster().create()
  await cluster.clock.settle(cluster.leader.propose(7))
  const mount = await cluster.wipe('b', 'c')
  for (const id of ['b', 'c']) await cluster.start(id)
  await cluster.pass(4_000)
  expect(cluster.findings[0]!.fix).toMatch(VOLUME_THEN_RECOVERY)
  for (const id of ['b', 'c']) await cluster.kill(id)
  mount()
  for (const id of ['b', 'c']) await cluster.start(id)
  await cluster.pass(4_000)
  expect(cluster.findings).toEqual([])
  expect(await cluster.clock.settle(cluster.leader.propose(0))).toMatchObject({ result: 7 })
})

test('diagnose does not take voters that are waiting for their first entries for a lost majority', async () => {
  const [survivor, ...empty] = statusesOf(await afterWiping(['b', 'c']))
  const beingAdded = empty.map((status) => ({ ...status, leaderContactMs: 10 }))
  const findings = diagnose([{ ...survivor!, connected: ['b', 'c'] }, ...beingAdded])
  expect(findings).toMatchObject([{ kind: 'noLeader', fix: expect.not.stringContaining('recover') }])
})

test('diagnose does not suggest recover while a starting voter will complete the majority beside an empty one', async () => {
  const [survivor, empty, other] = statusesOf(await afterWiping(['b', 'c']))
  const snapshotProgress = { activity: 'restoring', index: 9, doneBytes: 1, totalBytes: 2, elapsedMs: 1 }
  const starting = { ...other, role: 'stopped', snapshotProgress } as RaftStatus
  const [found] = diagnose([survivor!, empty!, starting])
  expect(found!.cause).toContain("'b' is running without data, and 'c' is still starting")
  expect(found!.fix).toMatch(/^First check the volume .* Wait: [^.]*\.$/)
})

test('the status page of the survivor shows the wiped voters as empty', async () => {
  const cluster = await afterWiping(['b', 'c'])
  const { words } = await renderPage(cluster.node('a'), { others: () => statusesOf(cluster) })
  expect(words).toMatch(/No leader: writes have to wait .* b b State Empty .* c c State Empty/)
})

test('the status page of a wiped node says that it is not in a cluster, and does not suggest recover', async () => {
  const cluster = await afterWiping(['c'])
  await cluster.clock.settle(cluster.leader.propose(1))
  for (const options of [{}, { others: () => statusesOf(cluster) }]) {
    const { words } = await renderPage(cluster.node('c'), options)
    expect(words).toContain('This node is not in a cluster')
    expect(words).toContain("remove 'c' from the cluster")
    expect(words).not.toMatch(/recover|No leader:/)
  }
  expect(diagnose([cluster.node('c').status()])[0]!.cause).toMatch(/^'c' is not in a cluster\./)
})

test('the status page and diagnose do not say that a member installing its first snapshot is not in a cluster', {
  tags: 'slow',
}, async () => {
  const cluster = await new SupervisedCluster(undefined, () => ({ snapshot: { trailingEntries: 0 } })).create()
  await cluster.clock.settle(cluster.leader.takeSnapshot())
  const node = await cluster.start('d', { bootstrap: undefined, stateMachine: slowToRestore(cluster.clock) })
  await cluster.pass(2_000)
  const status = node.status()
  expect(status).toMatchObject({ configuration: { members: [] }, snapshotProgress: { activity: 'restoring' } })
  const { words } = await renderPage(node)
  expect(words).toMatch(/This node is joining the cluster .* 'd' is catching up/)
  expect(words).not.toMatch(/not in a cluster|No leader/)
  // Before the snapshot arrives, the node has only heard the leader.
  expect(diagnose([{ ...status, snapshotProgress: undefined }])).toMatchObject([
    { cause: expect.stringMatching(/^'d' is not ready\./), fix: expect.stringMatching(/^Ask again/) },
  ])
  await cluster.pass(10_000)
})

test('a membership call that times out without a leader says so, and keeps its code and outcome', async () => {
  const cluster = await afterWiping(['b', 'c'])
  const error = await cluster.clock.settle(errorOf(cluster.node('a').removeMember('b', { timeoutMs: 2_000 })))
  expect(error).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown' })
  expect(error.message).toMatch(/^the deadline passed while no leader was found, .*\. No leader is known/)
})

test('a membership call that times out under a leader does not blame a missing leader', async () => {
  const cluster = await new SupervisedCluster().create()
  const added = cluster.leader.addMember(membersOf('d')[0]!, { timeoutMs: 1_000 })
  expect((await cluster.clock.settle(errorOf(added))).message).toContain('while the membership was being changed')
})

test('after addMember with a wrong address, both errors name updateMember, which lets the corrected call succeed', async () => {
  const cluster = await new SupervisedCluster().create()
  const { leader, clock } = cluster
  const wrong = await clock.settle(errorOf(leader.addMember({ id: 'd', address: 'wrong' })))
  expect(wrong.message).toContain('if the address is wrong, correct it with updateMember first')
  const corrected = await clock.settle(errorOf(leader.addMember({ id: 'd', address: 'd' })))
  expect(corrected.message).toContain('change its address with updateMember')
  await cluster.start('d', { bootstrap: undefined, join: undefined })
  await clock.settle(leader.updateMember('d', { address: 'd' }))
  const { members } = await clock.settle(leader.addMember({ id: 'd', address: 'd' }))
  expect(members.at(-1)).toMatchObject({ id: 'd', address: 'd', suffrage: 'voter' })
})
