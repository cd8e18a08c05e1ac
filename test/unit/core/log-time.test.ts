// Log time with clocks that are wrong, jump or stop (H127).
import type { CoreEvent, Output } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { append, entriesOf, SoloCore } from '../../support/solo-core.js'

const MINUTE = 60_000
const HOUR = 60 * MINUTE
/** How long a wall clock must be steady before log time follows it. */
const STEADY_MS = 5 * MINUTE
/** The correct wall time when `clock` is 0. */
const EPOCH = 1_700_000_000_000

/** A core whose wall clock advances with its monotonic clock. */
class TimedCore extends SoloCore {
  /** Error of the wall clock, in ms. */
  wrongByMs = 0
  /** Reported jumps of log time, in ms. */
  jumps: number[] = []

  /** The correct wall time, in whole ms since EPOCH. */
  get correctTime(): number {
    return Math.round(this.clock)
  }

  override step(event: CoreEvent): Output {
    const wallTime = EPOCH + Math.floor(event.now) + this.wrongByMs
    const output = super.step('wallTime' in event ? { ...event, wallTime } : event)
    if (output.logTimeJumpMs !== undefined) this.jumps.push(output.logTimeJumpMs)
    return output
  }

  /** Advances time, letting the node sample its clocks every ten seconds. */
  pass(ms: number): void {
    for (let left = ms; left > 0; left -= 10_000) {
      this.clock += Math.min(left, 10_000)
      this.sampleClocks()
    }
  }

  /** Makes the core sample both clocks, which every read event carries. */
  sampleClocks(): void {
    this.read()
  }

  /** Appends an entry and returns its log time, relative to EPOCH. */
  time(): number {
    this.propose('x')
    return (this.log.at(-1)?.timestamp ?? 0) - EPOCH
  }
}

/**
 * Creates a single-voter leader whose log time is correct and whose wall clock has been steady long enough to be
 * trusted.
 */
function settled(): TimedCore {
  const node = new TimedCore({ voters: ['a'] })
  node.sampleClocks()
  node.tick()
  node.time()
  node.pass(2 * STEADY_MS)
  expect(node.time()).toBe(node.correctTime)
  return node
}

/** Creates a follower that has just received an entry with the given timestamp. */
function followerAt(timestamp: number, options: ConstructorParameters<typeof SoloCore>[0] = {}): TimedCore {
  const node = new TimedCore({ currentTerm: 1, ...options })
  node.receive('b', append({ term: 1, entries: entriesOf(1, 1).map((entry) => ({ ...entry, timestamp })) }))
  return node
}

describe('log time of a new leader', () => {
  it("a new leader's entry timestamps continue from its latest entry, regardless of its monotonic clock's value", () => {
    const node = new TimedCore({ currentTerm: 1 })
    node.clock = 500_000
    const [entry] = entriesOf(1, 1)
    node.receive('b', append({ term: 1, entries: [{ ...entry!, timestamp: EPOCH + 7_000 }] }))
    node.becomeLeader()
    expect(node.time()).toBe(Math.round(7_000 + node.clock - 500_000))
  })
})

describe('log time', () => {
  it("entry timestamps in a new cluster start at the leader's wall clock time", () => {
    const node = new TimedCore({ voters: ['a'] })
    node.wrongByMs = 5_000
    node.sampleClocks()
    node.tick()
    expect(node.time()).toBe(node.correctTime + 5_000)
  })

  it('entry timestamps follow the monotonic clock, unaffected by temporary wall clock jumps in either direction', () => {
    for (const jumpMs of [HOUR, -HOUR, 1_500, -1_500]) {
      const node = settled()
      node.wrongByMs = jumpMs
      expect(node.time()).toBe(node.correctTime)
      node.pass(STEADY_MS - 1)
      expect(node.time()).toBe(node.correctTime)
      node.wrongByMs = 0
      expect(node.time()).toBe(node.correctTime)
      node.pass(HOUR)
      expect(node.time()).toBe(node.correctTime)
    }
  })

  it('entry timestamps jump forward to a wall clock that has been far ahead for five minutes, and the core reports the jump', () => {
    const node = settled()
    node.wrongByMs = HOUR
    node.sampleClocks()
    node.pass(STEADY_MS - 1)
    expect(node.time()).toBe(node.correctTime)
    expect(node.jumps).toEqual([])
    node.pass(1)
    expect(node.time()).toBe(node.correctTime + HOUR)
    expect(node.jumps).toEqual([HOUR])
  })

  it('entry timestamps advance 10 % faster to catch up with a wall clock that stays slightly ahead', () => {
    const node = settled()
    node.wrongByMs = 9_000
    node.sampleClocks()
    node.pass(STEADY_MS - 1)
    node.time()
    node.pass(1)
    const before = node.time()
    node.pass(30_000)
    expect(node.time() - before).toBe(33_000)
    node.pass(HOUR)
    expect(node.time()).toBe(node.correctTime + 9_000)
  })

  it('entry timestamps advance 10 % slower, without stopping, until a wall clock that is behind has caught up', () => {
    const node = settled()
    node.wrongByMs = -9_000
    node.sampleClocks()
    node.pass(STEADY_MS - 1)
    node.time()
    node.pass(1)
    const before = node.time()
    node.pass(30_000)
    expect(node.time() - before).toBe(27_000)
    node.pass(HOUR)
    expect(node.time()).toBe(node.correctTime - 9_000)
  })

  it('entry timestamps do not drift when entries are appended much less than a millisecond apart', () => {
    const node = settled()
    const before = node.time() - node.clock
    for (let at = 0; at < 400; at++) {
      node.clock += 0.125
      node.time()
    }
    expect(node.time() - node.clock).toBe(before)
  })

  it("entry timestamps are continuous across a leader change, regardless of the new leader's wall clock", () => {
    for (const wrongByMs of [HOUR, -HOUR]) {
      const node = followerAt(EPOCH)
      node.wrongByMs = wrongByMs
      node.pass(2 * STEADY_MS)
      node.becomeLeader()
      expect(node.time()).toBe(node.correctTime)
    }
  })

  it('a new leader whose wall clock is ahead waits five minutes after its election before it moves entry timestamps forward', () => {
    const node = followerAt(EPOCH)
    node.wrongByMs = HOUR
    node.pass(HOUR)
    node.becomeLeader()
    const { clock } = node
    node.clock = clock + STEADY_MS - 1
    expect(node.time()).toBe(node.correctTime)
    node.clock = clock + STEADY_MS
    expect(Math.abs(node.time() - node.correctTime - HOUR)).toBeLessThanOrEqual(1)
  })

  it('entry timestamps keep advancing after an entry with a timestamp in the far future', () => {
    const node = followerAt(EPOCH + 1_000 * HOUR)
    node.becomeLeader()
    const from = node.time()
    node.pass(HOUR)
    const passed = node.time() - from
    expect(passed).toBeGreaterThanOrEqual(0.9 * HOUR)
    expect(passed).toBeLessThanOrEqual(HOUR)
  })

  it('H127: entry timestamps do not go backwards when the entry with the newest timestamp is truncated', () => {
    const node = followerAt(EPOCH + 8_000)
    node.receive('c', append({ term: 2, entries: entriesOf(1, 2) }))
    node.becomeLeader()
    expect(node.time()).toBe(8_000 + node.correctTime)
  })

  it('H127: entry timestamps do not go backwards after a restart, even if they are ahead of the wall clock', () => {
    const node = followerAt(EPOCH + 8_000)
    node.crash()
    node.start()
    node.becomeLeader()
    expect(node.time()).toBe(8_000 + node.correctTime)
  })

  it('after a restart, entry timestamps catch up with the wall clock immediately, so that new TTLs do not expire early', () => {
    const node = followerAt(EPOCH)
    node.crash()
    node.start()
    node.wrongByMs = HOUR
    node.becomeLeader()
    expect(Math.abs(node.time() - node.correctTime - HOUR)).toBeLessThanOrEqual(1)
    expect(node.jumps).toEqual([])
    node.pass(2 * STEADY_MS)
    expect(Math.abs(node.time() - node.correctTime - HOUR)).toBeLessThanOrEqual(1)
    expect(node.jumps).toEqual([])
  })

  it('a node that becomes leader after 24 hours of downtime reports that the timestamps of log entries jumped forward by 24 hours', () => {
    const node = followerAt(EPOCH)
    node.crash()
    node.start()
    node.wrongByMs = 24 * HOUR
    node.becomeLeader()
    expect(node.jumps).toHaveLength(1)
    expect(Math.abs((node.jumps[0] as number) - 24 * HOUR)).toBeLessThanOrEqual(1)
  })

  it('a follower that catches up on old entries still gives new entries current timestamps once it is leader', () => {
    const day = 24 * HOUR
    for (const [term, leaderCommit] of [
      [1, 1],
      [2, 0],
    ] as const) {
      const node = new TimedCore({ currentTerm: term })
      const entries = entriesOf(1, 1).map((entry) => ({ ...entry, timestamp: EPOCH - day }))
      node.receive('b', append({ term, leaderCommit, entries }))
      node.becomeLeader()
      expect(node.time()).toBe(node.correctTime)
    }
  })

  it('entry timestamps do not keep pace with a wall clock that runs much too fast', () => {
    const node = settled()
    const from = node.time()
    for (let at = 0; at < 60; at++) {
      node.wrongByMs += 500
      node.pass(1_000)
      node.time()
    }
    expect(node.jumps).toHaveLength(1)
    expect(node.time() - from).toBeLessThan(1.1 * MINUTE + 12_000)
  })
})
