// Measures what delays a node within its own process: slow applies, slow queries, and anything else that blocks the event
// loop. Each delay has one cause, so a blocking `apply` isn't also the event loop's, and a wait for a blocked event loop
// isn't that of the disk or of an async call. Apart from figures, its only effect is that blocks postpone a storage stall.
import { inBackground } from '../../base/timers.js'
import type { Clock } from '../../interfaces/clock.js'
import { RecentDurations } from './recent-durations.js'
import { sliceClockOf, systemClocks } from './system-clock.js'

/** A command or a query counts as slow from this duration, in ms. Faster ones fill the time only under heavy load. */
export const SLOW_CALL_MS: number = 1
/** The event loop counts as blocked, and an async query as slow, from this duration, in ms. */
export const BLOCK_MS: number = 50
/** Interval of the timer whose lateness reveals a block, in ms. */
const SAMPLE_MS = 25

/** The real clock, because a test that advances its fake timers blocks nothing. */
const realTime = performance

export type DelayCause = 'eventLoop' | 'apply' | 'query'
export type DelayFigures = Readonly<Record<DelayCause, ReturnType<RecentDurations['summary']>>>

export class Delays {
  /** The clock by which callers time their work. */
  readonly clock: Pick<Clock, 'now'>
  /** Total time of the blocks that have ended, in ms. Read it before a wait, and pass it to `blockedSince` afterwards. */
  blockedMs = 0
  readonly #isRealTime: boolean
  readonly #durations = { eventLoop: new RecentDurations(), apply: new RecentDurations(), query: new RecentDurations() }
  /** When the timer last fired; null while the event loop isn't watched. */
  #sampledAtMs: number | null = null
  /** Time since then that applies and queries account for, in ms. */
  #explainedMs = 0
  #cancelTimer: (() => void) | null = null

  constructor(clock: Clock) {
    this.clock = sliceClockOf(clock)
    this.#isRealTime = systemClocks.has(clock)
  }

  get figures(): DelayFigures {
    const nowMs = this.clock.now()
    const { eventLoop, apply, query } = this.#durations
    return { eventLoop: eventLoop.summary(nowMs), apply: apply.summary(nowMs), query: query.summary(nowMs) }
  }

  /** Starts watching the event loop, unless the node has a custom clock, whose time has nothing to do with it. */
  begin(): void {
    if (this.#isRealTime) this.#sample()
  }

  close(): void {
    this.#cancelTimer?.()
    this.#sampledAtMs = null
  }

  /** Records a synchronous call that has just returned. */
  recordCall(cause: 'apply' | 'query', tookMs: number): void {
    this.excuse(tookMs)
    this.recordWait(cause, tookMs)
  }

  /** Keeps a synchronous call that has just returned from counting as a block of the event loop. */
  excuse(tookMs: number): void {
    this.#explainedMs += tookMs
  }

  /** Records a wait that has just ended, from which the caller has subtracted the blocks. */
  recordWait(cause: DelayCause, tookMs: number): void {
    this.#durations[cause].record(this.clock.now(), tookMs)
  }

  /**
   * Returns an upper bound on how long the event loop has been blocked since `blockedMs` had the given value, in ms. It
   * includes the current turn, because what has waited for a block often runs before the timer.
   */
  blockedSince(earlierBlockedMs: number): number {
    const gapMs = this.#sampledAtMs === null ? 0 : realTime.now() - this.#sampledAtMs
    return this.blockedMs - earlierBlockedMs + (gapMs >= BLOCK_MS ? gapMs : 0)
  }

  #sample(): void {
    const blockMs = this.blockedSince(this.blockedMs)
    this.blockedMs += blockMs
    // The figure is a lower bound, because the event loop may have been idle until the timer was due.
    const unexplainedMs = blockMs - SAMPLE_MS - this.#explainedMs
    if (unexplainedMs > 0) this.recordWait('eventLoop', unexplainedMs)
    this.#explainedMs = 0
    this.#sampledAtMs = realTime.now()
    this.#cancelTimer = inBackground(SAMPLE_MS, () => this.#sample())
  }
}
