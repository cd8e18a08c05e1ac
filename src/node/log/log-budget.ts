// How much a node has taken in and not finished yet (H33). Clients may still propose whatever is left of `limits.uncommittedBytes` after
// the waiting proposals and, on a leader, the entries that aren't applied. What a follower may still receive depends only on the work that
// it can finish on its own: writing and applying. Entries that are durable but not committed don't count there: committing them may require
// the very entries that would be refused.
import type { LogEntry, LogIndex } from '../../core/types.js'
import type { ResolvedLimits } from '../options/limits.js'
import { Queue } from '../platform/queue.js'

/** Limit for the unapplied entries of a leader, whatever their size: each costs memory and disk besides its payload. */
export const MAX_UNAPPLIED_ENTRIES = 1_048_576

interface Run {
  readonly first: LogIndex
  readonly last: LogIndex
  readonly bytes: number
}

/** The runs that have reached a stage: how many, counted from the first one, and their bytes. */
interface Stage {
  count: number
  bytes: number
}

/** Read each time, because the limit can change. */
interface BudgetSettings {
  readonly limits: Pick<ResolvedLimits, 'uncommittedBytes'>
}

export class LogBudget {
  readonly #settings: BudgetSettings
  #waitingBytes = 0
  #logBytes = 0
  /** Last index appended since the start; 0 for none. */
  #lastIndex: LogIndex = 0
  #appliedIndex: LogIndex = 0
  /** One run for each append that isn't applied. */
  #runs = new Queue<Run>()
  readonly #persisted: Stage = { count: 0, bytes: 0 }
  readonly #committed: Stage = { count: 0, bytes: 0 }

  constructor(settings: BudgetSettings) {
    this.#settings = settings
  }

  /** Bytes that count against a new proposal. */
  usedBytes(isLeader: boolean): number {
    return this.#waitingBytes + (isLeader ? this.#logBytes : 0)
  }

  /** How many entries were appended since the start and aren't applied. */
  get unappliedEntries(): number {
    return Math.max(0, this.#lastIndex - this.#appliedIndex)
  }

  /** Less than half of the limits is in use, so producers may continue. */
  isHalfFree(isLeader: boolean): boolean {
    const isFewEntries = !isLeader || this.unappliedEntries < MAX_UNAPPLIED_ENTRIES / 2
    return isFewEntries && this.usedBytes(isLeader) < this.#settings.limits.uncommittedBytes / 2
  }

  /** Bytes that may still be proposed, in addition to `extraBytes`. When nothing is in progress, a command of any size is taken (H34). */
  proposableBytes(isLeader: boolean, extraBytes = 0): number {
    // Negative, so that even an empty command is refused.
    if (isLeader && this.unappliedEntries >= MAX_UNAPPLIED_ENTRIES) return -1
    return this.#remaining(this.usedBytes(isLeader) + extraBytes)
  }

  /** Bytes of entries that may still be received from a leader, in addition to `extraBytes`. */
  receivableBytes(extraBytes = 0): number {
    return this.#remaining(this.#logBytes - this.#persisted.bytes + this.#committed.bytes + extraBytes)
  }

  /** A proposal waits to be appended, or was forwarded to the leader. */
  addWaiting(bytes: number): void {
    this.#waitingBytes += bytes
  }

  removeWaiting(bytes: number): void {
    this.#waitingBytes -= bytes
  }

  /** Entries were appended to the log. They replace whatever it held from the first of them on. */
  append(entries: readonly LogEntry[]): void {
    const first = entries[0]
    if (first === undefined) return
    this.#truncate(first.index)
    if (this.#lastIndex === 0) this.#appliedIndex = first.index - 1
    this.#lastIndex = first.index + entries.length - 1
    let bytes = 0
    for (const entry of entries) bytes += entry.data.length
    this.#push({ first: first.index, last: first.index + entries.length - 1, bytes })
    // The rest of a run that was cut may already be applied, and nobody would report that again.
    this.applied(this.#appliedIndex)
  }

  /** Everything up to `index` is durable. */
  persisted(index: LogIndex): void {
    this.#advance(this.#persisted, index)
  }

  /** Everything up to `index` is committed. */
  committed(index: LogIndex): void {
    this.#advance(this.#committed, index)
  }

  /** Everything up to `index` is applied. */
  applied(index: LogIndex): void {
    this.#appliedIndex = Math.max(this.#appliedIndex, index)
    this.#advance(this.#persisted, index)
    this.#advance(this.#committed, index)
    for (let run = this.#runs.first; run !== undefined && run.last <= index; run = this.#runs.first) {
      this.#runs.shift()
      this.#logBytes -= run.bytes
      leave(this.#persisted, run)
      leave(this.#committed, run)
    }
  }

  /** The log was replaced by a snapshot of `index`, which is applied. */
  reset(index: LogIndex): void {
    this.#runs = new Queue()
    this.#logBytes = 0
    for (const stage of [this.#persisted, this.#committed]) {
      stage.count = 0
      stage.bytes = 0
    }
    this.#lastIndex = index
    this.#appliedIndex = index
  }

  #remaining(usedBytes: number): number {
    return usedBytes === 0 ? Number.POSITIVE_INFINITY : Math.max(0, this.#settings.limits.uncommittedBytes - usedBytes)
  }

  #advance(stage: Stage, index: LogIndex): void {
    for (
      let run = this.#runs.at(stage.count);
      run !== undefined && run.last <= index;
      run = this.#runs.at(stage.count)
    ) {
      stage.count += 1
      stage.bytes += run.bytes
    }
  }

  #truncate(index: LogIndex): void {
    for (let tail = this.#runs.last; tail !== undefined && tail.last >= index; tail = this.#runs.last) {
      this.#pop(tail)
      // Only the size of the whole run is known, so the rest of a cut run counts in full until it is applied.
      if (tail.first < index) this.#push({ first: tail.first, last: index - 1, bytes: tail.bytes })
    }
  }

  #pop(tail: Run): void {
    this.#runs.pop()
    this.#logBytes -= tail.bytes
    for (const stage of [this.#persisted, this.#committed]) if (stage.count > this.#runs.size) leave(stage, tail)
  }

  #push(run: Run): void {
    if (run.bytes === 0) return
    this.#runs.push(run)
    this.#logBytes += run.bytes
  }
}

function leave(stage: Stage, { bytes }: Run): void {
  stage.count -= 1
  stage.bytes -= bytes
}
