// How much of the log is kept after a snapshot: the trailing entries of the policy, and more for a peer that catches up, each within a
// limit of bytes (H86). Counts the bytes as they are applied; the core decides about entries and peers.
import type { SnapshotTakenEvent } from '../../core/event.js'
import type { LogIndex } from '../../core/types.js'
import { type ResolvedSnapshotPolicy, trailingBytesOf } from '../options/snapshot-policy.js'
import type { NodeRules } from '../rules/node-rules.js'

/**
 * Limit for the payload that is kept for peers, bytes; or twice the size of the snapshot, if that is more. A peer needs what was
 * written since the snapshot that it gets, and what is written during the transfer. Each is at most about as large as the snapshot,
 * unless the peer is too slow ever to catch up (H58).
 */
export const MAX_BYTES_KEPT_FOR_PEERS: number = 128 * 1024 * 1024
/** How many marks fall within a limit. The log may keep up to one such interval less than the limit. */
const MARKS = 64

/** How far the node has applied. */
interface Applied {
  readonly appliedIndex: LogIndex
  /** Payload since the start. */
  readonly appliedBytes: number
}

interface RetentionRuntime {
  /** Read each time, because it can change. */
  readonly settings: { readonly snapshot: ResolvedSnapshotPolicy }
  readonly rules: Pick<NodeRules, 'compactableIndex'>
}

/** What the node began with. */
interface Beginning {
  /** The index of its snapshot; 0 for none. */
  readonly snapshotIndex: LogIndex
  /** Size of its whole log; 0 if the store doesn't know. */
  readonly logBytes: number
}

export class LogRetention {
  readonly #runtime: RetentionRuntime
  readonly #trailing: LogTail
  readonly #forPeers: LogTail

  constructor(runtime: RetentionRuntime, beginning: Beginning) {
    this.#runtime = runtime
    this.#trailing = new LogTail(beginning)
    this.#forPeers = new LogTail(beginning)
  }

  /** Called after each entry. @param snapshotBytes - size of the latest snapshot */
  onApplied(applied: Applied, snapshotBytes: number): void {
    this.#trailing.extend(applied, trailingBytesOf(this.#runtime.settings.snapshot, snapshotBytes))
    this.#forPeers.extend(applied, Math.max(MAX_BYTES_KEPT_FOR_PEERS, 2 * snapshotBytes))
  }

  /** What the log may forget once a snapshot of what is applied now is durable. */
  forgettable(applied: Applied, snapshotBytes: number): Omit<SnapshotTakenEvent, 'type' | 'now'> {
    this.onApplied(applied, snapshotBytes)
    const { settings, rules } = this.#runtime
    const { appliedIndex: lastIncludedIndex } = applied
    const byEntries = Math.max(0, lastIncludedIndex - settings.snapshot.trailingEntries)
    const compactableIndex = rules.compactableIndex({ byEntries, byBytes: this.#trailing.baseIndex })
    return { lastIncludedIndex, compactableIndex, expendableIndex: this.#forPeers.baseIndex }
  }
}

/** The newest applied entries that fit a limit of bytes. */
class LogTail {
  /** Both numbers rise. Never empty. */
  readonly #tags: Applied[]

  /** Nobody has counted the entries before the snapshot. They may be all of the log, so they count as that. */
  constructor({ snapshotIndex, logBytes }: Beginning) {
    this.#tags = [{ appliedIndex: snapshotIndex, appliedBytes: 0 }]
    if (snapshotIndex > 0) this.#tags.unshift({ appliedIndex: 0, appliedBytes: -logBytes })
  }

  /** The entries after this one fit. */
  get baseIndex(): LogIndex {
    return (this.#tags[0] as Applied).appliedIndex
  }

  extend({ appliedIndex, appliedBytes }: Applied, limitBytes: number): void {
    const tags = this.#tags
    if (appliedBytes - (tags.at(-1) as Applied).appliedBytes > limitBytes / MARKS)
      tags.push({ appliedIndex, appliedBytes })
    while (appliedBytes - (tags[0] as Applied).appliedBytes > limitBytes) tags.shift()
  }
}
