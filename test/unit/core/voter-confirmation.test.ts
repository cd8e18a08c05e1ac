// The heartbeat round that an unforced change of voters waits for, and other decisions that must not rely on a dead
// voter's grace period.
import { describe, expect, it } from 'vitest'
import { commitsWithout } from '../../../src/core/large-messages.js'
import { successorOf } from '../../../src/core/storage-stall.js'
import { CoreCluster, ofType, to } from '../../support/core-cluster.js'
import { appendResponse, heartbeatResponse, SoloCore } from '../../support/solo-core.js'

function ledByA(voters = 'abc', learners = '') {
  const cluster = new CoreCluster({ voters: [...voters], learners: [...learners] })
  return { cluster, leader: cluster.elect('a') }
}

describe('confirming a change of voters', () => {
  it('a change of voters is appended after one round trip to the future voters, with no tick', () => {
    const { cluster, leader } = ledByA('abc', 'de')
    leader.change('set', ['a', 'b', 'd', 'e?'])
    expect(cluster.network.map(({ to, message }) => `${message.type} ${to}`)).toEqual(['heartbeat b', 'heartbeat d'])
    cluster.deliver(to('d'))
    expect(leader.voters).toBe('abc/')
    cluster.deliver(to('a'))
    expect(leader.voters).toBe('abd/abc')
  })

  it('a response to an earlier heartbeat does not confirm a change of voters, although it arrives after the request', () => {
    const { cluster, leader } = ledByA()
    cluster.advance(30)
    expect(cluster.deliver(ofType('heartbeat'))).toBe(2)
    cluster.crash('c')
    const id = leader.change('remove', ['b'])
    cluster.run(199)
    expect(leader.changes).toEqual([])
    cluster.run(31)
    expect(leader.changes).toEqual([{ type: 'ended', id, reason: 'noQuorum', member: '' }])
    expect(leader.voters).toBe('abc/')
  })

  it('a leader that removes itself does not count toward the majority of the future voters', () => {
    const { cluster, leader } = ledByA()
    cluster.crash('c')
    leader.change('remove', ['a'])
    cluster.run(300)
    expect(leader.changes).toMatchObject([{ reason: 'noQuorum' }])
  })

  it.each(['a', 'c'])(
    'the voter %s does not confirm a change of voters while its disk hangs, although it answers heartbeats',
    (id) => {
      const { cluster, leader } = ledByA()
      cluster.node(id).persistence = 'later'
      leader.propose('x')
      cluster.settle()
      leader.change('remove', ['b'])
      cluster.run(300)
      expect(leader.changes).toMatchObject([{ reason: 'noQuorum' }])
    },
  )

  it('the next scheduled heartbeat confirms a change of voters whose round was lost', () => {
    const { cluster, leader } = ledByA()
    leader.change('remove', ['b'])
    expect(cluster.drop()).toBe(1)
    cluster.run(30)
    expect(leader.changes).toMatchObject([{ type: 'done' }])
  })

  it('a stall of the leader does not count toward the wait for the future voters', () => {
    const { cluster, leader } = ledByA()
    leader.change('remove', ['b'])
    cluster.pass(1_000)
    leader.step({ type: 'tick', now: leader.clock })
    cluster.settle()
    expect(leader.changes).toMatchObject([{ type: 'done' }])
  })

  it('a stall of the leader does not count as silence of a learner that is catching up', () => {
    const { cluster, leader } = ledByA('a', 'b')
    leader.propose('x')
    leader.change('promote', ['b'])
    cluster.pass(2_000)
    leader.step({ type: 'tick', now: leader.clock })
    cluster.settle()
    expect(leader.changes.at(-1)).toMatchObject({ type: 'done' })
  })

  it('a change of voters that is cancelled before its confirmation is never appended', () => {
    const { cluster, leader } = ledByA()
    leader.cancelChange(leader.change('remove', ['b']))
    cluster.run(300)
    expect(leader.voters).toBe('abc/')
  })

  it('the round of a change of voters does not confirm a read that began after it (H121)', () => {
    const { cluster, leader } = ledByA()
    leader.change('remove', ['b'])
    cluster.deliver()
    cluster.read('a')
    expect(cluster.deliver(to('a'))).toBe(1)
    expect(leader.reads).toEqual([])
  })

  it.each([
    { change: 'a forced removal', voters: 'abc', id: 'b', force: true },
    { change: 'the removal of a learner', voters: 'abc', id: 'd', force: false },
    { change: 'the removal of the only other voter', voters: 'ab', id: 'b', force: false },
  ])('the leader appends $change in the step of its request', ({ voters, id, force }) => {
    const { leader } = ledByA(voters, 'd')
    leader.change('remove', [id], force)
    expect(leader.state.log.lastIndex).toBe(2)
  })
})

describe('a change of voters that depends on a lagging voter', () => {
  /** Asks to remove b, while c lacks the entries 2 to 11. `run` passes time in which `alive` answer heartbeats. */
  function removeB({ voters = 'abc', isCompacted = false } = {}) {
    const leader = new SoloCore({ voters: [...voters] })
    const followers = [...voters.slice(1)]
    leader.becomeLeader(followers)
    leader.propose(...'0123456789')
    for (const id of followers) leader.acknowledge(id, id === 'c' ? 1 : 11)
    if (isCompacted) {
      // The leader keeps no entries for a peer that has been silent for an election timeout.
      leader.clock += 100
      leader.acknowledge('b', 11)
      leader.takeSnapshot()
      leader.receive('c', appendResponse({ term: 1, index: 11, outcome: 'mismatch', hintIndex: 1, hintTerm: 1 }))
    }
    leader.change('remove', ['b'])
    const run = (ms: number, alive = followers): void => {
      for (let left = ms; left > 0; left -= 10) {
        leader.tick(10)
        const { readRound: round, progress } = leader.state
        for (const id of alive) {
          leader.receive(id, heartbeatResponse({ term: 1, round, index: progress.get(id)?.matchIndex ?? 0 }))
        }
      }
    }
    return { leader, run }
  }

  const outcomesOf = ({ changes }: SoloCore) => changes.filter(({ type }) => type !== 'progress')

  /** Every 150 ms, commits `written` entries with b and lets c store `stored`, until the leader decides on the change. */
  function removeBUnderWrites(
    written: (step: number) => number,
    stored: number | ((step: number) => number),
    steps = 100,
  ) {
    const { leader, run } = removeB()
    let matchIndex = 1
    for (let step = 0; step < steps && leader.state.change?.phase === 'catchingUp'; step++) {
      leader.propose(...'x'.repeat(written(step)))
      leader.acknowledge('b', leader.state.log.lastIndex)
      matchIndex = Math.min(
        matchIndex + (typeof stored === 'number' ? stored : stored(step)),
        leader.state.log.lastIndex,
      )
      leader.acknowledge('c', matchIndex)
      run(150)
    }
    return { leader, lag: leader.state.commitIndex - matchIndex }
  }

  it('a change of voters waits until a gaining voter has nearly all entries that were committed meanwhile (H46)', () => {
    const { leader, lag } = removeBUnderWrites(() => 1, 2)
    expect(leader.voters).toBe('ac/')
    expect(lag).toBeLessThanOrEqual(2)
  })

  it('a change of voters keeps waiting if a burst of writes sets a gaining voter back', () => {
    const { leader } = removeBUnderWrites((step) => (step === 6 ? 5 : 1), 2)
    expect(leader.voters).toBe('ac/')
  })

  it('a change of voters fails if writes outrun a lagging voter', () => {
    const { leader } = removeBUnderWrites(() => 3, 1)
    expect([leader.voters, outcomesOf(leader)]).toMatchObject(['abc/', [{ reason: 'noQuorum' }]])
  })

  it.each([
    { pattern: 'steady', written: () => 2 },
    { pattern: 'fluctuating', written: (step: number) => [1, 2, 3][step % 3]! },
  ])('a change of voters fails if $pattern writes keep a voter at the same lag', ({ written }) => {
    const { leader } = removeBUnderWrites(written, 2)
    expect([leader.voters, outcomesOf(leader)]).toMatchObject(['abc/', [{ reason: 'noQuorum' }]])
  })

  it('a change of voters waits for dozens of rounds for a voter that gains only 3 % in each', () => {
    const { leader } = removeBUnderWrites(
      (step) => (step === 0 ? 400 : 29),
      (step) => (step < 3 ? 1 : 30),
      600,
    )
    expect(leader.voters).toBe('ac/')
  })

  it('a change of voters fails within four election timeouts after a lagging voter stops gaining', () => {
    const { leader, run } = removeB()
    leader.acknowledge('c', 2)
    run(390)
    expect(outcomesOf(leader)).toEqual([])
    run(10)
    expect(outcomesOf(leader)).toMatchObject([{ reason: 'noQuorum' }])
  })

  it('a voter that dies while a change of voters waits for another no longer confirms that change', () => {
    const { leader, run } = removeB({ voters: 'abcde' })
    run(10, ['b', 'c', 'd'])
    for (let index = 2; index <= 11; index++) {
      run(50, ['b', 'c'])
      leader.acknowledge('c', index)
    }
    run(400, ['b', 'c'])
    expect([leader.voters, outcomesOf(leader)]).toMatchObject(['abcde/', [{ reason: 'noQuorum' }]])
  })

  it.each([
    { step: 'receives', waits: true },
    { step: 'restores', waits: true },
    { step: 'stores nothing of', waits: false },
  ])('a change of voters that needs a voter which $step a snapshot waits: $waits', ({ step, waits }) => {
    const { leader, run } = removeB({ isCompacted: true })
    const { state, transfer } = leader.state.progress.get('c')!
    expect(state).toBe('snapshot')
    for (let chunk = 1; chunk <= 10; chunk++) {
      run(100)
      const offset = step === 'receives' ? chunk : 0
      const response = { term: 1, addedAt: 0, transfer, outcome: 'continue', offset, index: 0 } as const
      leader.receive('c', { type: 'installSnapshotResponse', ...response })
      if (step === 'restores') leader.receive('c', appendResponse({ term: 1, index: 11, outcome: 'busy' }))
    }
    expect(outcomesOf(leader)).toMatchObject(waits ? [] : [{ reason: 'noQuorum' }])
  })

  /** Lets the removal of b wait for c, whose restore hangs. */
  function awaitHungRestore() {
    const { leader, run: runHeartbeats } = removeB({ isCompacted: true })
    const run = (ms: number, alive?: string[]): void => {
      for (let left = ms; left > 0; left -= 100) {
        runHeartbeats(100, alive)
        leader.receive('c', appendResponse({ term: 1, index: 11, outcome: 'busy' }))
      }
    }
    run(1_000)
    return { leader, run }
  }

  it('a change with force replaces one that waits for a voter whose restore hangs', () => {
    const { leader } = awaitHungRestore()
    leader.change('remove', ['c'], true)
    expect(outcomesOf(leader)).toMatchObject([{ reason: 'cancelled' }])
    expect(leader.voters).toBe('ab/')
  })

  it.each([
    { type: 'remove', ids: ['c'] },
    { type: 'demote', ids: ['c'] },
    { type: 'set', ids: ['a', 'b'] },
    { type: 'set', ids: ['a', 'b', 'c?'] },
  ] as const)('the change "$type $ids" cancels one that waits for the voter c', ({ type, ids }) => {
    const { leader, run } = awaitHungRestore()
    leader.change(type, ids)
    expect(outcomesOf(leader)).toMatchObject([{ reason: 'cancelled', member: 'c' }])
    run(100)
    expect(leader.voters).toBe('ab/')
  })

  it('the removal of an awaited voter fails if the remaining voters do not confirm it', () => {
    const { leader, run } = awaitHungRestore()
    leader.change('remove', ['c'])
    run(300, ['c'])
    expect(outcomesOf(leader)).toMatchObject([{ reason: 'cancelled' }, { reason: 'noQuorum' }])
    expect(leader.voters).toBe('abc/')
  })

  it.each([
    { type: 'add', ids: ['d'] },
    { type: 'remove', ids: ['a'] },
    { type: 'promote', ids: ['c'] },
    { type: 'demote', ids: ['a'] },
    { type: 'set', ids: ['a', 'c'] },
  ] as const)(
    'the change "$type $ids" is refused with the name of the voter that another waits for',
    ({ type, ids }) => {
      const { leader } = awaitHungRestore()
      leader.change(type, ids)
      expect(outcomesOf(leader)).toMatchObject([{ reason: 'pending', problem: expect.stringContaining("'c'") }])
    },
  )

  it('a removal does not cancel a change whose first heartbeat round has not timed out', () => {
    const { leader } = removeB()
    leader.change('remove', ['c'])
    expect(leader.changes).toMatchObject([{ reason: 'pending', problem: '' }])
  })
})

describe('a change of voters that depends on a voter with a full disk', () => {
  const FULL = { type: 'spaceReport', term: 1, isAnnouncement: false, isFull: true, spareBytes: 0 } as const

  it.each([
    { ageMs: 399, counts: false },
    { ageMs: 400, counts: true },
  ])('a voter that reported a full disk $ageMs ms ago confirms a change of voters: $counts', ({ ageMs, counts }) => {
    const { cluster, leader } = ledByA()
    leader.receive('c', FULL)
    cluster.run(ageMs)
    leader.change('remove', ['b'])
    cluster.settle()
    expect(leader.voters).toBe(counts ? 'ac/' : 'abc/')
  })

  it('a voter confirms a waiting change of voters as soon as it reports space again', () => {
    const { cluster, leader } = ledByA()
    leader.receive('c', FULL)
    leader.change('remove', ['b'])
    cluster.run(100)
    leader.receive('c', { ...FULL, isFull: false })
    expect(leader.voters).toBe('ac/')
  })

  it.each([0, 2])('a leader of term 1 ignores a report of a full disk from term %i', (term) => {
    const { cluster, leader } = ledByA()
    leader.receive('c', { ...FULL, term })
    leader.change('remove', ['b'])
    cluster.settle()
    expect(leader.voters).toBe('ac/')
  })
})

describe("a dead voter's grace period", () => {
  function afterConfigurationEntry() {
    const { cluster, leader } = ledByA('abc', 'd')
    cluster.crash('c')
    cluster.run(1_000)
    leader.persistence = 'later'
    leader.change('remove', ['d'])
    cluster.settle()
    return { state: leader.state, options: leader.options, rules: leader.options.rules }
  }

  it('a leader with a stalled disk has no successor if the election would need a dead voter, also just after a configuration entry', () => {
    expect(successorOf(afterConfigurationEntry())).toBeNull()
  })

  it('a leader whose entries get lost does not expect a dead voter to commit them, also just after a configuration entry', () => {
    expect(commitsWithout(afterConfigurationEntry(), ['b'])).toBe(false)
  })

  it('a leader that has had no response yet transfers leadership to a node that voted for it', () => {
    const leader = new SoloCore()
    leader.becomeLeader(['c'])
    leader.transfer()
    expect(leader.transfers).toMatchObject([{ type: 'begun', to: 'c' }])
  })

  it('a leader prefers a responsive successor to a silent one with a longer log, also just after a stall', () => {
    const leader = new SoloCore()
    leader.becomeLeader()
    leader.propose('x')
    leader.acknowledge('b', 2)
    leader.clock += 1_000
    leader.acknowledge('c', 1)
    leader.transfer()
    expect(leader.transfers).toMatchObject([{ type: 'begun', to: 'c' }])
  })
})
