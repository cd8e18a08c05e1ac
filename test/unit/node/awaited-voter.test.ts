// A change of voters that waits for a voter whose restore hangs, as an operator sees and ends it.
import { describe, expect, it, onTestFinished } from 'vitest'
import { errorOf } from '../../support/test-cluster.js'
import { SnapshotTransferCluster } from './snapshot-transfer-cluster.js'

/** Starts to remove the healthy follower, while the other one restores a snapshot until the test ends. */
async function waitForHungVoter(caller: 'leader' | 'follower') {
  const cluster = await new SnapshotTransferCluster().start()
  const hungId = await cluster.compactPastFollower()
  const { leader, followerId } = cluster
  const { machine } = await cluster.startNode(hungId)
  let endRestore: (() => void) | undefined
  const restore = machine.restore.bind(machine)
  machine.restore = (...args) => new Promise<void>((resolve) => (endRestore = resolve)).then(() => restore(...args))
  onTestFinished(async () => {
    endRestore?.()
    for (const id of cluster.members.keys()) await cluster.stop(id)
  })
  await cluster.until(() => endRestore !== undefined)
  const { node } = caller === 'leader' ? leader : cluster.member(followerId)
  const reported = new Set<string>()
  const removal = errorOf(node.removeMember(followerId, { onProgress: ({ id }) => reported.add(id) }))
  await cluster.clock.run(2_000)
  return { cluster, leader, node, hungId, removal, reported }
}

describe.each(['leader', 'follower'] as const)('membership calls on the %s', (caller) => {
  it("RAFT_CONFIGURATION_PENDING, onProgress and the leader's log name the voter that a change waits for", {
    tags: 'slow',
  }, async () => {
    const { cluster, leader, node, hungId, reported } = await waitForHungVoter(caller)
    expect(await cluster.settled(errorOf(node.addMember({ id: 'd', address: 'd' })))).toMatchObject({
      code: 'RAFT_CONFIGURATION_PENDING',
      message: expect.stringContaining(`waits for the voter '${hungId}'`),
    })
    expect([...reported]).toEqual([hungId])
    const lines = leader.lines.filter(({ message }) => message.startsWith('A membership change waits'))
    expect(lines).toMatchObject([{ level: 'warn', fields: { voters: hungId } }])
  })

  it.each(['removeMember', 'demote'] as const)(
    '%s of the awaited voter cancels the waiting change',
    { tags: 'slow' },
    async (call) => {
      const { cluster, node, hungId, removal } = await waitForHungVoter(caller)
      const { members } = await cluster.settled(node[call](hungId))
      const voters = members.filter(({ suffrage }) => suffrage === 'voter').map(({ id }) => id)
      expect(voters).toEqual(['a', 'b', 'c'].filter((id) => id !== hungId))
      expect(await removal).toMatchObject({ code: 'RAFT_ABORTED', outcome: 'rejected' })
      await cluster.propose(1)
    },
  )

  it('a change with force cancels a change that waits for a voter', async () => {
    const { cluster, node, removal } = await waitForHungVoter(caller)
    await cluster.settled(node.addMember({ id: 'd', address: 'd', suffrage: 'learner' }, { force: true }))
    expect(await removal).toMatchObject({ code: 'RAFT_ABORTED', outcome: 'rejected' })
  })

  it('a change that fails after a wait names the voter that it waited for', async () => {
    const { cluster, hungId, removal } = await waitForHungVoter(caller)
    cluster.network.isolate(hungId)
    expect(await cluster.settled(removal)).toMatchObject({
      code: 'RAFT_INVALID_CONFIGURATION',
      message: expect.stringContaining(`waited in vain for '${hungId}'`),
    })
  })
})
