// Forwarded proposals: each is appended at most once, however the transport duplicates or reorders them (H37, H115).
import * as fc from 'fast-check'
import { FORWARD_WINDOW, type ProposeRequest } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { dropCachedResponses } from '../../../src/core/forward-origins.js'
import { text } from '../../support/core-node.js'
import { heartbeat, proposeRequest, SoloCore } from '../../support/solo-core.js'

function leaderOf(): SoloCore {
  const leader = new SoloCore()
  leader.becomeLeader()
  leader.sent = []
  return leader
}

const commandsOf = (leader: SoloCore) =>
  leader.log.filter((entry) => entry.type === 'command').map((entry) => text(entry.data))
const ask = (leader: SoloCore, fields: Partial<ProposeRequest> & { number: number }, from = 'b') => {
  leader.receive(from, proposeRequest({ term: 1, ...fields }))
  return leader.take('proposeResponse').map(({ message }) => message)
}

describe('a forwarded proposal', () => {
  it('the leader appends a forwarded proposal, and responds with its index and term before it is durable', () => {
    const leader = leaderOf()
    leader.persistence = 'later'
    expect(ask(leader, { number: 1 })).toMatchObject([
      { boot: 1, number: 1, refusal: null, firstIndex: 2, entryTerm: 1 },
    ])
  })

  it('H115: a proposal that a follower forwards twice is appended once, and both copies get the same response, even after the leader steps down', () => {
    const leader = leaderOf()
    const first = ask(leader, { number: 1 })
    ask(leader, { number: 2 })
    expect(ask(leader, { number: 1 })).toEqual(first)
    leader.tick(100)
    expect(leader.state.role).toBe('follower')
    expect(ask(leader, { number: 1 })).toEqual(first)
    expect(commandsOf(leader)).toEqual(['forward 1', 'forward 2'])
  })

  it("the leader permanently rejects a forwarded proposal as 'reordered' if it has already accepted a higher sequence number from the same follower", () => {
    const leader = leaderOf()
    ask(leader, { number: 2 })
    expect(ask(leader, { number: 1 })).toMatchObject([{ number: 1, refusal: 'reordered' }])
    expect(ask(leader, { number: 1 })).toMatchObject([{ number: 1, refusal: 'reordered' }])
    expect(commandsOf(leader)).toEqual(['forward 2'])
  })

  it('H115: a duplicate of a rejected forwarded proposal is rejected again, even if it could be accepted now', () => {
    const leader = leaderOf()
    leader.budgetBytes = 0
    expect(ask(leader, { number: 1 })).toMatchObject([{ refusal: 'overloaded' }])
    leader.budgetBytes = 1_000
    expect(ask(leader, { number: 1 })).toMatchObject([{ refusal: 'overloaded' }])
    expect(ask(leader, { number: 2 })).toMatchObject([{ refusal: null }])
  })

  it("H124: a forwarded command is accepted up to entryBytes, and rejected as 'tooLarge' beyond that", () => {
    const leader = new SoloCore({ entryBytes: 10 })
    leader.becomeLeader()
    leader.sent = []
    const commands = [new Uint8Array(10), new Uint8Array(10)]
    expect(ask(leader, { number: 1, commands })).toMatchObject([{ refusal: null }])
    expect(ask(leader, { number: 2, commands: [...commands, new Uint8Array(11)] })).toMatchObject([
      { refusal: 'tooLarge' },
    ])
    expect(commandsOf(leader)).toHaveLength(2)
  })

  it("H115: the leader drops a removed node's cached responses, and ignores duplicates of its forwarded proposals", () => {
    const leader = leaderOf()
    ask(leader, { number: 1 })
    dropCachedResponses(leader, 'b')
    expect(leader.state.forwardOrigins.get('b')?.answers.size).toBe(0)
    expect(ask(leader, { number: 1 })).toEqual([])
    expect(ask(leader, { number: 2 })).toMatchObject([{ refusal: null }])
    expect(commandsOf(leader)).toEqual(['forward 1', 'forward 2'])
  })

  it('H131: a former leader whose disk was rolled back ignores a forwarded proposal addressed to a term that it may have led before the rollback', () => {
    const leader = new SoloCore()
    const older = structuredClone(leader.durable)
    leader.becomeLeader()
    expect(ask(leader, { number: 1 })).toMatchObject([{ refusal: null }])
    leader.crash()
    leader.durable = older
    leader.start()
    expect(ask(leader, { number: 1 })).toEqual([])
  })

  it('H115: a former or re-elected leader ignores a resent forwarded proposal that it may have appended before a restart or in an earlier term', () => {
    const leader = leaderOf()
    ask(leader, { number: 1 })
    leader.crash()
    leader.start()
    leader.sent = []
    expect(ask(leader, { number: 1 })).toEqual([])
    const again = leaderOf()
    ask(again, { number: 1 })
    again.tick(100)
    again.becomeLeader()
    again.sent = []
    expect(again.state.currentTerm).toBe(2)
    expect(ask(again, { number: 1 })).toEqual([])
  })

  it('after a follower restarts, the leader ignores proposals forwarded before the restart, and accepts sequence numbers that start at 1 again', () => {
    const leader = leaderOf()
    ask(leader, { number: 7, boot: 2 })
    expect(ask(leader, { number: 8, boot: 1 })).toEqual([])
    expect(ask(leader, { number: 1, boot: 3 })).toMatchObject([{ boot: 3, refusal: null }])
    expect(commandsOf(leader)).toEqual(['forward 7', 'forward 1'])
  })

  it('the leader tracks the sequence numbers of forwarded proposals separately for each forwarding node', () => {
    const leader = leaderOf()
    ask(leader, { number: 5 }, 'b')
    expect(ask(leader, { number: 1 }, 'c')).toMatchObject([{ refusal: null }])
  })

  it('the leader resends its cached response to a duplicate of a recent forwarded proposal, and ignores duplicates older than the cache window', () => {
    for (const [back, answers] of [
      [FORWARD_WINDOW - 1, 1],
      [FORWARD_WINDOW, 0],
      [FORWARD_WINDOW + 1, 0],
    ] as const) {
      const leader = leaderOf()
      const number = 10
      const taken = ask(leader, { number })
      ask(leader, { number: number + back })
      expect(ask(leader, { number }), `${back} back`).toEqual(answers === 1 ? taken : [])
      expect(commandsOf(leader)).toHaveLength(2)
    }
  })

  it("the leader caches at most FORWARD_WINDOW responses to each follower's forwarded proposals, even if the sequence numbers skip ahead", {
    tags: 'slow',
  }, () => {
    const leader = leaderOf()
    for (let number = 1; number <= FORWARD_WINDOW + 50; number++) ask(leader, { number, commands: [new Uint8Array(1)] })
    const answers = () => leader.state.forwardOrigins.get('b')?.answers.size
    expect(answers()).toBe(FORWARD_WINDOW)
    ask(leader, { number: 2 ** 50 })
    expect(answers()).toBe(1)
    expect(ask(leader, { number: FORWARD_WINDOW })).toEqual([])
  })

  it('H37: forwarded proposals are appended at most once and in order, however they are duplicated or reordered', async () => {
    const property = fc.property(fc.array(fc.integer({ min: 1, max: 12 }), { maxLength: 60 }), (numbers) => {
      const leader = leaderOf()
      const answers = new Map<number, unknown>()
      for (const number of numbers) {
        const [answer] = ask(leader, { number })
        if (answers.has(number)) expect(answer).toEqual(answers.get(number))
        answers.set(number, answer)
      }
      const taken = commandsOf(leader).map((command) => Number(command.slice('forward '.length)))
      expect(taken).toEqual([...new Set(taken)].sort((x, y) => x - y))
    })
    await fc.assert(property, { numRuns: 100 })
  })
})

describe('a follower that forwards proposals', () => {
  function follower(): SoloCore {
    const node = new SoloCore({ currentTerm: 3 })
    node.receive('b', heartbeat({ term: 3 }))
    node.sent = []
    return node
  }

  it("a follower tags each forwarded proposal with the leader's term, its own restart counter and a sequence number", () => {
    const node = follower()
    node.propose('x', 'y')
    node.propose('z')
    const sent = node.take('proposeRequest')
    expect(sent.map(({ to }) => to)).toEqual(['b', 'b'])
    expect(sent.map(({ message }) => [message.term, message.boot, message.number])).toEqual([
      [3, 1, 1],
      [3, 1, 2],
    ])
    expect(sent[0]?.message.commands.map(text)).toEqual(['x', 'y'])
  })

  it("a follower reports the leader's response to a forwarded proposal, but ignores responses to proposals sent before the follower restarted", () => {
    const node = follower()
    const response = {
      type: 'proposeResponse',
      term: 3,
      boot: 1,
      number: 1,
      refusal: null,
      firstIndex: 4,
      entryTerm: 3,
    } as const
    node.receive('b', { ...response, boot: 0 })
    expect(node.results).toEqual([])
    node.receive('b', response)
    node.receive('b', { ...response, number: 2, refusal: 'overloaded', firstIndex: 0, entryTerm: 0 })
    expect(node.results).toEqual([
      { type: 'accepted', number: 1, firstIndex: 4, term: 3 },
      { type: 'refused', number: 2, refusal: 'overloaded' },
    ])
  })
})
