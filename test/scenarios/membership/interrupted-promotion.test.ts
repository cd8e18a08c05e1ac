// A deposed leader with an uncommitted promotion needs the vote of a node that still regards itself as a learner. That
// node never campaigns, so its log must not be the only one that could win.
import { describe, expect, it } from 'vitest'
import { CoreCluster, ofType, to } from '../../support/core-cluster.js'

const ELECTION = ofType('preVote', 'preVoteResponse', 'requestVote', 'requestVoteResponse')

/** Elects a node, but delivers none of its entries to a voter. */
function electWithoutCommit(cluster: CoreCluster, id: string, learners: readonly string[]) {
  cluster.pass(1_000)
  cluster.campaign(id)
  cluster.settle(ELECTION)
  cluster.settle(to(id, ...learners))
  expect(cluster.leader?.id).toBe(id)
}

describe('a promotion that a change of leader interrupts', () => {
  it.each([
    { kind: 'a single-server change', learners: ['d'] },
    { kind: 'joint consensus', learners: ['d', 'e'] },
  ])(
    'with $kind, two of three voters elect a leader after the next one crashes before its first commit',
    ({ learners }) => {
      const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], learners })
      cluster.elect('a').change('promote', learners)
      cluster.confirmChange()
      expect(cluster.node('a').voters).toContain('d')
      cluster.drop()
      cluster.crash('a')
      electWithoutCommit(cluster, 'b', learners)
      cluster.drop()
      cluster.crash('b')
      cluster.restart('a')
      cluster.run(3_000)
      expect(cluster.leader?.voters).toBe(`abc${learners.join('')}/`)
      cluster.checks.checkNothingLost()
    },
  )

  it('a learner that waits for the first commit of a term does not count as stuck, unlike a voter without entries', () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], learners: ['d'] })
    electWithoutCommit(cluster, 'a', ['d'])
    for (let round = 0; round < 10; round++) {
      cluster.settle(ofType('heartbeat', 'heartbeatResponse'))
      cluster.advance(20)
    }
    const stuck = [...cluster.node('a').state.progress].filter(([, { stuckSince }]) => stuckSince !== null)
    expect(stuck.map(([id]) => id)).toEqual(['b', 'c'])
  })

  it("a learner gets a new leader's entries with the first commit of the term, without waiting for a heartbeat", () => {
    const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], learners: ['d'] })
    electWithoutCommit(cluster, 'a', ['d'])
    expect(cluster.node('d').state.log.lastIndex).toBe(0)
    cluster.settle()
    expect(cluster.node('d').state.commitIndex).toBe(1)
  })
})
