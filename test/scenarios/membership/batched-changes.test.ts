// A leader makes one membership change at a time, but a lagging follower may receive several in one message.
import { expect, it } from 'vitest'
import { CoreCluster } from '../../support/core-cluster.js'

// Parity: M several changes appended at once
it('a follower that catches up on two membership changes records both, and uses the later one', () => {
  const cluster = new CoreCluster({ voters: ['a', 'b', 'c'], learners: ['d', 'e'] })
  const leader = cluster.elect('a')
  const follower = cluster.node('c')
  cluster.cut('a', 'c')
  for (const learner of ['d', 'e']) {
    leader.change('promote', [learner])
    cluster.settle()
  }
  expect(leader.voters).toBe('abcde/')
  expect(follower.voters).toBe('abc/')

  cluster.heal()
  cluster.run(100)

  expect(follower.voters).toBe('abcde/')
  expect(follower.state.log.configurations).toEqual(leader.state.log.configurations)
  expect(follower.state.commitIndex).toBe(leader.state.log.lastIndex)
})
