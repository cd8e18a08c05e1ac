// Counting the voters that have an entry durably, for clients that ask how widely their write is replicated.
import { describe, expect, it } from 'vitest'
import { heartbeat, SoloCore } from '../../support/solo-core.js'

const ask = (node: SoloCore, index: number) => node.step({ type: 'replicas', now: node.clock, id: 7, index }).replicas

describe('the replica count of an entry', () => {
  it('when counting the replicas of a log entry, the leader includes only voters that have persisted the entry, itself included', () => {
    const node = new SoloCore({ voters: ['a', 'b', 'c'], learners: ['l'] })
    node.becomeLeader()
    node.persistence = 'later'
    node.propose('x')
    expect(ask(node, 2)).toEqual([{ id: 7, count: 0 }])
    node.acknowledge('b', 2)
    node.acknowledge('l', 2)
    expect(ask(node, 2)).toEqual([{ id: 7, count: 1 }])
    node.persist()
    expect(ask(node, 2)).toEqual([{ id: 7, count: 2 }])
    expect(ask(node, 3)).toEqual([{ id: 7, count: 0 }])
  })

  it('a follower forwards a replica count request to the leader, and does nothing if it knows no leader', () => {
    const node = new SoloCore({ currentTerm: 1 })
    expect(ask(node, 2)).toEqual([])
    expect(node.sent).toEqual([])
    node.receive('b', heartbeat({ term: 1 }))
    node.sent = []
    expect(ask(node, 2)).toEqual([])
    expect(node.sent).toEqual([
      { to: 'b', message: { type: 'replicasRequest', term: 1, boot: 1, number: 7, index: 2 } },
    ])
    const answer = { type: 'replicasResponse', term: 1, boot: 1, number: 7, count: 2 } as const
    expect(node.receive('b', answer).replicas).toEqual([{ id: 7, count: 2 }])
    expect(node.receive('b', { ...answer, boot: 0 }).replicas).toEqual([])
  })

  it('a request for the number of replicas of a log entry is answered only by the leader, and only if the request is from the current term', () => {
    const question = { type: 'replicasRequest', term: 1, boot: 3, number: 7, index: 1 } as const
    const node = new SoloCore()
    node.becomeLeader()
    node.sent = []
    node.receive('c', question)
    const message = { type: 'replicasResponse', term: 1, boot: 3, number: 7, count: 1 }
    expect(node.sent).toEqual([{ to: 'c', message }])
    node.receive('c', { ...question, term: 0 })
    expect(node.sent).toHaveLength(1)
    const follower = new SoloCore({ currentTerm: 1 })
    follower.receive('c', question)
    expect(follower.sent).toEqual([])
  })
})
