// Limits on a node's internal queues: each has a defined behaviour at its limit, so memory can't grow without bound.
import { type LogEntry, RaftError } from 'helios-raft'
import { describe, expect, test } from 'vitest'
import { dropCachedResponses, MAX_FORWARD_ORIGINS } from '../../../src/core/forward-origins.js'
import type { AppendRange, Envelope } from '../../../src/core/messages.js'
import type { CoreState } from '../../../src/core/state.js'
import { EntryCache } from '../../../src/node/log/entry-cache.js'
import { AppendedCalls } from '../../../src/node/proposals/appended-calls.js'
import { LogBudget, MAX_UNAPPLIED_ENTRIES } from '../../../src/node/log/log-budget.js'
import { ProposalCall, type ProposalOwner } from '../../../src/node/proposals/proposal-call.js'
import { LogReader } from '../../../src/node/log/log-reader.js'
import { LogWriter, MAX_WAITING_RESPONSES } from '../../../src/node/log/log-writer.js'
import { StorageWatch } from '../../../src/node/log/storage-watch.js'
import { Outbound } from '../../../src/node/peers/outbound.js'
import { PendingCall, PendingCalls } from '../../../src/node/calls/pending-call.js'
import { MAX_PENDING_PROPOSALS } from '../../../src/node/proposals/proposal-admission.js'
import { proposeRequest, SoloCore } from '../../support/solo-core.js'
import { TestClock, settle, TestLogStore } from '../../support/test-cluster.js'
import { FakeRuntime, NO_TRANSPORT } from '../../support/fake-runtime.js'

const TIMEOUT = new RaftError('RAFT_TIMEOUT', 'the deadline passed')

class Call extends PendingCall<void> {
  override endError(): RaftError {
    return TIMEOUT
  }
}

describe('PendingCalls', () => {
  test('the maximum number of pending calls (MAX_PENDING_PROPOSALS) all time out when they share the same deadline (H108)', async () => {
    const clock = new TestClock()
    const calls = new PendingCalls(clock)
    let ended = 0
    for (let count = 0; count < MAX_PENDING_PROPOSALS; count++) {
      new Call(calls, { timeoutMs: 5, signal: undefined }).promise.catch(() => void (ended += 1))
    }
    await clock.run(20)
    await settle()
    expect(ended).toBe(MAX_PENDING_PROPOSALS)
    expect(clock.timerCount).toBe(0)
  })
})

describe('responses queued behind a stalled disk write', () => {
  const answer: Envelope = { to: 'b', message: { type: 'requestVoteResponse', term: 1, voteGranted: false } }
  const submitted = async (count: number): Promise<number> => {
    const store = new TestLogStore()
    await store.open()
    store.isHeld = true
    const runtime = new FakeRuntime({ logStore: store })
    const writer = new LogWriter(runtime, new StorageWatch(runtime))
    const nothing = { append: undefined, hardState: undefined }
    writer.write({ ...nothing, hardState: { currentTerm: 1, votedFor: null }, messagesAfterPersist: [] })
    for (let sent = 0; sent < count; sent++) writer.write({ ...nothing, messagesAfterPersist: [answer] })
    store.release()
    await settle()
    return runtime.sent.length
  }

  test.each([-1, 0, 1])(
    'LogWriter queues at most MAX_WAITING_RESPONSES responses behind a stalled disk write and drops the excess (tested at the limit plus %d) (H87)',
    async (beside) => {
      const count = MAX_WAITING_RESPONSES + beside
      expect(await submitted(count)).toBe(Math.min(count, MAX_WAITING_RESPONSES))
    },
  )
})

describe('probes to a peer during a stalled log read', () => {
  test('identical empty AppendEntries probes that pile up for a peer during a stalled log read are merged into a single message (H87)', async () => {
    const { outbound, store, sent } = await outboundOf20()
    let read: (() => void) | undefined
    store.read = () => new Promise((resolve) => (read = () => resolve([store.entries[0] as LogEntry])))
    outbound.send([{ to: 'b', message: rangeOf(1, 1) }])
    for (let asked = 0; asked < 1_000; asked++) outbound.send([{ to: 'b', message: rangeOf(2, 1) }])
    await settle()
    read?.()
    await settle()
    expect(sent.map(({ entries }) => (entries as LogEntry[]).length)).toEqual([1, 0])
  })
})

describe('unapplied entries on a leader', () => {
  const empty = (first: number, last: number): LogEntry[] =>
    Array.from({ length: last - first + 1 }, (_, at) => {
      return { index: first + at, term: 1, type: 'command', timestamp: 0, data: new Uint8Array(0) }
    })

  // Parity: E UncommittedEntryLimit
  test("a leader's backpressure accounting admits no more proposals once MAX_UNAPPLIED_ENTRIES entries await apply, even if all are empty (H33)", () => {
    const budget = new LogBudget({ limits: { uncommittedBytes: 100 } })
    const first = 1_000
    budget.append(empty(first, first + MAX_UNAPPLIED_ENTRIES - 2))
    const next = first + MAX_UNAPPLIED_ENTRIES - 1
    expect(budget.proposableBytes(true)).toBe(Number.POSITIVE_INFINITY)
    budget.append(empty(next, next))
    expect([budget.proposableBytes(true), budget.isHalfFree(true)]).toEqual([-1, false])
    expect([budget.proposableBytes(false), budget.isHalfFree(false)]).toEqual([Number.POSITIVE_INFINITY, true])
    budget.append(empty(next + 1, next + 1))
    expect(budget.proposableBytes(true)).toBe(-1)
    budget.applied(first + 1)
    expect([budget.proposableBytes(true), budget.isHalfFree(true)]).toEqual([Number.POSITIVE_INFINITY, false])
    budget.applied(first + MAX_UNAPPLIED_ENTRIES / 2 + 1)
    expect(budget.isHalfFree(true)).toBe(true)
  })

  test('a node stops tracking an appended proposal once its log entries are applied, even if leadership changed in between', async () => {
    const calls = new PendingCalls(new TestClock())
    const owner: ProposalOwner = {
      runtime: new FakeRuntime(),
      calls,
      overload: { timedOut: () => undefined },
      placed: () => undefined,
      meter: null,
      traces: null,
      released: () => undefined,
    }
    const callOf = (count: number): ProposalCall => {
      const commands = Array.from({ length: count }, () => new Uint8Array(1))
      return new ProposalCall(
        owner,
        { timeoutMs: 1_000, signal: undefined },
        { entryType: 'command', commands, isMany: true },
        count,
      )
    }
    const appended = new AppendedCalls()
    const early = callOf(3)
    const late = callOf(1)
    early.appendedAt(5, 1)
    appended.addOwn(early)
    appended.onApplied(5, 1, 'a')
    late.appendedAt(9, 2)
    appended.addOwn(late)
    for (let index = 6; index <= 9; index++) appended.onApplied(index, index === 9 ? 2 : 1, index)
    expect(await early.promise).toHaveLength(3)
    expect(await late.promise).toHaveLength(1)
    expect(appended.size).toBe(0)
  })
})

describe('origins of forwarded proposals', () => {
  test('a leader accepts forwarded proposals from up to MAX_FORWARD_ORIGINS nodes, and ignores those from any further node', () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    for (let at = 1; at <= MAX_FORWARD_ORIGINS + 1; at++) {
      leader.receive(`origin-${at}`, proposeRequest({ term: 1, number: 1 }))
    }
    const answered = leader.take('proposeResponse').map(({ to }) => to)
    expect(answered).toHaveLength(MAX_FORWARD_ORIGINS)
    expect(answered).not.toContain(`origin-${MAX_FORWARD_ORIGINS + 1}`)
    expect(leader.log.filter((entry) => entry.type === 'command')).toHaveLength(MAX_FORWARD_ORIGINS)
    leader.receive('origin-1', proposeRequest({ term: 1, number: 2 }))
    expect(leader.take('proposeResponse')).toHaveLength(1)
  })

  test("H115: when the leader's deduplication table for forwarded proposals is full, a new member evicts the node that left the cluster earliest", () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    const isAnswered = (from: string): boolean => {
      leader.receive(from, proposeRequest({ term: 1, number: 1 }))
      return leader.take('proposeResponse').length === 1
    }
    isAnswered('left-last')
    for (let at = 1; at < MAX_FORWARD_ORIGINS; at++) {
      isAnswered(`origin-${at}`)
      dropCachedResponses(leader, `origin-${at}`)
    }
    dropCachedResponses(leader, 'left-last')
    expect(isAnswered('b')).toBe(true)
    expect(leader.state.forwardOrigins.size).toBe(MAX_FORWARD_ORIGINS)
    expect(leader.state.forwardOrigins.has('left-last')).toBe(true)
    expect(['origin-1', 'left-last'].map(isAnswered)).toEqual([false, false])
  })
})

function rangeOf(first: number, last: number): AppendRange {
  const prevLogIndex = first - 1
  const place = { prevLogIndex, prevLogTerm: prevLogIndex === 0 ? 0 : 5, first, last }
  return { type: 'appendRange', term: 5, addedAt: 0, ...place, leaderCommit: 0 }
}

/** Builds the Outbound of a term-5 leader with entries 1..20 in the store and the last of them also cached. */
async function outboundOf20() {
  const store = new TestLogStore()
  await store.open()
  store.entries = Array.from({ length: 20 }, (_, at): LogEntry => {
    return { index: at + 1, term: 5, type: 'command', timestamp: 0, data: new Uint8Array(1) }
  })
  const leader = new SoloCore()
  leader.becomeLeader()
  const state: CoreState = { ...leader.state, currentTerm: 5 }
  const cache = new EntryCache()
  cache.append(store.entries.slice(19))
  const sent: Record<string, unknown>[] = []
  const runtime = new FakeRuntime({
    transport: { ...NO_TRANSPORT, send: (_, message) => void sent.push({ ...message }) },
  })
  runtime.state = state
  const outbound = new Outbound(runtime, {
    cache,
    reader: new LogReader(store),
    traced: null,
    table: { hasNewProtocol: () => true },
    addresses: { destination: (id) => ({ id }) },
  })
  return { outbound, store, sent }
}
