// Election timeouts and the random number generator that they use (§5.2, thesis §9.3; H8).
import { describe, expect, it } from 'vitest'
import { nextRandom } from '../../../src/core/prng.js'
import { heartbeat, SoloCore } from '../../support/solo-core.js'

describe('nextRandom', () => {
  it('nextRandom gives the same sequence for the same seed, and a different one for another seed', () => {
    const draw = (seed: number) => {
      const holder = { prng: seed }
      return Array.from({ length: 8 }, () => nextRandom(holder))
    }
    expect(draw(7)).toEqual(draw(7))
    expect(draw(7)).not.toEqual(draw(8))
  })

  it('nextRandom is uniformly distributed over [0, 1)', { tags: 'slow' }, () => {
    const holder = { prng: 1 }
    const buckets = new Array<number>(16).fill(0)
    for (let count = 0; count < 16_000; count++) {
      const number = nextRandom(holder)
      expect(number >= 0 && number < 1).toBe(true)
      const bucket = Math.floor(number * 16)
      buckets[bucket] = (buckets[bucket] ?? 0) + 1
    }
    for (const count of buckets) expect(Math.abs(count - 1_000)).toBeLessThan(150)
  })

  it('nextRandom keeps its state within 32 bits', () => {
    const holder = { prng: 0xffff_ffff }
    for (let count = 0; count < 100; count++) {
      nextRandom(holder)
      expect(holder.prng >>> 0).toBe(holder.prng)
    }
  })
})

describe('election timeouts', () => {
  // Parity: E paper FollowerElectionTimeoutRandomized; R election_tick_range
  it('H8: every timer reset draws a new election timeout from the whole range [t, 2t)', () => {
    const node = new SoloCore({ currentTerm: 1 })
    const timeouts = Array.from({ length: 500 }, () => {
      node.receive('b', heartbeat({ term: 1 }))
      return node.state.electionDeadline - node.clock
    })
    expect(Math.min(...timeouts)).toBeGreaterThanOrEqual(100)
    expect(Math.max(...timeouts)).toBeLessThan(200)
    expect(Math.min(...timeouts)).toBeLessThan(105)
    expect(Math.max(...timeouts)).toBeGreaterThan(195)
    expect(new Set(timeouts).size).toBeGreaterThan(490)
  })

  // Parity: E paper FollowersElectionTimeoutNonconflict
  it('H8: the election timeouts of different nodes rarely fall within 5 ms of each other', () => {
    const timeouts = Array.from({ length: 200 }, (_, seed) => new SoloCore({ seed }).state.electionDeadline)
    let close = 0
    for (let at = 0; at + 1 < timeouts.length; at += 2) {
      if (Math.abs((timeouts[at] ?? 0) - (timeouts[at + 1] ?? 0)) < 5) close += 1
    }
    // Two draws from a range of 100 lie within 5 of each other one time in ten.
    expect(close).toBeLessThan(25)
  })

  it('the Raft core schedules a timer tick at least twice per election timeout, so that it can distinguish a paused process from an idle one', () => {
    const node = new SoloCore({ currentTerm: 1 })
    node.receive('b', heartbeat({ term: 1 }))
    expect(node.deadline).toBe(node.clock + 50)
    node.tick(90)
    expect(node.deadline).toBe(Math.min(node.clock + 50, node.state.electionDeadline))
    const learner = new SoloCore({ id: 'l', learners: ['l'] })
    learner.tick(1_000)
    expect(learner.deadline).toBe(learner.clock + 50)
  })

  it('a leader requests its next tick for the next heartbeat', () => {
    const node = new SoloCore()
    node.becomeLeader()
    expect(node.deadline).toBe(node.clock + 30)
  })

  it("a candidate's election timer starts only when its vote is durable", () => {
    const node = new SoloCore()
    node.persistence = 'later'
    node.becomeCandidate()
    node.tick(5_000)
    expect(node.state).toMatchObject({ role: 'candidate', currentTerm: 1 })
    node.persist()
    expect(node.state.electionDeadline).toBeGreaterThanOrEqual(node.clock + 100)
    expect(node.take('requestVote')).toHaveLength(2)
  })
})

it('a follower leaves its expired election timeout to the tick after a late one (H16)', () => {
  const core = new SoloCore()
  core.tick(core.state.electionDeadline - 1)
  core.step({ type: 'tick', now: core.clock + 2, isLate: true })
  expect(core.state.role).toBe('follower')
  core.step({ type: 'tick', now: core.clock + 2 })
  expect(core.state.role).toBe('preCandidate')
})
