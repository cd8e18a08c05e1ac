// Determines how much of the log is kept after a snapshot: the policy's trailing entries, by default as many as are
// cheaper to replay than a snapshot, plus more for a peer that is catching up, each within a byte limit (H86). Less is
// kept when disk space is short. This file counts the bytes as they are applied; the core decides which entries
// the peers need.
import type { LogIndex } from '../../core/types.js'
import { MARGIN_SHARE } from '../../base/volume-shares.js'
import { ENTRY_COST_BYTES, type ResolvedSnapshotPolicy, trailingBytesOf } from '../options/snapshot-policy.js'
import type { NodeRules } from '../rules/node-rules.js'
import type { DiskSpace } from '../free-space/disk-space.js'
import { LogCosts } from './log-costs.js'

const MIB = 1024 * 1024

/**
 * The log that is kept even on a full disk, in bytes: by every node, and for a peer that needs it. Without it, a
 * follower that is only a moment behind would need a snapshot, for which there is no space.
 */
export const KEPT_ON_FULL_DISK: { readonly bytes: number; readonly bytesForPeers: number } = {
  bytes: MIB,
  bytesForPeers: 16 * MIB,
}
/** Between snapshots, the log is compacted once this share of it can go, unless disk space requires it sooner. */
const COMPACTION_SHARE = 1 / 8
/** Even for disk space, it waits until this much can go, or every few entries would cause a compaction. */
const LEAST_STEP_BYTES = MIB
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
  readonly rules: Pick<NodeRules, 'compactableIndex' | 'bytesKeptForPeers'>
  readonly state: { readonly log: { readonly baseIndex: LogIndex; readonly lastIndex: LogIndex } }
  readonly diskSpace: Pick<DiskSpace, 'spareBytes' | 'spareBesideSnapshotBytes' | 'reserveBytes'>
}

/** The state of the stores at startup. */
interface Beginning {
  /** Index of the snapshot; 0 if there is none. */
  readonly snapshotIndex: LogIndex
  /** Size of the whole log; 0 if the store doesn't report it. */
  readonly logBytes: number
}

/** What the policy retains before one snapshot, as of the moment when that snapshot began. */
export interface Trailing {
  readonly lastIncludedIndex: LogIndex
  /** The index up to which the policy's limits allow compaction. A large state may keep earlier entries. */
  readonly allowedIndex: LogIndex
  /** The index up to which limits that the user has set require compaction. */
  readonly requiredIndex: LogIndex
  /** The index up to which the log exceeds the limit for lagging peers. */
  readonly expendableIndex: LogIndex
}

/** The sizes that the log is measured against, in bytes. */
export interface StateSizes {
  /** Size of the state, in memory or on disk; Infinity until it has been measured. */
  readonly stateBytes: number
  /** Disk space that a full snapshot would still take. */
  readonly neededBytes: number
}

/** The fields of the core's `snapshotTaken` event. */
export interface CompactionLimits {
  readonly lastIncludedIndex: LogIndex
  readonly compactableIndex: LogIndex
  readonly expendableIndex: LogIndex
}

/** Whether the disk is so near its reserve, or the space of the next snapshot, that log and snapshots kept for peers must go. */
export function isDiskShort(diskSpace: RetentionRuntime['diskSpace']): boolean {
  return Math.min(diskSpace.spareBytes, diskSpace.spareBesideSnapshotBytes) < diskSpace.reserveBytes * MARGIN_SHARE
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
  #costs: LogCosts
  /** What is retained before the latest snapshot. */
  #latest: Trailing

  constructor(runtime: RetentionRuntime, beginning: Beginning) {
    const { snapshotIndex, logBytes } = beginning
    const { baseIndex, lastIndex } = runtime.state.log
    const policy = runtime.settings.snapshot
    this.#runtime = runtime
    this.#trailing = new LogTail(beginning)
    this.#forPeers = new LogTail(beginning)
    // The entries before the snapshot are never read at startup, so they are assumed to be of the log's average size.
    const entryCost = Math.max(ENTRY_COST_BYTES, logBytes / Math.max(1, lastIndex - baseIndex))
    const cost = snapshotIndex * ENTRY_COST_BYTES
    this.#costs = new LogCosts(Math.min(baseIndex, snapshotIndex), cost - (snapshotIndex - baseIndex) * entryCost)
    this.#costs.extend(snapshotIndex, cost)
    const byDefault = Math.max(snapshotIndex - policy.trailingEntries, this.#costs.baseWithin(policy.trailingBytes))
    const allowedIndex = policy.isGiven.trailingEntries || policy.isGiven.trailingBytes ? 0 : byDefault
    this.#latest = { lastIncludedIndex: snapshotIndex, allowedIndex, requiredIndex: 0, expendableIndex: 0 }
  }

  /** Call it several times for each of the `SAMPLES_PER_LIMIT` samples. */
  onApplied(applied: Applied, stateBytes: number): void {
    const { settings, rules } = this.#runtime
    // By default, `#limits` accounts for the state's size at each compaction, so that the log shrinks with the state.
    const scaleBytes = settings.snapshot.isGiven.trailingEntries ? stateBytes : 0
    this.#trailing.extend(applied, trailingBytesOf(settings.snapshot, scaleBytes))
    const limitBytes = rules.bytesKeptForPeers(Math.max(stateBytes, this.bytesForPeers))
    this.#forPeers.extend(applied, limitBytes, Number.isFinite(limitBytes) ? limitBytes : rules.bytesKeptForPeers(0))
    const { appliedIndex: index, appliedWeight: weight = index } = applied
    if (weight !== index) this.#sampleWeight(index, weight)
    this.#costs.extend(index, costOf(applied))
  }

  /** Called when a snapshot of the applied state begins. Pass the result to `taken`. */
  began(applied: Applied, stateBytes: number): Trailing {
    this.onApplied(applied, stateBytes)
    const { settings, rules } = this.#runtime
    const { trailingEntries, isGiven } = settings.snapshot
    const { appliedIndex: lastIncludedIndex } = applied
    const byEntries = Math.max(this.#weights[0]?.index ?? 0, lastIncludedIndex - trailingEntries)
    const byBytes = this.#trailing.baseIndex
    const allowedIndex = rules.compactableIndex({ byEntries, byBytes })
    const byGivenBytes = isGiven.trailingBytes ? Math.min(allowedIndex, byBytes) : 0
    const requiredIndex = isGiven.trailingEntries ? allowedIndex : byGivenBytes
    return { lastIncludedIndex, allowedIndex, requiredIndex, expendableIndex: this.#forPeers.baseIndex }
  }

  /** Called when a local snapshot is durable. Returns how far the log may be compacted. */
  taken(trailing: Trailing, sizes: StateSizes): CompactionLimits {
    this.#latest = trailing
    return this.#limits(sizes)
  }

  /** Called when the leader's snapshot has replaced the log. */
  installed(lastIncludedIndex: LogIndex, applied: Applied): void {
    this.#costs = new LogCosts(applied.appliedIndex, costOf(applied))
    this.#latest = { lastIncludedIndex, allowedIndex: 0, requiredIndex: 0, expendableIndex: 0 }
  }

  /**
   * Returns the limits for the latest snapshot if they have moved far enough from `current`, because the log has grown,
   * the state has shrunk or the disk has filled; otherwise null.
   */
  tighterLimits(current: Omit<CompactionLimits, 'lastIncludedIndex'>, sizes: StateSizes): CompactionLimits | null {
    const limits = this.#limits(sizes)
    const freedBy = (key: keyof typeof current): number =>
      this.#costs.after(current[key]) - this.#costs.after(limits[key])
    if (freedBy('expendableIndex') >= LEAST_STEP_BYTES) return limits
    const isForDisk = this.indexByDisk(sizes) > current.compactableIndex
    const stepBytes = isForDisk ? LEAST_STEP_BYTES : this.#costs.after(current.compactableIndex) * COMPACTION_SHARE
    return limits.compactableIndex > current.compactableIndex && freedBy('compactableIndex') >= stepBytes
      ? limits
      : null
  }

  /**
   * Returns the index up to which the log must be compacted for the sake of disk space, whether or not a snapshot
   * covers it. The log takes at most half of the space that would be free beyond twice the reserve. It also
   * leaves space for a full snapshot, unless that wouldn't fit anyway: then only the log lets a follower catch up.
   */
  indexByDisk({ neededBytes }: StateSizes): LogIndex {
    const { diskSpace, state } = this.#runtime
    if (diskSpace.spareBytes === Number.POSITIVE_INFINITY) return 0
    const usableBytes = this.#costs.after(state.log.baseIndex) + diskSpace.spareBytes
    const halfBytes = (usableBytes - diskSpace.reserveBytes) / 2
    const besideSnapshotBytes = usableBytes - neededBytes - diskSpace.reserveBytes * MARGIN_SHARE
    const limitBytes = besideSnapshotBytes > 0 ? Math.min(halfBytes, besideSnapshotBytes) : halfBytes
    return this.#costs.baseWithin(Math.max(limitBytes, KEPT_ON_FULL_DISK.bytes))
  }

  #limits(sizes: StateSizes): CompactionLimits {
    const { diskSpace, state } = this.#runtime
    const { lastIncludedIndex, allowedIndex, requiredIndex, expendableIndex } = this.#latest
    this.#costs.compacted(state.log.baseIndex)
    const byPolicy = Math.max(requiredIndex, Math.min(allowedIndex, this.#costs.baseWithin(sizes.stateBytes)))
    const despitePeers = isDiskShort(diskSpace) ? this.#costs.baseWithin(KEPT_ON_FULL_DISK.bytesForPeers) : 0
    return {
      lastIncludedIndex,
      compactableIndex: Math.min(lastIncludedIndex, Math.max(byPolicy, this.indexByDisk(sizes))),
      expendableIndex: Math.min(lastIncludedIndex, Math.max(expendableIndex, despitePeers)),
    }
  }

  #sampleWeight(index: LogIndex, weight: number): void {
    const { trailingEntries } = this.#runtime.settings.snapshot
    const samples = this.#weights
    if (weight - (samples.at(-1)?.weight ?? 0) > trailingEntries / SAMPLES_PER_LIMIT) samples.push({ index, weight })
    while (samples[1] !== undefined && weight - samples[1].weight >= trailingEntries) samples.shift()
  }
}

/** Returns the cost of replaying everything applied so far, in bytes of snapshot. Only differences are meaningful. */
function costOf({ appliedIndex, appliedBytes, appliedWeight = appliedIndex }: Applied): number {
  return appliedBytes + appliedWeight * ENTRY_COST_BYTES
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
    if (appliedBytes - (samples.at(-1) as Applied).appliedBytes > scaleBytes / SAMPLES_PER_LIMIT) {
      samples.push({ appliedIndex, appliedBytes })
    }
    while (appliedBytes - (samples[0] as Applied).appliedBytes > limitBytes) samples.shift()
  }
}
