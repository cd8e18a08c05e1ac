// Changes of voters in an idle cluster in which a disk is full.
import { describe, expect, it } from 'vitest'
import { errorOf } from '../../../support/test-cluster.js'
import { ADD, SpaceCluster } from './space-cluster.js'

const IDS = ['a', 'b', 'c']

describe('a change of voters while a disk is full', () => {
  it.each(['a', 'b'])(
    "removeMember on '%s' names the full disk that the remaining voters would need",
    { tags: 'slow' },
    async (id) => {
      const cluster = await SpaceCluster.start(IDS)
      await cluster.setFree(0, 'c')
      expect(await errorOf(cluster.settled(cluster.run(id).node.removeMember('b')))).toMatchObject({
        code: 'RAFT_INVALID_CONFIGURATION',
        message: expect.stringContaining("the disk of 'c' is full"),
      })
      await cluster.propose('a', 'x', ADD)
    },
  )

  it('the voter whose disk is full can be removed', async () => {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.setFree(0, 'c')
    const { members } = await cluster.settled(cluster.run('a').node.removeMember('c'))
    expect(members.map(({ id }) => id)).toEqual(['a', 'b'])
  })

  it('a leader whose disk is full counts toward the majority of the future voters', async () => {
    const cluster = await SpaceCluster.start(['a', 'b'])
    await cluster.setFree(0, 'a')
    const { members } = await cluster.settled(cluster.run('a').node.removeMember('b'))
    expect(members.map(({ id }) => id)).toEqual(['a'])
  })

  it('a forced removal is appended although a remaining voter has a full disk', { tags: 'slow' }, async () => {
    const cluster = await SpaceCluster.start(IDS)
    await cluster.setFree(0, 'c')
    const { node } = cluster.run('a')
    const removed = node.removeMember('b', { force: true })
    await cluster.until(() => node.status().configuration.members.length === 2)
    await cluster.setFree(cluster.volume('a').freeBytes, 'c')
    await cluster.settled(removed)
  })
})
