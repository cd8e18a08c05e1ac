// Traces of proposals that have completed on this node while some members have not yet acknowledged them.
import { describe, expect, it } from 'vitest'
import type { CoreState } from '../../../../src/core/state.js'
import type { ProposalTrace } from '../../../../src/node/proposals/proposal-trace.js'
import { ProposalTraces } from '../../../../src/node/proposals/proposal-traces.js'
import { FakeRuntime } from '../../../support/fake-runtime.js'

/** Builds a leader with two peers: 'b' acknowledges everything immediately, 'c' only up to `slowIndex`. */
function createTracedLeader() {
  let looks = 0
  const now = { index: 0, slowIndex: 0 }
  const open: string[] = []
  const progress = new Map(
    ['b', 'c'].map((peer) => {
      const held = {
        get matchIndex() {
          looks += 1
          return peer === 'b' ? now.index : now.slowIndex
        },
      }
      return [peer, held]
    }),
  )
  const runtime = new FakeRuntime()
  runtime.state = {
    role: 'leader',
    currentTerm: 1,
    leaderId: 'a',
    progress,
    get persistedIndex() {
      return now.index
    },
    get commitIndex() {
      return now.index
    },
  } as unknown as CoreState
  const begin = (name: string, attributes: Readonly<Record<string, string | number>>) => {
    const text = `${name} ${attributes['raft.index']}`
    open.push(text)
    return { carrier: 'x', end: () => void open.splice(open.indexOf(text) >>> 0, 1) }
  }
  const traces = new ProposalTraces(runtime, { begin })
  const propose = (): void => {
    const trace = traces.begin(1, undefined) as ProposalTrace
    trace.appendedAt(now.index + 1, 1)
    traces.advance()
    now.index += 1
    runtime.appliedIndex = now.index
    trace.end()
    traces.advance()
  }
  return { now, open, traces, propose, looksAt: (act: () => void) => ((looks = 0), act(), looks) }
}

describe('ProposalTraces', () => {
  it('a raft.replicate trace span ends when the follower acknowledges the entry, even while newer spans are being opened', () => {
    const { now, open, propose } = createTracedLeader()
    propose()
    propose()
    expect(open).toEqual(['raft.replicate 1', 'raft.replicate 2'])
    now.slowIndex = 1
    propose()
    expect(open).toEqual(['raft.replicate 2', 'raft.replicate 3'])
  })

  it('tracing a proposal costs no more when 1,000 traces are waiting for a member that is down', {
    tags: 'slow',
  }, () => {
    const { propose, looksAt } = createTracedLeader()
    const first = looksAt(propose)
    for (let count = 0; count < 1_000; count++) propose()
    expect(looksAt(propose)).toBeLessThan(first + 10)
  })
})
