// What `diagnose` says about a node that still runs although the cluster doesn't list it.
import { diagnose } from 'helios-raft'
import { expect, test } from 'vitest'
import { SupervisedCluster } from '../../../support/supervised-cluster.js'

async function afterRemoving(role: 'leader' | 'follower') {
  const cluster = await new SupervisedCluster().create()
  const removed = [...cluster.nodes.values()].find((node) => node.status().role === role)!
  await cluster.clock.settle(cluster.leader.removeMember(removed.id))
  await cluster.pass(5_000)
  return { cluster, removed }
}

test.each(['leader', 'follower'] as const)(
  'diagnose says to stop or add a removed %s that still runs',
  async (role) => {
    const { cluster, removed } = await afterRemoving(role)
    expect(cluster.findings.filter(({ severity }) => severity !== 'advice')).toMatchObject([
      {
        kind: 'notMember',
        cause: `'${removed.id}' is not a member: it was removed or excluded.`,
        fix: `Stop '${removed.id}' and drop its endpoint, or add it again.`,
        members: [removed.id],
      },
    ])
  },
)

test('diagnose does not call a node removed that hears a leader and has yet to receive the entry that adds it', async () => {
  const { cluster, removed } = await afterRemoving('follower')
  const { configuration } = cluster.leader.status()
  const findings = diagnose([{ ...removed.status(), configuration, quorumOk: true }])
  expect(findings[0]).toMatchObject({ kind: 'waiting', fix: expect.stringMatching(/^Ask again/) })
})

test("diagnose reports a node that has only just been removed from a follower's status, without the leader's", async () => {
  const { cluster, removed } = await afterRemoving('follower')
  const follower = [...cluster.nodes.values()].find((node) => node !== removed && !node.isLeader)!
  const findings = diagnose([{ ...removed.status(), quorumOk: true }, follower.status()])
  expect(findings[0]!.cause).toBe(`'${removed.id}' is not a member: it was removed or excluded.`)
})
