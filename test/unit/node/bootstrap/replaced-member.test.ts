// What an initial member inherits from its entry in `bootstrap` when it joins again.
// @module-tag slow
import type { JoinAs, Member, MemberSpec } from 'helios-raft'
import { expect, test } from 'vitest'
import { membersOf, slowToRestore, SupervisedCluster } from '../../../support/supervised-cluster.js'

const metadata = { http: 'd:8080' }

async function withEntry(entry: Partial<MemberSpec>) {
  const warnings: string[] = []
  const warn = (_: object, line: string): void => void (line.includes('joinAs.suffrage') && warnings.push(line))
  const logger = { debug() {}, info() {}, warn, error() {} }
  const bootstrap = [...membersOf('a', 'b', 'c'), { id: 'd', address: 'd', ...entry }]
  const cluster = await new SupervisedCluster(bootstrap, () => ({ logger, snapshot: { trailingEntries: 0 } })).create()
  const member = (): Member | undefined => cluster.leader.status().configuration.members.find(({ id }) => id === 'd')
  const replace = async (joinAs?: JoinAs): Promise<void> => {
    await cluster.wipe('d')
    await cluster.clock.settle(cluster.leader.removeMember('d'))
    await cluster.start('d', { joinAs })
    await cluster.pass(15_000)
  }
  return { cluster, warnings, member, replace }
}

test('a replaced initial voter keeps the metadata of its bootstrap entry, without a warning', async () => {
  const { warnings, member, replace } = await withEntry({ metadata })
  await replace()
  expect([member()?.suffrage, member()?.metadata, warnings]).toEqual(['voter', metadata, []])
})

test.each([{ rack: '7' }, {}])('a replaced initial member gets only the metadata %j of its joinAs', async (own) => {
  const { member, replace } = await withEntry({ metadata })
  await replace({ metadata: own as Record<string, string> })
  expect([member()?.suffrage, member()?.metadata ?? {}]).toEqual(['voter', own])
})

test('a replaced initial learner joins as a voter and warns once, but not at its first start', async () => {
  const { warnings, member, replace } = await withEntry({ suffrage: 'learner', metadata })
  expect([member()?.suffrage, warnings]).toEqual(['learner', []])
  await replace()
  expect(member()).toMatchObject({ suffrage: 'voter', metadata })
  expect(warnings).toEqual([expect.stringMatching(/as a voter, although bootstrap lists it as a learner/)])
})

test.each(['learner', 'voter'] as const)(
  'a replaced initial learner whose joinAs says %s gets that suffrage and its metadata, without a warning',
  async (suffrage) => {
    const { warnings, member, replace } = await withEntry({ suffrage: 'learner', metadata })
    await replace({ suffrage })
    expect([member()?.suffrage, member()?.metadata, warnings]).toEqual([suffrage, metadata, []])
  },
)

test('an initial learner that restarts with its data stays a learner', async () => {
  const { cluster, warnings, member } = await withEntry({ suffrage: 'learner' })
  await cluster.stop('d')
  await cluster.start('d')
  await cluster.pass(15_000)
  expect([member()?.suffrage, warnings]).toEqual(['learner', []])
})

test('rejoin() does not reset updated metadata to that of the bootstrap entry', async () => {
  const { cluster, member } = await withEntry({ metadata })
  const updated = { grpc: 'd:9090' }
  await cluster.clock.settle(cluster.leader.updateMember('d', { metadata: updated }))
  await cluster.pass(1_000)
  cluster.network.partition(['a', 'b', 'c'])
  await cluster.clock.settle(cluster.leader.removeMember('d'))
  await cluster.pass(15_000)
  cluster.network.heal()
  cluster.node('d').rejoin()
  await cluster.pass(15_000)
  expect(member()?.metadata).toEqual(updated)
})

const given = { http: 'd:9090' }

/** A cluster that has lost and removed 'd', and an operator who adds it again with other metadata. */
async function afterRemoval() {
  const { cluster, member } = await withEntry({ metadata })
  await cluster.wipe('d')
  await cluster.clock.settle(cluster.leader.removeMember('d'))
  await cluster.pass(1_000)
  for (const node of cluster.nodes.values()) await cluster.clock.settle(node.takeSnapshot())
  const add = () =>
    cluster.clock.settle(cluster.leader.addMember({ id: 'd', address: 'd', suffrage: 'learner', metadata: given }))
  return { cluster, member, add }
}

test('a replaced initial member keeps the metadata from addMember while its first snapshot is slow to install', async () => {
  const { cluster, member, add } = await afterRemoval()
  await add()
  await cluster.start('d', { stateMachine: slowToRestore(cluster.clock) })
  await cluster.pass(30_000)
  expect([member()?.suffrage, member()?.metadata]).toEqual(['voter', given])
})

test('a join request that is retransmitted after addMember does not replace the metadata given there', async () => {
  const { cluster, member, add } = await afterRemoval()
  const transport = cluster.network.transport('d')
  const send = transport.send.bind(transport)
  let isLosing = true
  let lostCount = 0
  transport.send = (to, message) => {
    if (isLosing && message.type === 'membershipRequest' && message.term > 0) lostCount++
    else send(to, message)
  }
  await cluster.start('d', { transport })
  for (let step = 0; step < 200 && lostCount === 0; step++) await cluster.pass(50)
  expect(lostCount).toBe(1)
  await add()
  await cluster.pass(100)
  isLosing = false
  await cluster.pass(15_000)
  expect([member()?.suffrage, member()?.metadata]).toEqual(['voter', given])
})

test.each([
  ['its bootstrap entry', false, metadata],
  ['an addMember that overtakes its request', true, given],
])('a replaced initial member that a follower redirects has the metadata of %s', async (_, isAdded, expected) => {
  const { cluster, member, add } = await afterRemoval()
  const leader = cluster.leader.id
  const transport = cluster.network.transport('d')
  const send = transport.send.bind(transport)
  const delayed: (() => void)[] = []
  transport.send = (to, message) => {
    const isFirst = delayed.length === 0 && message.type === 'membershipRequest' && to.id === leader
    if (isFirst) delayed.push(() => send(to, message))
    else send(to, message)
  }
  await cluster.start('d', { transport, join: ['a', 'b', 'c'].find((id) => id !== leader) })
  for (let step = 0; step < 200 && delayed.length === 0; step++) await cluster.pass(50)
  if (isAdded) await add()
  delayed[0]!()
  await cluster.pass(15_000)
  expect([member()?.suffrage, member()?.metadata]).toEqual(['voter', expected])
})
