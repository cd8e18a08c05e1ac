// Whether log time passes with the monotonic clock of its leader, a tenth faster or slower at most (H127). A wall clock
// may be off by an hour: log time neither follows it nor waits for it.
import type { CoreEvent, CoreView, Output, Term } from '../../core/index.js'

const SLOWEST = 0.9
const FASTEST = 1.1

/** Timestamps are whole ms. */
const ROUNDED_MS = 2

/** A leader may follow its wall clock by a jump after it has led for this long, ms. */
const JUMPS_AFTER_MS = 300_000

/** Of one incarnation of a node. */
export class LogTimeWatch {
  #term: Term = 0
  #ledSinceMs = 0
  /** First command of the term. Nothing before it has to agree with any clock: the node may not have known how old the log was. */
  #first: { readonly atMs: number; readonly timestamp: number } | null = null
  #lastIndex = 0
  /**
   * Whether an entry or a snapshot has arrived since the start. Until then only a wall clock tells how old the log is.
   */
  #hasNews = false
  #wallAheadMs = 0

  /** After each step. Returns what is wrong, or null. */
  observe({ role, currentTerm }: CoreView, event: CoreEvent | null, output: Output | null): string | null {
    if (event !== null && 'wallTime' in event) this.#wallAheadMs = event.wallTime - event.now
    const entry = output?.append?.entries.at(-1)
    const isFirst = !this.#hasNews
    this.#hasNews ||= entry !== undefined || event?.type === 'snapshotInstalled'
    if (role !== 'leader' || event === null || entry?.term !== currentTerm) return null
    const behindMs = event.now + this.#wallAheadMs - entry.timestamp
    if (isFirst && behindMs > ROUNDED_MS)
      return `log time stood still while it was down: its first entry is ${Math.round(behindMs)} ms old (H127)`
    if (currentTerm !== this.#term) {
      this.#term = currentTerm
      this.#ledSinceMs = event.now
      this.#first = null
      this.#lastIndex = 0
    }
    // Several steps may share one Output.
    if (entry.index <= this.#lastIndex || entry.type !== 'command') return null
    this.#lastIndex = entry.index
    this.#first ??= { atMs: event.now, timestamp: entry.timestamp }
    if (event.now - this.#ledSinceMs >= JUMPS_AFTER_MS) return null
    const passedMs = event.now - this.#first.atMs
    const loggedMs = entry.timestamp - this.#first.timestamp
    const isSound = loggedMs >= SLOWEST * passedMs - ROUNDED_MS && loggedMs <= FASTEST * passedMs + ROUNDED_MS
    return isSound
      ? null
      : `in ${passedMs} ms of its clock log time went on by ${loggedMs} ms, up to entry ${entry.index} (H127)`
  }
}
