// How a membership change is forwarded to the leader and its outcome returned, over a network that loses, duplicates
// and reorders messages.
import type { MembershipChange, MembershipRequest, MembershipResponse } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { heartbeat, proposeRequest, SoloCore } from '../../support/solo-core.js'

const LEARNER = { id: 'd', address: 'd:1', suffrage: 'learner' } as const
const ADD: MembershipChange = { type: 'add', members: [LEARNER] }

function request(fields: Partial<MembershipRequest> = {}): MembershipRequest {
  return { type: 'membershipRequest', term: 1, boot: 1, number: 1, change: ADD, force: false, ...fields }
}

function response(fields: Partial<MembershipResponse>): MembershipResponse {
  const nothing = { problem: '', member: '', index: 0, lastIndex: 0, configuration: null }
  return { type: 'membershipResponse', term: 1, boot: 1, number: 1, outcome: 'done', ...nothing, ...fields }
}

function follower(): SoloCore {
  const node = new SoloCore({ currentTerm: 1 })
  node.receive('b', heartbeat({ term: 1 }))
  node.sent = []
  return node
}

/** Creates the leader of term 1 with its no-op committed. */
function leader(): SoloCore {
  const node = new SoloCore()
  node.becomeLeader()
  node.acknowledge('b', 1)
  node.sent = []
  return node
}

describe('a follower that is asked for a membership change', () => {
  it('a membership change fails as retryable if it is requested on a node that knows of no leader', () => {
    const node = new SoloCore()
    const id = node.change('add', ['d'])
    expect(node.changes).toEqual([{ type: 'retry', id }])
    expect(node.take('membershipRequest')).toEqual([])
  })

  it("a follower forwards one membership change at a time, and rejects a second as 'pending'", () => {
    const node = follower()
    node.change('add', ['d'])
    const id = node.change('add', ['e'])
    expect(node.changes).toEqual([{ type: 'refused', id, reason: 'pending', problem: '' }])
    expect(node.take('membershipRequest')).toHaveLength(1)
  })

  it.each([
    { leaderSays: 'cancelled', outcome: { type: 'ended', reason: 'cancelled' } },
    { leaderSays: 'done', outcome: { type: 'done' } },
  ] as const)(
    "a follower that removes an awaited member asks to cancel its earlier change, and reports the leader's answer '$leaderSays'",
    ({ leaderSays, outcome }) => {
      const node = follower()
      const first = node.change('add', ['d'])
      node.receive('b', response({ outcome: 'progress', member: 'd' }))
      node.sent = []
      node.changes = []
      const second = node.change('remove', ['d'])
      expect(node.take('membershipRequest')).toEqual([{ to: 'b', message: request({ number: first, change: null }) }])
      node.receive('b', response({ outcome: leaderSays, configuration: { members: [LEARNER], votersOutgoing: [] } }))
      expect(node.changes).toMatchObject([
        { type: 'retry', id: second },
        { id: first, ...outcome },
      ])
    },
  )

  it('a follower resends an unanswered membership request once per election timeout', () => {
    const node = follower()
    node.change('add', ['d'])
    const [first] = node.take('membershipRequest')
    const repeated: unknown[] = []
    for (let passed = 20; passed <= 220; passed += 20) {
      node.tick(20)
      node.receive('b', heartbeat({ term: 1 }))
      repeated.push(...node.take('membershipRequest'))
    }
    expect(repeated).toEqual([first, first])
  })

  it('a follower forwards a cancellation once, and only for its pending membership change', () => {
    const node = follower()
    const id = node.change('add', ['d'])
    node.sent = []
    node.cancelChange(id + 1)
    expect(node.take('membershipRequest')).toEqual([])
    node.cancelChange(id)
    expect(node.take('membershipRequest')).toEqual([{ to: 'b', message: request({ number: id, change: null }) }])
    node.cancelChange(id)
    expect(node.take('membershipRequest')).toEqual([])
  })

  it("a follower reports the progress and outcome of a membership change from the leader's responses", () => {
    const configuration = { members: [LEARNER], votersOutgoing: [] }
    const outcomes: [Partial<MembershipResponse>, object][] = [
      [
        { outcome: 'done', index: 7, configuration },
        { type: 'done', index: 7, configuration },
      ],
      // No release sends 'done' without a configuration. Retry, because there is no configuration to report.
      [{ outcome: 'done' }, { type: 'retry' }],
      [{ outcome: 'notLeader' }, { type: 'retry' }],
      [{ outcome: 'steppedDown' }, { type: 'retry' }],
      [{ outcome: 'pending' }, { type: 'refused', reason: 'pending', problem: '' }],
      [{ outcome: 'transferring' }, { type: 'refused', reason: 'transferring', problem: '' }],
      [
        { outcome: 'invalid', problem: 'why' },
        { type: 'refused', reason: 'invalid', problem: 'why' },
      ],
      [
        { outcome: 'tooSlow', member: 'd' },
        { type: 'ended', reason: 'tooSlow', member: 'd' },
      ],
    ]
    for (const [told, expected] of outcomes) {
      const node = follower()
      const id = node.change('add', ['d'])
      node.receive('b', response({ outcome: 'progress', member: 'd', index: 3, lastIndex: 9 }))
      node.receive('b', response(told))
      // A duplicate response is ignored.
      node.receive('b', response(told))
      expect(node.changes).toEqual([
        { type: 'progress', id, member: 'd', matchIndex: 3, lastIndex: 9 },
        { id, ...expected },
      ])
    }
  })

  it('a follower ignores a response to a membership change if the response is for another request, or for a request sent before a restart', () => {
    const node = follower()
    node.change('add', ['d'])
    node.receive('b', response({ number: 2, outcome: 'notLeader' }))
    node.receive('b', response({ boot: 0, outcome: 'notLeader' }))
    expect(node.changes).toEqual([])
  })
})

describe('a node that receives a forwarded membership change', () => {
  it("a non-leader answers a membership request with 'notLeader', and gives a non-member the leader and configuration", () => {
    const node = follower()
    node.receive('c', request())
    expect(node.last('membershipResponse')).toEqual(response({ outcome: 'notLeader' }))
    node.receive('d', request())
    const { configuration } = node.options
    expect(node.last('membershipResponse')).toEqual(response({ outcome: 'notLeader', member: 'b', configuration }))
    const lost = new SoloCore({ currentTerm: 1 })
    lost.receive('d', request())
    expect(lost.last('membershipResponse')).toEqual(response({ outcome: 'notLeader', configuration }))
  })

  it("a leader responds 'notLeader' to a forwarded membership change request that carries an earlier term", () => {
    const node = leader()
    node.receive('c', request({ term: 0 }))
    expect(node.last('membershipResponse').outcome).toBe('notLeader')
    expect(node.state.change).toBeNull()
  })

  it('a leader repeats its response to a duplicate membership request, and ignores older requests', () => {
    const node = leader()
    const remove: MembershipChange = { type: 'remove', members: [LEARNER] }
    node.receive('c', request({ boot: 2, number: 5, change: remove }))
    const [answer] = node.take('membershipResponse')
    expect(answer).toMatchObject({ to: 'c', message: { number: 5, outcome: 'done' } })
    node.receive('c', request({ boot: 2, number: 5, change: remove }))
    expect(node.take('membershipResponse')).toEqual([answer])
    node.receive('c', request({ boot: 2, number: 4 }))
    node.receive('c', request({ boot: 1, number: 9 }))
    expect(node.take('membershipResponse')).toEqual([])
    expect(node.state.change).toBeNull()
    node.receive('c', request({ boot: 3, number: 1, change: remove }))
    expect(node.take('membershipResponse')).toHaveLength(1)
  })

  it('a leader never starts a membership change whose cancellation arrived first', () => {
    const node = leader()
    node.receive('c', request({ change: null }))
    node.receive('c', request())
    expect(node.take('membershipResponse')).toMatchObject([{ to: 'c', message: { outcome: 'cancelled' } }])
    expect(node.state.log.lastIndex).toBe(1)
  })

  it('a leader that steps down forgets which membership change requests other nodes have forwarded to it', () => {
    const node = leader()
    node.receive('c', request({ number: 5 }))
    expect(node.state.changeOrigins.size).toBe(1)
    node.receive('c', heartbeat({ term: 2 }))
    expect(node.state.changeOrigins.size).toBe(0)
  })

  it('the leader tracks membership change requests from at most 256 nodes, and makes room only by evicting a non-member whose request was answered', () => {
    const full = (answer: MembershipResponse | null) => {
      const node = leader()
      for (let at = 0; at < 255; at++) node.state.changeOrigins.set(`gone${at}`, { boot: 1, number: 1, answer: null })
      node.state.changeOrigins.set('last', { boot: 1, number: 1, answer })
      node.receive('new', request({ change: null }))
      return node.state.changeOrigins
    }
    expect(full(null).has('new')).toBe(false)
    const changed = full(response({}))
    expect(changed.has('new')).toBe(true)
    expect(changed.has('last')).toBe(false)
    expect(changed.size).toBe(256)
  })

  it('a leader that tracks membership change requests from the maximum number of nodes never evicts a current member to make room for a new node', () => {
    const node = leader()
    for (let at = 0; at < 255; at++) node.state.changeOrigins.set(`gone${at}`, { boot: 1, number: 1, answer: null })
    node.state.changeOrigins.set('b', { boot: 1, number: 1, answer: response({}) })
    node.receive('new', request({ change: null }))
    expect(node.state.changeOrigins.has('new')).toBe(false)
  })

  it("the leader abandons a membership change that a follower forwarded, and responds 'notLeader', if the follower stops resending the request", () => {
    const node = leader()
    node.receive('c', request({ change: { type: 'add', members: [{ ...LEARNER, suffrage: 'voter' }] } }))
    node.sent = []
    for (let passed = 0; passed < 600; passed += 20) {
      node.tick(20)
      for (const id of ['b', 'c']) node.acknowledge(id, node.state.log.lastIndex)
    }
    expect(node.last('membershipResponse')).toEqual(response({ outcome: 'notLeader' }))
    expect(node.state.change).toBeNull()
  })
})

describe('a removed member', () => {
  it("the leader drops a removed member's cached responses, and ignores a late duplicate of its forwarded proposal", () => {
    const node = leader()
    node.receive('c', proposeRequest({ term: 1, number: 1 }))
    node.receive('c', proposeRequest({ term: 1, number: 1 }))
    expect(node.take('proposeResponse')).toHaveLength(2)
    node.change('remove', ['c'], true)
    for (const id of ['b', 'c']) node.acknowledge(id, node.state.log.lastIndex)
    expect(node.state.progress.has('c')).toBe(false)
    node.sent = []
    node.receive('c', proposeRequest({ term: 1, number: 1 }))
    expect(node.take('proposeResponse')).toEqual([])
  })
})

describe('a membership change requested on the leader', () => {
  it("the leader reports a new voter's catch-up progress with each heartbeat", () => {
    const node = leader()
    const id = node.change('add', ['d'])
    for (const peer of ['b', 'c']) node.acknowledge(peer, 2)
    node.changes = []
    node.tick(30)
    expect(node.changes).toEqual([{ type: 'progress', id, member: 'd', matchIndex: 0, lastIndex: 2 }])
    node.acknowledge('d', 1, { addedAt: 2 })
    node.tick(30)
    expect(node.changes.at(-1)).toEqual({ type: 'progress', id, member: 'd', matchIndex: 1, lastIndex: 2 })
  })

  it('cancelling a membership change on the leader has no effect if the id does not match, or if another node requested the change', () => {
    const node = leader()
    const id = node.change('add', ['d'])
    node.cancelChange(id + 1)
    expect(node.state.change).not.toBeNull()
    node.cancelChange(id)
    expect(node.changes.at(-1)).toEqual({ type: 'ended', id, reason: 'cancelled', member: '' })
    const other = leader()
    other.receive('c', request({ number: 1, change: { type: 'add', members: [{ ...LEARNER, suffrage: 'voter' }] } }))
    other.cancelChange(1)
    expect(other.state.change).toMatchObject({ id: 1, origin: 'c' })
  })
})

describe('a leader that steps down', () => {
  it("a pending membership change ends with 'steppedDown' when the leader steps down", () => {
    const node = leader()
    const id = node.change('add', ['d'])
    node.receive('c', heartbeat({ term: 2 }))
    expect(node.changes.at(-1)).toEqual({ type: 'ended', id, reason: 'steppedDown', member: '' })
  })
})
