// Determines how much of the log is kept after a snapshot: the policy's trailing entries, plus more for a peer that is
// catching up, each within a byte limit (H86). This file counts the bytes as they are applied; the core decides which
// entries the peers need.
import type { SnapshotTakenEvent } from '../../core/event.js'
import type { LogIndex } from '../../core/types.js'
import { type ResolvedSnapshotPolicy, trailingBytesOf } from '../options/snapshot-policy.js'
import type { NodeRules } from '../rules/node-rules.js'

/**
 * Maximum payload kept for lagging peers, in bytes; raised to twice the snapshot size if that is more. A peer needs the
 * entries written since the snapshot that it receives, plus those written during the transfer. Each part is at most
 * about as large as the snapshot, unless the peer is too slow ever to catch up (H58).
 */
export const MAX_BYTES_KEPT_FOR_PEERS: number = 128 * 1024 * 1024
/**
 * Sampling resolution: an (index, bytes) sample is taken each time 1/64 of the retention byte limit has been applied.
 * The log may therefore keep up to that much less than the limit.
 */
const SAMPLES_PER_LIMIT = 64

/** How far this node has applied the log, as an index and in bytes. */
interface Applied {
  readonly appliedIndex: LogIndex
  /** Total payload of the entries applied since startup, in bytes. */
  readonly appliedBytes: number
  /** Number of entries applied, counting each command of a batch as an entry. @defaultValue `appliedIndex` */
  readonly appliedWeight?: number
}

interface RetentionRuntime {
  /** The settings are read on every use, because they can be reconfigured. */
  readonly settings: { readonly snapshot: ResolvedSnapshotPolicy }
  readonly rules: Pick<NodeRules, 'compactableIndex' | 'leastBytesForPeers'>
}

/** The state of the stores at startup. */
interface Beginning {
  /** Index of the snapshot; 0 if there is none. */
  readonly snapshotIndex: LogIndex
  /** Size of the whole log; 0 if the store doesn't report it. */
  readonly logBytes: number
}

export class LogRetention {
  /** Size of the snapshot that a peer would get, if that differs from the latest snapshot. Infinity while it is being written. */
  bytesForPeers = 0
  readonly #runtime: RetentionRuntime
  readonly #trailing: LogTail
  readonly #forPeers: LogTail
  /**
   * Samples of the number of commands applied up to an index, taken once a batched entry has been applied. About
   * `trailingEntries` commands were applied after the oldest sample. Never empty.
   */
  readonly #weights: { readonly index: LogIndex; readonly weight: number }[] = [{ index: 0, weight: 0 }]

  constructor(runtime: RetentionRuntime, beginning: Beginning) {
    this.#runtime = runtime
    this.#trailing = new LogTail(beginning)
    this.#forPeers = new LogTail(beginning)
  }

  /** Called after each entry. @param snapshotBytes - size of the latest snapshot */
  onApplied(applied: Applied, snapshotBytes: number): void {
    this.#trailing.extend(applied, trailingBytesOf(this.#runtime.settings.snapshot, snapshotBytes))
    const leastBytes = this.#runtime.rules.leastBytesForPeers(MAX_BYTES_KEPT_FOR_PEERS)
    const limitBytes = Math.max(leastBytes, 2 * snapshotBytes, 2 * this.bytesForPeers)
    this.#forPeers.extend(applied, limitBytes, Number.isFinite(limitBytes) ? limitBytes : leastBytes)
    const { appliedIndex: index, appliedWeight: weight = index } = applied
    if (weight !== index) this.#sampleWeight(index, weight)
  }

  /** Returns how far the log may be compacted once a snapshot of the currently applied state is durable. */
  compactionLimits(applied: Applied, snapshotBytes: number): Omit<SnapshotTakenEvent, 'type' | 'now'> {
    this.onApplied(applied, snapshotBytes)
    const { settings, rules } = this.#runtime
    const { appliedIndex: lastIncludedIndex } = applied
    const byEntries = Math.max(this.#weights[0]?.index ?? 0, lastIncludedIndex - settings.snapshot.trailingEntries)
    const compactableIndex = rules.compactableIndex({ byEntries, byBytes: this.#trailing.baseIndex })
    return { lastIncludedIndex, compactableIndex, expendableIndex: this.#forPeers.baseIndex }
  }

  #sampleWeight(index: LogIndex, weight: number): void {
    const { trailingEntries } = this.#runtime.settings.snapshot
    const samples = this.#weights
    if (weight - (samples.at(-1)?.weight ?? 0) > trailingEntries / SAMPLES_PER_LIMIT) samples.push({ index, weight })
    while (samples[1] !== undefined && weight - samples[1].weight >= trailingEntries) samples.shift()
  }
}

/** Tracks the newest applied entries that fit within a byte limit. */
class LogTail {
  /** Samples of the apply progress, increasing in both index and bytes. Never empty. */
  readonly #samples: Applied[]

  /**
   * The size of the entries before the snapshot is unknown, so they are conservatively counted as the size of the whole
   * log.
   */
  constructor({ snapshotIndex, logBytes }: Beginning) {
    this.#samples = [{ appliedIndex: snapshotIndex, appliedBytes: 0 }]
    if (snapshotIndex > 0) this.#samples.unshift({ appliedIndex: 0, appliedBytes: -logBytes })
  }

  /** The index up to which the log must be compacted for the remaining entries to fit within the byte limit. */
  get baseIndex(): LogIndex {
    return (this.#samples[0] as Applied).appliedIndex
  }

  /** @param scaleBytes - the byte limit from which the distance between two samples is derived */
  extend({ appliedIndex, appliedBytes }: Applied, limitBytes: number, scaleBytes = limitBytes): void {
    const samples = this.#samples
    if (appliedBytes - (samples.at(-1) as Applied).appliedBytes > scaleBytes / SAMPLES_PER_LIMIT)
      samples.push({ appliedIndex, appliedBytes })
    while (appliedBytes - (samples[0] as Applied).appliedBytes > limitBytes) samples.shift()
  }
}
