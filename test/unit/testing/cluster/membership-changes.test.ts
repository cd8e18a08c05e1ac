// The simulator's membership client: a call that resolves must be committed and match the request, and every call must
// settle in time.
import { describe, expect, it } from 'vitest'
import type { Configuration } from '../../../../src/core/index.js'
import { RaftError } from '../../../../src/base/errors.js'
import { Coverage } from '../../../../src/testing/checkers/coverage.js'
import type { ChangeFault } from '../../../../src/testing/cluster/fault-plan.js'
import { MembershipChanges } from '../../../../src/testing/cluster/membership-changes.js'
import type { SimulatedProcess } from '../../../../src/testing/cluster/simulated-process.js'
import { runTurns } from '../../../../src/testing/world/timeline.js'
import { commitAll, configuration } from '../configurations.js'
import { type Counter } from '../../../support/counter.js'
import { CheckedDisks } from '../checked-disks.js'

const ELECTION_TIMEOUT_MS = 100

interface Asked {
  readonly settle: (with_: Configuration | Error) => Promise<void>
  readonly signal: AbortSignal
}

/** A fake process whose membership calls settle when the test says so. */
class FakeMembershipNode {
  readonly checkers = new CheckedDisks('a')
  readonly coverage = new Coverage()
  readonly changes: MembershipChanges
  readonly asked: Asked[] = []
  readonly process = {
    id: 'a',
    isUp: true,
    isPaused: false,
    state: 'up',
    current: { pauseCount: 0, node: this.#node() } as { pauseCount: number; node: unknown } | null,
  }

  constructor(...committed: string[]) {
    const { timeline, invariants } = this.checkers
    commitAll(invariants, committed)
    const world = { timeline, invariants, coverage: this.coverage }
    const wasWiped = (id: string): boolean => id === 'wiped'
    this.changes = new MembershipChanges({ ...world, electionTimeoutMs: ELECTION_TIMEOUT_MS, slowestRate: 1, wasWiped })
  }

  ask(fault: ChangeFault): void {
    this.changes.request(this.process as unknown as SimulatedProcess<number, number, Counter>, fault)
  }

  async answer(with_: Configuration | Error): Promise<void> {
    await this.asked.at(-1)!.settle(with_)
  }

  /** Advances virtual time without any other event. */
  async pass(ms: number): Promise<void> {
    this.checkers.timeline.after(ms, () => undefined)
    await runTurns(() => this.checkers.timeline.step(Number.POSITIVE_INFINITY))
  }

  get verdict(): string | null {
    return this.checkers.invariants.violatedCheck
  }

  #node() {
    const call = (...given: unknown[]): Promise<Configuration> =>
      new Promise((resolve, reject) => {
        const { signal } = given.at(-1) as { signal: AbortSignal }
        const settle = (with_: Configuration | Error): Promise<void> => {
          if (with_ instanceof Error) reject(with_)
          else resolve(with_)
          return runTurns(() => false)
        }
        this.asked.push({ settle, signal })
      })
    return { addMember: call, promote: call, demote: call, removeMember: call, changeMembership: call }
  }
}

describe('a membership change that resolves', () => {
  it.each<[ChangeFault, string]>([
    [{ type: 'add', node: 'd' }, 'a b d'],
    [{ type: 'add', node: 'd', suffrage: 'learner' }, 'a b d?'],
    [{ type: 'promote', node: 'b' }, 'a b'],
    [{ type: 'demote', node: 'b' }, 'a b?'],
    [{ type: 'remove', node: 'b' }, 'a'],
    [{ type: 'members', voters: ['a', 'd'], learners: ['b'] }, 'a b? d'],
  ])(
    'the simulator accepts a membership change whose resulting configuration is committed and matches the request %j',
    async (fault, result) => {
      const fixture = new FakeMembershipNode('a b', result)
      expect(fixture.changes.wereRequested).toBe(false)
      fixture.ask(fault)
      await fixture.answer(configuration(result))
      fixture.changes.checkSettled()
      expect(fixture.verdict).toBeNull()
      expect(fixture.changes.wereRequested).toBe(true)
      expect(fixture.coverage.toRecord()).toEqual({ [`change.${fault.type}.resolved`]: 1 })
    },
  )

  it.each<[string, ChangeFault, string, RegExp]>([
    ['is not committed', { type: 'add', node: 'd' }, 'a b c d', /is not committed/],
    ['is joint', { type: 'add', node: 'd' }, 'a b d / a b', /is joint/],
    ['lacks the added node', { type: 'add', node: 'd' }, 'a b', /is not what was asked for/],
    ['still has the removed node', { type: 'remove', node: 'b' }, 'a b', /is not what was asked for/],
    ['still has the promoted node as a learner', { type: 'promote', node: 'b' }, 'a b?', /is not what was asked for/],
    ['still has the demoted node as a voter', { type: 'demote', node: 'b' }, 'a b', /is not what was asked for/],
    ['has an extra member', { type: 'members', voters: ['a'] }, 'a b', /is not what was asked for/],
  ])(
    'the simulator flags a membership change that resolves with a configuration that %s',
    async (_, fault, result, problem) => {
      const fixture = new FakeMembershipNode('a b', 'a b d / a b', 'a b?')
      fixture.ask(fault)
      await fixture.answer(configuration(result))
      expect(fixture.verdict).toBe('change-result')
      expect(fixture.checkers.invariants.violation).toMatch(problem)
    },
  )
})

describe('a membership change that rejects', () => {
  it("the simulator's membership client does not treat a RAFT_INVALID_CONFIGURATION rejection as a violation", async () => {
    const fixture = new FakeMembershipNode('a b')
    fixture.ask({ type: 'remove', node: 'b' })
    await fixture.answer(new RaftError('RAFT_INVALID_CONFIGURATION', 'no'))
    expect(fixture.verdict).toBeNull()
    expect(fixture.coverage.toRecord()).toEqual({ 'change.remove.RAFT_INVALID_CONFIGURATION': 1 })
  })

  it.each([new RaftError('RAFT_INVARIANT', 'broken'), new TypeError('undefined is not a function')])(
    'MembershipChanges flags a rejection that indicates an internal error: %s',
    async (error) => {
      const fixture = new FakeMembershipNode('a b')
      fixture.ask({ type: 'remove', node: 'b' })
      await fixture.answer(error)
      expect(fixture.verdict).toBe('call-error')
    },
  )
})

describe('a slow membership change', () => {
  it('a membership change must settle within its timeoutMs, or 20 election timeouts by default', async () => {
    for (const { deadline, passes } of [
      { deadline: {}, passes: 2_000 },
      { deadline: { timeoutMs: 300 }, passes: 300 },
    ]) {
      const inTime = new FakeMembershipNode('a b')
      const late = new FakeMembershipNode('a b')
      for (const fixture of [inTime, late]) fixture.ask({ type: 'demote', node: 'b', ...deadline })
      await inTime.pass(passes)
      await late.pass(passes + 51)
      for (const fixture of [inTime, late]) await fixture.answer(new RaftError('RAFT_TIMEOUT', 'late'))
      expect([inTime.verdict, late.verdict]).toEqual([null, 'call-deadline'])
    }
  })

  it('the simulator lets a membership change exceed its timeout if the requesting process failed, was paused or restarted', async () => {
    const faults: ((fixture: FakeMembershipNode) => void)[] = [
      ({ process }) => (process.state = 'failed'),
      ({ process }) => (process.current = null),
      ({ process }) => (process.current!.pauseCount += 1),
    ]
    for (const injectFault of faults) {
      const fixture = new FakeMembershipNode('a b')
      fixture.ask({ type: 'demote', node: 'b' })
      injectFault(fixture)
      await fixture.pass(5_000)
      fixture.changes.checkSettled()
      await fixture.answer(new RaftError('RAFT_TIMEOUT', 'late'))
      expect(fixture.verdict).toBeNull()
    }
  })

  it('the simulator aborts a pending membership change at the end of a run, and reports a violation if its promise stays pending', async () => {
    const fixture = new FakeMembershipNode('a b')
    fixture.ask({ type: 'demote', node: 'b' })
    const { signal } = fixture.asked[0]!
    expect(signal.aborted).toBe(false)
    fixture.changes.end()
    expect(signal.aborted).toBe(true)
    fixture.changes.checkSettled()
    expect(fixture.verdict).toBe('call-settles')
  })
})

it('MembershipChanges sends no request to a process that is down or paused', () => {
  const fixture = new FakeMembershipNode('a b')
  const { process } = fixture
  Object.assign(process, { isPaused: true })
  fixture.ask({ type: 'demote', node: 'b' })
  Object.assign(process, { isPaused: false, isUp: false })
  fixture.ask({ type: 'demote', node: 'b' })
  expect([fixture.asked.length, fixture.changes.wereRequested]).toEqual([0, false])
})
