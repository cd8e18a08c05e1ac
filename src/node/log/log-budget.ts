// Accounts for the bytes that a node has accepted but not finished processing (H33). Clients may propose whatever
// remains of `limits.uncommittedBytes` after the queued proposals and, on a leader, the unapplied entries. A follower's
// receive budget counts only work that it can finish on its own: writing and applying. Durable but uncommitted entries
// are excluded, because committing them may require the very entries that would be rejected.
import type { LogEntry, LogIndex } from '../../core/types.js'
import type { ResolvedLimits } from '../options/limits.js'
import { Queue } from '../../base/queue.js'

/**
 * Maximum number of unapplied entries on a leader, regardless of size, since each costs memory and disk beyond its
 * payload.
 */
export const MAX_UNAPPLIED_ENTRIES = 1_048_576

interface Run {
  readonly first: LogIndex
  readonly last: LogIndex
  readonly bytes: number
}

/** Number and total size of the oldest appended batches (`Run`s) that are already persisted, or already committed. */
interface Stage {
  count: number
  bytes: number
}

/** The settings are read on every use, because the limit can be reconfigured. */
interface BudgetSettings {
  readonly limits: Pick<ResolvedLimits, 'uncommittedBytes'>
}

export class LogBudget {
  readonly #settings: BudgetSettings
  /** A limit below `limits.uncommittedBytes` for new proposals, set by `OverloadLimit`; null if there is none. */
  overloadLimitBytes: number | null = null
  #waitingBytes = 0
  #logBytes = 0
  /** Last index appended since startup; 0 if none. */
  #lastIndex: LogIndex = 0
  #appliedIndex: LogIndex = 0
  /** The index range and size of each appended batch that hasn't been applied yet. */
  #runs = new Queue<Run>()
  readonly #persisted: Stage = { count: 0, bytes: 0 }
  readonly #committed: Stage = { count: 0, bytes: 0 }

  constructor(settings: BudgetSettings) {
    this.#settings = settings
  }

  /**
   * Returns how much of `limits.uncommittedBytes` is in use: the waiting proposals and, on a leader, the unapplied
   * entries.
   */
  usedBytes(isLeader: boolean): number {
    return this.#waitingBytes + (isLeader ? this.#logBytes : 0)
  }

  /** Number of entries appended since startup that haven't been applied. */
  get unappliedEntries(): number {
    return Math.max(0, this.#lastIndex - this.#appliedIndex)
  }

  /** Payload of the entries that aren't durable yet, in bytes. */
  get unpersistedBytes(): number {
    return this.#logBytes - this.#persisted.bytes
  }

  /** Whether usage is below half of each limit, so that producers may resume. */
  isHalfFree(isLeader: boolean): boolean {
    const isFewEntries = !isLeader || this.unappliedEntries < MAX_UNAPPLIED_ENTRIES / 2
    const limitBytes = Math.min(
      this.#settings.limits.uncommittedBytes,
      this.overloadLimitBytes ?? Number.POSITIVE_INFINITY,
    )
    return isFewEntries && this.usedBytes(isLeader) < limitBytes / 2
  }

  /**
   * Returns the bytes that may still be proposed, beyond `extraBytes`. When nothing is in progress, a command of any
   * size is accepted (H34).
   */
  proposableBytes(isLeader: boolean, extraBytes = 0): number {
    // With too many unapplied entries, return -1 rather than 0, so that even an empty command is refused.
    if (isLeader && this.unappliedEntries >= MAX_UNAPPLIED_ENTRIES) return -1
    return this.#remaining(this.usedBytes(isLeader) + extraBytes)
  }

  /** Returns the bytes that may still be received, beyond `extraBytes`. An entry to write and apply counts once. */
  receivableBytes(extraBytes = 0): number {
    return this.#remaining(this.unpersistedBytes + Math.min(this.#committed.bytes, this.#persisted.bytes) + extraBytes)
  }

  /** Counts a proposal that is waiting to be appended, or was forwarded to the leader. */
  addWaiting(bytes: number): void {
    this.#waitingBytes += bytes
  }

  removeWaiting(bytes: number): void {
    this.#waitingBytes -= bytes
  }

  /** Counts entries appended to the log. They replace any existing entries from their first index onward. */
  append(entries: readonly LogEntry[]): void {
    const first = entries[0]
    if (first === undefined) return
    this.#truncate(first.index)
    // Entries from before a restart aren't counted, so they pass for applied until they are replaced.
    if (this.#lastIndex === 0 || first.index <= this.#appliedIndex) this.#appliedIndex = first.index - 1
    this.#lastIndex = first.index + entries.length - 1
    let bytes = 0
    for (const entry of entries) bytes += entry.data.length
    this.#push({ first: first.index, last: first.index + entries.length - 1, bytes })
    // Truncation may have shortened a batch to entries that are already applied. Release it now, because those entries
    // won't be reported as applied again.
    this.applied(this.#appliedIndex)
  }

  /** Records that everything up to `index` is durable. */
  persisted(index: LogIndex): void {
    this.#advance(this.#persisted, index)
  }

  /** Records that everything up to `index` is committed. */
  committed(index: LogIndex): void {
    this.#advance(this.#committed, index)
  }

  /** Records that everything up to `index` is applied. */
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

  /** Resets the accounting after an applied snapshot at `index` has replaced the log. */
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
      // Only the total size of a batch is known, so a partly truncated batch keeps its full size until it is applied.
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
