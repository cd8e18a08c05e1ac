// Checks that log time (the timestamps in entries) advances at the rate of the leader's monotonic clock, within 10%
// (H127). If a wall clock is off by an hour, log time must neither jump ahead to match it nor pause until it catches
// up.
import type { CoreEvent, CoreView, Output, Term } from '../../core/index.js'

const SLOWEST = 0.9
const FASTEST = 1.1

/** Rounding tolerance, because timestamps are whole milliseconds. */
const ROUNDED_MS = 2

/** How long a node must have been leader before its entry timestamps may jump to match its wall clock, in ms. */
const JUMPS_AFTER_MS = 300_000

/** Checks the timestamps of the entries that one node appends as leader, from its start until it crashes or stops. */
export class LogTimeChecker {
  #term: Term = 0
  #ledSinceMs = 0
  /**
   * Clock reading and timestamp of this leader's first command, the baseline for measuring how fast timestamps advance.
   * Earlier entries are not used, because the node may not yet have known how old its log was.
   */
  #first: { readonly atMs: number; readonly timestamp: number } | null = null
  #lastIndex = 0
  /**
   * Whether an entry or snapshot has arrived since startup. Until one has, the node can tell how old its log is only
   * from its wall clock.
   */
  #hasNewEntries = false
  #wallAheadMs = 0

  /** Called after each step. Returns a description of the violation, or null. */
  observe({ role, currentTerm }: CoreView, event: CoreEvent | null, output: Output | null): string | null {
    if (event !== null && 'wallTime' in event) this.#wallAheadMs = event.wallTime - event.now
    const entry = output?.append?.entries.at(-1)
    const isFirst = !this.#hasNewEntries
    this.#hasNewEntries ||= entry !== undefined || event?.type === 'snapshotInstalled'
    if (role !== 'leader' || event === null || entry?.term !== currentTerm) return null
    const behindMs = event.now + this.#wallAheadMs - entry.timestamp
    if (isFirst && behindMs > ROUNDED_MS) {
      return `log time did not advance while the node was down: its first entry is ${Math.round(behindMs)} ms old` // H127
    }
    if (currentTerm !== this.#term) {
      this.#term = currentTerm
      this.#ledSinceMs = event.now
      this.#first = null
      this.#lastIndex = 0
    }
    // Skip an entry that was already checked, which happens when several steps share one Output.
    if (entry.index <= this.#lastIndex || entry.type !== 'command') return null
    this.#lastIndex = entry.index
    this.#first ??= { atMs: event.now, timestamp: entry.timestamp }
    if (event.now - this.#ledSinceMs >= JUMPS_AFTER_MS) return null
    const passedMs = event.now - this.#first.atMs
    const loggedMs = entry.timestamp - this.#first.timestamp
    const isSound = loggedMs >= SLOWEST * passedMs - ROUNDED_MS && loggedMs <= FASTEST * passedMs + ROUNDED_MS
    return isSound
      ? null
      : `in ${passedMs} ms of the leader's clock, log time advanced by ${loggedMs} ms, up to entry ${entry.index}` // H127
  }
}
