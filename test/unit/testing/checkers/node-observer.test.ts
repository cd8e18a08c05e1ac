import { describe, expect, it } from 'vitest'
import type { CoreEvent, CoreState, Output } from '../../../../src/core/index.js'
import type { LogEntry } from '../../../../src/core/types.js'
import { ProcessGate } from '../../../../src/testing/world/process-gate.js'
import { runTurns } from '../../../../src/testing/world/timeline.js'
import type { VirtualDisk } from '../../../../src/testing/disk/virtual-disk.js'
import { NodeObserver } from '../../../../src/testing/checkers/node-observer.js'
import { coreState, entry, CheckedDisks } from '../checked-disks.js'

describe('NodeObserver', () => {
  const sent = async (message: Parameters<NodeObserver['onSend']>[1], to = 'b'): Promise<string | null> => {
    const fixture = new CheckedDisks('a', 'b', 'c')
    await fixture.write('a', entry(1, 1))
    new NodeObserver('a', fixture.invariants, fixture.disks.get('a') as VirtualDisk).onSend(to, message)
    return fixture.invariants.violation
  }
  const answer = { type: 'appendEntriesResponse', addedAt: 0, outcome: 'success', hintIndex: 0, hintTerm: 0 } as const

  it('NodeObserver flags a message sent before its term is durable (H1)', async () => {
    expect(await sent({ type: 'requestVoteResponse', term: 1, voteGranted: false })).toBeNull()
    expect(await sent({ type: 'requestVoteResponse', term: 2, voteGranted: false })).toMatch(/of term 2 while term 1/)
    expect(await sent({ type: 'preVote', term: 2, round: 1, lastLogIndex: 1, lastLogTerm: 1 })).toBeNull()
  })

  it('NodeObserver flags a granted vote that differs from the durable vote (H1, H111)', async () => {
    expect(await sent({ type: 'requestVoteResponse', term: 1, voteGranted: true }, 'a')).toBeNull()
    expect(await sent({ type: 'requestVoteResponse', term: 1, voteGranted: true }, 'b')).toMatch(/for b, but .* is a/)
    expect(
      await sent({ type: 'requestVote', term: 1, lastLogIndex: 1, lastLogTerm: 1, leadershipTransfer: false }),
    ).toBeNull()
  })

  it('NodeObserver flags an acknowledgement of an entry that is not durable (H26)', async () => {
    expect(await sent({ ...answer, term: 1, index: 1 })).toBeNull()
    expect(await sent({ ...answer, term: 1, index: 2 })).toMatch(/acknowledged entry 2, but only 1 is durable/)
  })

  it('NodeObserver flags an acknowledgement if the durable entry at that index is from an earlier term (H26)', async () => {
    const fixture = new CheckedDisks('a', 'b', 'c')
    const disk = fixture.disks.get('a') as VirtualDisk
    await fixture.write('a', entry(1, 1), entry(2, 1), entry(3, 1))
    const hardState = { currentTerm: 2, votedFor: null }
    void disk.attach(new ProcessGate(fixture.timeline)).write({ hardState })
    await runTurns(() => fixture.timeline.step(Number.POSITIVE_INFINITY))
    const observer = new NodeObserver('a', fixture.invariants, disk)
    observer.observe(coreState({ lastIndex: 3, terms: [1] }), null, null)
    observer.onSend('b', { ...answer, term: 2, index: 3 })
    const output = { append: { entries: [entry(2, 2)] }, messages: [] } as unknown as Output
    observer.observe(coreState({ lastIndex: 2, terms: [1, 2] }), {} as CoreEvent, output)
    observer.onSend('b', { ...answer, term: 2, index: 1 })
    expect(fixture.invariants.violation).toBeNull()
    observer.onSend('b', { ...answer, term: 2, index: 2 })
    expect(fixture.invariants.violation).toBe('a: it acknowledged entry 2 of term 2, where one of term 1 is durable')
  })

  it('NodeObserver flags a leader that overwrites an entry of its own log', async () => {
    const replaced = async (role: string, currentTerm = 2): Promise<string | null> => {
      const fixture = new CheckedDisks('a')
      await fixture.vote('a', { currentTerm: 2, votedFor: 'a' }, [entry(1, 1), entry(2, 2)])
      const observer = new NodeObserver('a', fixture.invariants, fixture.disks.get('a') as VirtualDisk)
      const state = { ...coreState({ lastIndex: 2, terms: [1, 2] }), role, votedFor: 'a' } as CoreState
      observer.observe(state, null, null)
      const output = { append: { entries: [entry(2, 2, 7)] }, messages: [] } as unknown as Output
      observer.observe({ ...state, currentTerm }, {} as CoreEvent, output)
      return fixture.invariants.violation
    }
    expect(await replaced('leader')).toBe('a: it leads term 2 and replaced its own entry 2')
    expect(await replaced('follower')).not.toMatch(/own entry/)
    expect(await replaced('leader', 3)).not.toMatch(/own entry/)
  })

  it('the simulator flags a node that treats an entry as persisted although the entry is missing on disk or has a different term there (H26)', async () => {
    const taken = async (persistedIndex: number, byCore: LogEntry): Promise<string | null> => {
      const fixture = new CheckedDisks('a')
      await fixture.write('a', entry(1, 1))
      const observer = new NodeObserver('a', fixture.invariants, fixture.disks.get('a') as VirtualDisk)
      const voted = { currentTerm: 1, votedFor: 'a' }
      observer.observe({ ...coreState({ lastIndex: 1, terms: [1] }), ...voted }, null, null)
      const output = { append: { entries: [byCore] }, messages: [] } as unknown as Output
      const state = {
        ...coreState({ lastIndex: byCore.index, terms: [1] }),
        ...voted,
        persistedIndex,
        installing: null,
      }
      observer.observe(state, {} as CoreEvent, output)
      return fixture.invariants.violation
    }
    expect(await taken(1, entry(2, 2))).toBeNull()
    expect(await taken(2, entry(2, 2))).toMatch(/takes for durable entry 2 of term 2, where one of term none is/)
    expect(await taken(1, entry(1, 2))).toMatch(/takes for durable entry 1 of term 2, where one of term 1 is/)
  })

  it("the invariant checker flags a leader whose matchIndex for a follower is not on that follower's disk, unless the follower is in a later term (H24)", async () => {
    const counted = async (peerTerm: number, matchIndex: number): Promise<string | null> => {
      const fixture = new CheckedDisks('a', 'b')
      await fixture.write('a', entry(1, 1), entry(2, 1))
      const peer = (fixture.disks.get('b') as VirtualDisk).attach(new ProcessGate(fixture.timeline))
      void peer.write({ hardState: { currentTerm: peerTerm, votedFor: null }, entries: [entry(1, 1)] })
      await runTurns(() => fixture.timeline.step(Number.POSITIVE_INFINITY))
      fixture.invariants.counts({ by: 'a', currentTerm: 1, peer: 'b', index: matchIndex, term: 1 })
      return fixture.invariants.violation
    }
    expect(await counted(1, 1)).toBeNull()
    expect(await counted(1, 2)).toBe('a counts b for entry 2 of term 1, where one of term none is durable')
    expect(await counted(2, 2)).toBeNull()
  })

  it("NodeObserver flags a commitIndex beyond the end of the node's log", async () => {
    const fixture = new CheckedDisks('a')
    await fixture.write('a', entry(1, 1))
    const observer = new NodeObserver('a', fixture.invariants, fixture.disks.get('a') as VirtualDisk)
    const started = { ...coreState({ lastIndex: 1, terms: [1] }), currentTerm: 1, votedFor: 'a' }
    observer.observe(started, null, null)
    observer.observe({ ...started, commitIndex: 2 }, {} as CoreEvent, null)
    expect(fixture.invariants.violation).toBe('a: it holds 2 committed, but its log ends at 1')
  })

  it("the simulator flags a RequestVote whose last log entry is not on the candidate's disk, unless a leader has since overwritten the log (H1)", async () => {
    const asked = async (lastTerm: number): Promise<string | null> => {
      const fixture = new CheckedDisks('a', 'b', 'c')
      const disk = fixture.disks.get('a') as VirtualDisk
      const hardState = { currentTerm: 2, votedFor: 'a' }
      void disk.attach(new ProcessGate(fixture.timeline)).write({ hardState, entries: [entry(1, lastTerm)] })
      await runTurns(() => fixture.timeline.step(Number.POSITIVE_INFINITY))
      const message = {
        type: 'requestVote',
        term: 2,
        lastLogIndex: 2,
        lastLogTerm: 1,
        leadershipTransfer: false,
      } as const
      new NodeObserver('a', fixture.invariants, disk).onSend('b', message)
      return fixture.invariants.violation
    }
    expect(await asked(1)).toMatch(/asked for votes with entry 2, but only 1 is durable/)
    expect(await asked(2)).toBeNull()
  })

  it('Invariants allows each node only one vote per term, even across crashes (H2)', () => {
    const { invariants } = new CheckedDisks('a')
    invariants.votes('a', 3, 'b')
    invariants.votes('a', 3, 'b')
    invariants.votes('a', 4, 'c')
    expect(invariants.violation).toBeNull()
    invariants.votes('a', 3, 'c')
    expect(invariants.violation).toMatch(/a voted for b and for c in term 3/)
  })

  it('NodeObserver flags any message sent after the event in which the disk failed', () => {
    const fixture = new CheckedDisks('a')
    const observer = new NodeObserver('a', fixture.invariants, fixture.disks.get('a') as VirtualDisk)
    fixture.invariants.eventNumber = 7
    observer.diskFailed(7)
    const message = { type: 'preVote', term: 1, round: 1, lastLogIndex: 0, lastLogTerm: 0 } as const
    observer.onSend('b', message)
    expect(fixture.invariants.violation).toBeNull()
    fixture.invariants.eventNumber = 8
    observer.onSend('b', message)
    expect(fixture.invariants.violation).toMatch(/after its disk had failed/)
  })
})
