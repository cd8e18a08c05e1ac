// The log that is durable on a simulated disk: where it begins, its entries, and how a batch, a compaction and a reset
// change it. Time, faults and crashes are handled by the disk.
import { isConfiguration } from '../../stores/log-shape.js'
import { termRunsOf } from '../../core/log-trail.js'
import type { HardState, LogEntry, LogIndex, Term } from '../../core/types.js'
import type { LogWrite, RestoredLog } from '../../interfaces/log-store.js'

/** Where a log ends, as a candidate reports it. */
export interface LogEnd {
  readonly lastLogIndex: LogIndex
  readonly lastLogTerm: Term
}

/** Survives as long as its disk does. */
export class DurableLog {
  /** The last entry that was forgotten; 0 and term 0 for none. */
  #base: { readonly index: LogIndex; readonly term: Term }
  #entries: LogEntry[]
  #sizeBytes: number

  /** Empty, or as `origin` is now. */
  constructor(origin?: DurableLog) {
    this.#base = origin === undefined ? { index: 0, term: 0 } : origin.#base
    this.#entries = origin === undefined ? [] : origin.#entries.slice()
    this.#sizeBytes = origin?.sizeBytes ?? 0
  }

  /** Payload of its entries. */
  get sizeBytes(): number {
    return this.#sizeBytes
  }

  get baseIndex(): LogIndex {
    return this.#base.index
  }

  get lastIndex(): LogIndex {
    return this.#base.index + this.#entries.length
  }

  get end(): LogEnd {
    return { lastLogIndex: this.lastIndex, lastLogTerm: (this.#entries.at(-1) ?? this.#base).term }
  }

  /** Whether this log is more up to date than one with that end (§5.4.1). */
  isAheadOf({ lastLogIndex, lastLogTerm }: LogEnd): boolean {
    const { end } = this
    return end.lastLogTerm === lastLogTerm ? end.lastLogIndex > lastLogIndex : end.lastLogTerm > lastLogTerm
  }

  /** What is left of it. */
  get entries(): readonly LogEntry[] {
    return this.#entries
  }

  /** The entry at `index`; undefined for one that was forgotten. */
  at(index: LogIndex): LogEntry | undefined {
    return this.#entries[index - this.#base.index - 1]
  }

  /** A batch takes effect: reset, truncation, entries. */
  apply({ resetTo, entries }: LogWrite): void {
    if (resetTo !== undefined) {
      this.#base = resetTo
      this.#entries = []
      this.#sizeBytes = 0
    }
    const first = entries?.[0]
    if (entries === undefined || first === undefined) return
    const replaced = this.#entries.splice(Math.max(0, first.index - this.#base.index - 1))
    this.#entries.push(...entries)
    this.#sizeBytes += payloadOf(entries) - payloadOf(replaced)
  }

  /** Forgets entries up to and including `index`, at most up to the last one. */
  compact(index: LogIndex): void {
    const last = this.at(Math.min(index, this.lastIndex))
    if (last === undefined) return
    this.#sizeBytes -= payloadOf(this.#entries.slice(0, last.index - this.#base.index))
    this.#entries = this.#entries.slice(last.index - this.#base.index)
    this.#base = { index: last.index, term: last.term }
  }

  /** As a store restores it. */
  restored(): Pick<RestoredLog, 'firstIndex' | 'lastIndex' | 'previousTerm' | 'termRuns' | 'configurations'> {
    const termRuns = termRunsOf(this.#entries)
    const { index, term: previousTerm } = this.#base
    const configurations = this.#entries.filter(isConfiguration)
    return { firstIndex: index + 1, lastIndex: this.lastIndex, previousTerm, termRuns, configurations }
  }

  /** Why the batch may not follow what is durable already; null if it may. */
  problemOf(batch: LogWrite, hardState: HardState): string | null {
    const next = batch.hardState
    if (next !== undefined) {
      if (next.currentTerm < hardState.currentTerm)
        return `currentTerm fell from ${hardState.currentTerm} to ${next.currentTerm}`
      const isSameTerm = next.currentTerm === hardState.currentTerm
      if (isSameTerm && hardState.votedFor !== null && next.votedFor !== hardState.votedFor) {
        return `the vote of term ${next.currentTerm} changed from ${hardState.votedFor} to ${next.votedFor}`
      }
    }
    const { entries, resetTo } = batch
    const first = entries?.[0]
    if (entries === undefined || first === undefined) return null
    const [baseIndex, lastIndex] =
      resetTo === undefined ? [this.baseIndex, this.lastIndex] : [resetTo.index, resetTo.index]
    if (first.index > lastIndex + 1) return `entry ${first.index} leaves a gap behind ${lastIndex}`
    if (first.index <= baseIndex) return `entry ${first.index} is in front of the log, which begins behind ${baseIndex}`
    const isContiguous = entries.every((entry, at) => entry.index === first.index + at)
    return isContiguous ? null : `entries from ${first.index} on are not contiguous`
  }
}

function payloadOf(entries: readonly LogEntry[]): number {
  return entries.reduce((sum, { data }) => sum + data.length, 0)
}
