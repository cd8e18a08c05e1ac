// Tests that the leader accepts requests from a node whose store was replaced, although the new store's boot number
// (restart counter) may be lower than the old store's (H66, H115).
import { expect, it } from 'vitest'
import { MAX_EARLIER_INCARNATIONS } from '../../../src/core/incarnations.js'
import { heartbeatResponse, proposeRequest, SoloCore } from '../../support/solo-core.js'

function newLeader(): SoloCore {
  const leader = new SoloCore()
  leader.becomeLeader()
  leader.acknowledge('b', 1)
  connect(leader, 'old')
  return leader
}

function connect(leader: SoloCore, storeId: string): void {
  leader.step({ type: 'peerStatus', now: leader.clock, peer: 'c', status: 'up', storeId })
}

/** Returns whether the leader appends the proposal that `c` forwards. */
function appends(leader: SoloCore, boot: number, number = 1): boolean {
  const before = leader.state.log.lastIndex
  leader.receive('c', proposeRequest({ term: 1, boot, number }))
  return leader.state.log.lastIndex > before
}

it('the leader accepts a proposal whose boot number (restart counter) has decreased only if the sender has a new store', () => {
  const leader = newLeader()
  expect([appends(leader, 100), appends(leader, 50)]).toEqual([true, false])
  connect(leader, 'new')
  expect([appends(leader, 50), appends(leader, 49), appends(leader, 51)]).toEqual([true, false, true])
})

it("the leader ignores delayed duplicate proposals from a node's old store, and still accepts proposals from its new store", () => {
  const leader = newLeader()
  for (const boot of [100, 105]) appends(leader, boot)
  connect(leader, 'new')
  appends(leader, 50)
  expect([100, 105, 50].map((boot) => appends(leader, boot))).toEqual([false, false, false])
  expect(appends(leader, 50, 2)).toBe(true)
})

it.each([-1, 0, 1])(
  'the leader remembers at most MAX_EARLIER_INCARNATIONS earlier runs of a node, and still ignores proposals from a run that it has evicted (limit + %i runs)',
  (excess) => {
    const leader = newLeader()
    for (let boot = 1; boot <= MAX_EARLIER_INCARNATIONS + excess + 1; boot++) appends(leader, boot)
    expect(leader.state.forwardOrigins.get('c')?.earlier).toHaveLength(MAX_EARLIER_INCARNATIONS + Math.min(0, excess))
    expect(appends(leader, 1)).toBe(false)
  },
)

it('the leader answers a membership request whose boot number (restart counter) has decreased only if the sender has a new store', () => {
  const leader = newLeader()
  const isAnswered = (boot: number): boolean => {
    const change = { type: 'remove', members: [{ id: 'x', address: '', suffrage: 'learner' }] } as const
    leader.receive('c', { type: 'membershipRequest', term: 1, boot, number: 1, change, force: false })
    return leader.take('membershipResponse').length > 0
  }
  expect([isAnswered(100), isAnswered(50)]).toEqual([true, false])
  connect(leader, 'new')
  expect([isAnswered(50), isAnswered(100), isAnswered(50)]).toEqual([true, false, true])
})

it("the leader records the boot number (restart counter) in a heartbeat response from a node's new store, even if the old store's number was higher", () => {
  const leader = newLeader()
  leader.receive('c', heartbeatResponse({ term: 1, boot: 100 }))
  connect(leader, 'new')
  leader.receive('c', heartbeatResponse({ term: 1, boot: 50 }))
  expect(leader.state.progress.get('c')?.peerBoot).toBe(50)
})
