import { describe, expect, it } from 'vitest'
import type { Configuration } from '../../../../src/core/types.js'
import { RaftError } from '../../../../src/base/errors.js'
import { CommittedLog, type ChainedEntry } from '../../../../src/testing/checkers/committed-log.js'
import { entry, CheckedDisks, logOf } from '../checked-disks.js'

describe('CommittedLog', () => {
  it('CommittedLog rejects a different entry at a committed index', () => {
    const log = new CommittedLog()
    const at = { currentTerm: 2, nowMs: 0 }
    const [first, second] = logOf(entry(1, 1), entry(2, 1)) as [ChainedEntry, ChainedEntry]
    expect(log.committed(first, at)).toEqual({ isNew: true })
    expect(log.committed(second, at)).toEqual({ isNew: true })
    expect(log.committed(second, at)).toEqual({ isNew: false })
    const [, other] = logOf(entry(1, 1), entry(2, 2)) as [ChainedEntry, ChainedEntry]
    expect(log.committed(other, at)).toMatchObject({ problem: expect.stringMatching(/committed twice/) })
  })

  it('CommittedLog detects two logs that differ before a shared entry (log matching)', () => {
    const log = new CommittedLog()
    const [, one] = logOf(entry(1, 1, 7), entry(2, 2)) as [ChainedEntry, ChainedEntry]
    const [, other] = logOf(entry(1, 1, 8), entry(2, 2)) as [ChainedEntry, ChainedEntry]
    expect(log.appended(one)).toBeNull()
    expect(log.appended(one)).toBeNull()
    expect(log.appended(other)).toMatch(/entry 2 of term 2/)
  })

  it("the simulator's record of committed entries returns the last index committed before a given term, or up to a given time", () => {
    const log = new CommittedLog()
    logOf(entry(1, 1), entry(2, 3), entry(3, 3)).forEach((judged, at) => {
      log.committed(judged, { currentTerm: judged.entry.term, nowMs: at * 10 })
    })
    expect([1, 2, 3, 4].map((term) => log.lastIndexBefore(term))).toEqual([0, 1, 1, 3])
    expect([-1, 0, 9, 10, 25].map((atMs) => log.lastIndexAt(atMs))).toEqual([0, 1, 1, 2, 3])
  })
})

describe('Invariants', () => {
  it('Invariants flags a node that becomes leader twice in the same term (H118)', () => {
    const { invariants } = new CheckedDisks('a', 'b', 'c')
    invariants.leads('a', 1)
    invariants.leads('a', 1)
    expect(invariants.violation).toMatch(/a leads term 1 for the second time/)
  })

  it('Invariants allows only one leader per term, in whatever order terms are reported', () => {
    const { invariants } = new CheckedDisks('a', 'b', 'c')
    invariants.leads('b', 2)
    invariants.leads('a', 1)
    expect(invariants.violation).toBeNull()
    expect(invariants.latestLeader).toBe('b')
    invariants.leads('c', 2)
    expect(invariants.violation).toMatch(/b and c both lead term 2/)
  })

  it('Invariants requires a quorum to have persisted its vote for a leader, or a later term after casting that vote (H4)', async () => {
    const fixture = new CheckedDisks('a', 'b', 'c')
    const members = ['a', 'b', 'c'].map((id) => ({ id, address: id, suffrage: 'voter' as const }))
    const configuration: Configuration = { members, votersOutgoing: [] }
    await fixture.write('a')
    fixture.invariants.votes('b', 1, 'a')
    fixture.invariants.checkElection('a', 1, configuration)
    expect(fixture.invariants.violation).toMatch(/leads term 1 with the votes of a, no quorum/)

    // A single write covered both the vote in term 1 and a later vote in term 2.
    const other = new CheckedDisks('a', 'b', 'c')
    await other.write('a')
    await other.vote('b', { currentTerm: 2, votedFor: 'c' })
    other.invariants.checkElection('a', 1, configuration)
    expect(other.invariants.violation).toMatch(/no quorum/)
    const third = new CheckedDisks('a', 'b', 'c')
    await third.write('a')
    await third.vote('b', { currentTerm: 2, votedFor: 'c' })
    third.invariants.votes('b', 1, 'a')
    third.invariants.checkElection('a', 1, configuration)
    expect(third.invariants.violation).toBeNull()
  })

  it('Invariants requires an entry to be durable on a quorum when it is first seen as committed (H27)', async () => {
    const fixture = new CheckedDisks('a', 'b', 'c')
    await fixture.write('a', entry(1, 1))
    await fixture.write('b', entry(1, 1))
    fixture.commit(...logOf(entry(1, 1)))
    expect(fixture.invariants.violation).toBeNull()
    fixture.commit(...logOf(entry(1, 1), entry(2, 1)).slice(1))
    expect(fixture.invariants.violation).toMatch(/entry 2 of term 1 is committed, but durable on 0 of 3/)
  })

  it('Invariants requires an entry to be durable on a node before that node applies it', async () => {
    const fixture = new CheckedDisks('a', 'b', 'c')
    await fixture.write('a', entry(1, 1))
    await fixture.write('b', entry(1, 1))
    fixture.commit(...logOf(entry(1, 1)))
    fixture.invariants.applies('a', 0, { index: 1, term: 1, timestamp: 0 })
    expect(fixture.invariants.violation).toBeNull()
    fixture.invariants.applies('c', 0, { index: 1, term: 1, timestamp: 0 })
    expect(fixture.invariants.violation).toMatch(/c: applied entry 1 of term 1 before it was durable there/)
  })

  it('the invariant checker requires each committed command to be applied exactly once, in order, and with the same result on every node', async () => {
    const apply = async (steps: readonly [last: number, index: number, term: number][]): Promise<string | null> => {
      const fixture = new CheckedDisks('a')
      await fixture.write('a', entry(1, 1), entry(2, 1), entry(3, 1))
      fixture.commit(...logOf(entry(1, 1), entry(2, 1), entry(3, 1)))
      for (const [last, index, term] of steps) fixture.invariants.applies('a', last, { index, term, timestamp: 0 })
      return fixture.invariants.violation
    }
    expect(
      await apply([
        [0, 1, 1],
        [1, 2, 1],
        [2, 3, 1],
      ]),
    ).toBeNull()
    expect(
      await apply([
        [0, 1, 1],
        [1, 1, 1],
      ]),
    ).toMatch(/applied 1 after 1/)
    expect(await apply([[1, 3, 1]])).toMatch(/did not apply the command at 2/)
    expect(await apply([[0, 1, 2]])).toMatch(/entry 1 of term 2, which is not committed/)
    expect(await apply([[3, 4, 1]])).toMatch(/entry 4 of term 1, which is not committed/)
    const { invariants } = new CheckedDisks('a')
    invariants.applied('a', 1, { sum: 1 })
    invariants.applied('b', 1, { sum: 1 })
    expect(invariants.violation).toBeNull()
    invariants.applied('c', 1, { sum: 2 })
    expect(invariants.violation).toMatch(/at 1 gave another result on c than on a/)
  })

  it('the invariant checker reports only the first of several violations', () => {
    const { invariants } = new CheckedDisks('a')
    invariants.fail('liveness', 'one')
    invariants.fail('stop', 'two')
    expect(invariants.violation).toBe('one')
    expect(invariants.violatedCheck).toBe('liveness')
  })
})

describe('History', () => {
  const one = Uint8Array.of(1)
  const two = Uint8Array.of(2)
  const committed = async (): Promise<CheckedDisks> => {
    const fixture = new CheckedDisks('a')
    await fixture.write('a', entry(1, 1), entry(2, 1))
    fixture.commit(...logOf(entry(1, 1), entry(2, 1)))
    return fixture
  }
  const placed = (index: number, result = index, term = 1): { index: number; term: number; result: number } => {
    return { index, term, result }
  }

  it('the client history checker accepts proposals whose reported outcomes match the committed log', async () => {
    const fixture = await committed()
    fixture.history.proposed(fixture.call(one), [placed(1)], 1)
    fixture.history.failed(fixture.call(two), new RaftError('RAFT_TIMEOUT', 'late', { outcome: 'unknown' }), 2)
    fixture.history.failed(fixture.call(Uint8Array.of(3)), new RaftError('RAFT_NO_LEADER', 'none'), 3)
    fixture.history.checkOutcomes()
    expect(fixture.invariants.violation).toBeNull()
  })

  it('the client history checker flags a command that is in the committed log although its proposal was rejected (H36)', async () => {
    const fixture = await committed()
    fixture.history.proposed(fixture.call(one), [placed(1)], 1)
    fixture.history.failed(fixture.call(two), new RaftError('RAFT_NO_LEADER', 'none'), 2)
    fixture.history.checkOutcomes()
    expect(fixture.invariants.violation).toMatch(/1 times in the committed log, where its calls allow 0 to 0/)
  })

  it('History flags a command that appears twice in the log (H37)', async () => {
    const fixture = new CheckedDisks('a')
    await fixture.write('a', entry(1, 1, 5), entry(2, 1, 5))
    fixture.commit(...logOf(entry(1, 1, 5), entry(2, 1, 5)))
    fixture.history.failed(
      fixture.call(Uint8Array.of(5)),
      new RaftError('RAFT_TIMEOUT', 'late', { outcome: 'unknown' }),
      1,
    )
    fixture.history.checkOutcomes()
    expect(fixture.invariants.violation).toMatch(/2 times in the committed log, where its calls allow 0 to 1/)
  })

  it('the client history checker flags a committed command that no client proposed', async () => {
    const fixture = await committed()
    fixture.history.proposed(fixture.call(one), [placed(1)], 1)
    fixture.history.checkOutcomes()
    expect(fixture.invariants.violation).toMatch(/nobody proposed it/)
  })

  it('the client history checker flags a proposal that resolved with the log index of a different entry (H35)', async () => {
    const fixture = await committed()
    fixture.history.proposed(fixture.call(one), [placed(2)], 1)
    fixture.history.failed(fixture.call(two), new RaftError('RAFT_TIMEOUT', 'late', { outcome: 'unknown' }), 2)
    fixture.history.checkOutcomes()
    expect(fixture.invariants.violation).toMatch(/resolved at 2 of term 1, where the log holds something else/)
  })

  it('the client history checker flags a proposal whose result differs from the result that the state machines produced', async () => {
    const fixture = await committed()
    fixture.history.proposed(fixture.call(one), [placed(1, 99)], 1)
    expect(fixture.invariants.violation).toMatch(/its result at 1/)
  })

  it('the client history checker flags a proposal that is earlier in the log than an entry acknowledged before the proposal was made', async () => {
    const fixture = await committed()
    fixture.history.proposed(fixture.call(two), [placed(2)], 1)
    fixture.history.proposed(fixture.call(one), [placed(1)], 2)
    expect(fixture.invariants.violation).toMatch(/stands at 1, but 2 was known before it began/)
  })

  it('the client history checker flags a stale linearizable read, but allows a non-linearizable read to be stale', async () => {
    const fixture = await committed()
    fixture.history.proposed(fixture.call(two), [placed(2)], 1)
    fixture.history.read(fixture.call(), { index: 1, value: 0, isLinearizable: false }, 2)
    fixture.history.read(fixture.call(), { index: 2, value: 0, isLinearizable: true }, 2)
    expect(fixture.invariants.violation).toBeNull()
    fixture.history.read(fixture.call(), { index: 1, value: 0, isLinearizable: true }, 3)
    expect(fixture.invariants.violation).toMatch(/stale: it read 1, but 2 was known/)
  })

  it('the client history checker flags two proposals from one node that commit out of order, unless a proposal between the two failed', async () => {
    const inOrder = async (failsBetween: boolean): Promise<string | null> => {
      const fixture = await committed()
      const first = fixture.call(two)
      if (failsBetween) {
        fixture.history.failed(fixture.call(Uint8Array.of(9)), new RaftError('RAFT_NO_LEADER', 'none'), 1)
      }
      const second = fixture.call(one)
      fixture.history.proposed(first, [placed(2)], 1)
      fixture.history.proposed(second, [placed(1)], 1)
      fixture.history.checkOutcomes()
      return fixture.invariants.violation
    }
    expect(await inOrder(true)).toBeNull()
    expect(await inOrder(false)).toMatch(/stands at 1, before an earlier call of its node at 2/)
  })

  it('the client history checker flags a call that never settles, or that fails with RAFT_INVARIANT or an error other than a RaftError', async () => {
    const open = await committed()
    open.call()
    open.history.checkOutcomes()
    expect(open.invariants.violation).toMatch(/it never settled/)
    const foreign = await committed()
    foreign.history.failed(foreign.call(one), new TypeError('oops'), 1)
    expect(foreign.invariants.violation).toMatch(/no RaftError: TypeError: oops/)
    const damning = await committed()
    damning.history.failed(damning.call(one), new RaftError('RAFT_INVARIANT', 'broken', { outcome: 'unknown' }), 1)
    expect(damning.invariants.violation).toMatch(/RAFT_INVARIANT: broken/)
  })

  it("the client history checker marks a crashed process's pending calls as having an unknown outcome, even if a result arrives later", async () => {
    const fixture = await committed()
    const record = fixture.call(one)
    fixture.history.abandon('a', 1, 5)
    fixture.history.proposed(record, [placed(1)], 6)
    expect(record.outcome).toBe('unknown')
    expect(fixture.history.openOf('a', 1)).toEqual([])
  })
})
