// The free space on the log's volume and the size of the states on disk, as cached figures. Both are measured again
// periodically, and sooner under load. This file decides nothing: its callers refuse writes or free space.
import type { Clock } from '../../interfaces/clock.js'
import type { LogStore } from '../../interfaces/log-store.js'
import {
  compactionBytes,
  DELETIONS_SHARE,
  type LevelUse,
  lowestReserveBytes,
  SMALL_COPY_SHARE,
  stateCompactionBytes,
} from './disk-thresholds.js'
import { compactionHeadroomBytes, defaultReserveBytes, FLOOR_SHARE, MARGIN_SHARE } from '../../base/volume-shares.js'
import type { VolumeSpace } from '../../interfaces/volume-space.js'
import type { Settings } from '../options/settings.js'

const MIB = 1024 * 1024
const VOLUME_INTERVAL_MS = 500
const STATES_INTERVAL_MS = 5_000
/** Measuring the states visits every file, so its interval grows by 1 ms for each of this many bytes. */
const STATE_BYTES_PER_MS = MIB
/** A measurement is repeated early once this share of its result (free space, or the states' size) was written. */
const WRITTEN_SHARE = 1 / 16
/** Smaller states are treated as this large, or a fast writer would have them measured continuously. */
const LEAST_STATE_BYTES = 64 * MIB

interface DiskSpaceContext {
  readonly clock: Clock
  readonly settings: Settings
  readonly options: {
    readonly logStore: Pick<LogStore, 'storePlace' | 'stateFolders' | 'sizeBytes'>
    readonly stateMachine: { readonly disks: { readonly hasLevelDb: boolean } | null }
  }
  wake(): void
}

/** A time, and how many bytes have been written by then. */
interface Mark {
  readonly at: number
  readonly writtenBytes: number
}

const NEVER: Mark = { at: Number.NEGATIVE_INFINITY, writtenBytes: 0 }

export class DiskSpace {
  /** The space that may be taken before additions pause for a snapshot. Set by `recordSpareBesideSnapshot`. */
  spareBesideSnapshotBytes: number = Number.POSITIVE_INFINITY
  /** Whether the snapshot store was last seen on another volume than the log. */
  areSnapshotsApart = false
  /** The lowest reserve that is safe to configure. */
  lowestReserveBytes = 0
  readonly #context: DiskSpaceContext
  #volume: VolumeSpace | null = null
  #defaultReserveBytes = 0
  #defaultHeadroomBytes = 0
  /** The space for a compaction of a log with an enlarged write buffer. Like that buffer, it is fixed at startup. */
  #logCompactionBytes: number | undefined
  /** The part of that space which the databases are large enough to need. */
  #neededLogCompactionBytes = 0
  #stateBytes = 0
  /** `#writtenBytes` when the states were measured. */
  #statesWrittenBytes = 0
  /** Size of the snapshot being written: now, and when the volume was measured. */
  #sinkBytes = 0
  #borrowedBytes = 0
  /** `#writtenBytes` when a measurement last found the node above its floor, or newly below it. */
  #aboveFloorWrittenBytes = 0
  /** `#writtenBytes` when additions last weren't paused. */
  #unpausedWrittenBytes = 0
  /** The space that the last refused snapshot needed, and the states' size then. */
  #refused = { sizeBytes: 0, stateBytes: 0 }
  #writtenBytes = 0
  /** The part of `#writtenBytes` that hadn't reached the disk at the last `poll`. */
  #pendingBytes = 0
  #volumeMark = NEVER
  /** A measurement is repeated once either figure of its mark is reached. */
  #volumeDue = NEVER
  #statesDue = NEVER
  #measuringVolume: Promise<void> | null = null
  #measuringStates: Promise<void> | null = null

  constructor(context: DiskSpaceContext) {
    this.#context = context
  }

  /** Free bytes at the last measurement, less those written since; Infinity if the store doesn't report its space. */
  get freeBytes(): number {
    if (this.#volume === null) return Number.POSITIVE_INFINITY
    return Math.max(0, this.volumeFreeBytes - this.headroomBytes)
  }

  /** Like `freeBytes`, but with the headroom, as `df` shows it. */
  get volumeFreeBytes(): number {
    if (this.#volume === null) return Number.POSITIVE_INFINITY
    return Math.max(0, this.#volume.freeBytes - (this.#writtenBytes - this.#volumeMark.writtenBytes))
  }

  /** Space that a snapshot in progress took at the last measurement. It returns when that snapshot ends. */
  get borrowedBytes(): number {
    return this.#borrowedBytes
  }

  /** Bytes that the node leaves free; 0 if the store doesn't report its space. */
  get reserveBytes(): number {
    return this.#volume === null ? 0 : (this.#context.settings.limits.diskReserveBytes ?? this.#defaultReserveBytes)
  }

  /** Free bytes beyond the reserve. Negative once the reserve is in use. */
  get spareBytes(): number {
    return this.freeBytes - this.reserveBytes
  }

  /** Bytes that may still be written before the node stops accepting entries. */
  get aboveFloorBytes(): number {
    const { reserveBytes } = this
    if (reserveBytes === 0) return Number.POSITIVE_INFINITY
    // Headroom that a snapshot has borrowed counts as free, so that deletions pass. A heavy load ends that, because it
    // causes the compactions that the headroom is for.
    const isLight = this.#writtenBytes - this.#aboveFloorWrittenBytes < reserveBytes * DELETIONS_SHARE
    const headroomBytes = Math.max(0, this.headroomBytes - (isLight ? this.#borrowedBytes : 0))
    return this.volumeFreeBytes - headroomBytes - reserveBytes * FLOOR_SHARE
  }

  /**
   * Bytes that the node may still accept from its peers. A majority with more space doesn't pause its additions, so this
   * node must itself keep them from taking the space of its next snapshot.
   */
  get acceptableBytes(): number {
    if (this.#volume === null) return Number.POSITIVE_INFINITY
    const deletionBytes = this.reserveBytes * DELETIONS_SHARE - (this.#writtenBytes - this.#unpausedWrittenBytes)
    return Math.min(this.aboveFloorBytes, Math.max(0, this.spareBesideSnapshotBytes) + deletionBytes)
  }

  /** The size up to which a copy of the states on disk may use the reserve. It never makes the node `full`. */
  get smallCopyBytes(): number {
    const bytes = this.volumeFreeBytes * SMALL_COPY_SHARE
    return this.isFull ? bytes : Math.min(bytes, this.aboveFloorBytes)
  }

  /** Whether the node has too little space to accept entries. */
  get isFull(): boolean {
    return this.aboveFloorBytes <= 0
  }

  /** Payload of all entries appended since startup, and what the states on disk wrote beyond that, in bytes. */
  get writtenBytes(): number {
    return this.#writtenBytes
  }

  /** Size of the states on disk; 0 if there are none, or if their size is unknown. */
  get stateBytes(): number {
    return this.#stateBytes
  }

  /** The space that the last refused snapshot needed, reduced in proportion if the states have shrunk since. */
  get refusedSnapshotBytes(): number {
    const { sizeBytes, stateBytes } = this.#refused
    return this.#stateBytes < stateBytes ? (sizeBytes * this.#stateBytes) / stateBytes : sizeBytes
  }

  /** Records the least space that a refused snapshot needs. Pass 0 once a snapshot has fitted. */
  recordRefusedSnapshot(sizeBytes: number): void {
    this.#refused = { sizeBytes, stateBytes: this.#stateBytes }
  }

  /**
   * The space kept for LevelDB's compactions, beside the reserve. A configured reserve gets headroom only if it was
   * lowered after startup, and is now too small for the log's write buffer.
   */
  get headroomBytes(): number {
    const { diskReserveBytes } = this.#context.settings.limits
    if (diskReserveBytes === undefined) return this.#defaultHeadroomBytes
    if (diskReserveBytes === 0) return 0
    return Math.max(0, this.#neededLogCompactionBytes - Math.floor(diskReserveBytes * FLOOR_SHARE))
  }

  /** Returns the bytes that the node leaves free on a volume. */
  reserveOf(volume: VolumeSpace): number {
    return this.#context.settings.limits.diskReserveBytes ?? defaultReserveBytes(volume)
  }

  /** Called whenever the snapshot policy is checked. */
  recordSpareBesideSnapshot(bytes: number): void {
    if (Math.max(bytes, this.spareBesideSnapshotBytes) > 0) this.#unpausedWrittenBytes = this.#writtenBytes
    this.spareBesideSnapshotBytes = bytes
  }

  /** The stores don't name their volumes, so this compares sizes. On ZFS, one volume's size varies a little. */
  recordSnapshotVolume({ totalBytes }: VolumeSpace): void {
    this.areSnapshotsApart = Math.abs(totalBytes - (this.#volume?.totalBytes ?? totalBytes)) > totalBytes * MARGIN_SHARE
  }

  /** Records the size of the snapshot being written. Pass 0 once it is committed or removed. */
  recordSnapshotProgress(sizeBytes: number): void {
    this.#sinkBytes = this.areSnapshotsApart ? 0 : sizeBytes
    if (sizeBytes === 0 && this.#borrowedBytes > 0) this.#volumeDue = NEVER
  }

  /** Counts bytes that are about to be written, so that a fast writer can't outrun the measurements. */
  recordWrite(sizeBytes: number): void {
    this.#writtenBytes += sizeBytes
  }

  /**
   * Begins the measurements that are due. Called at the end of each turn.
   * @param pendingBytes - payload of the entries that still wait for the disk, which a measurement can't see
   * @param now - a recent reading of the clock
   */
  poll(pendingBytes = 0, now: number = this.#context.clock.now()): void {
    this.#pendingBytes = pendingBytes
    const { logStore } = this.#context.options
    const isVolumeDue = now >= this.#volumeDue.at || this.#writtenBytes >= this.#volumeDue.writtenBytes
    if (isVolumeDue && logStore.storePlace?.space !== undefined) void this.refreshVolume()
    const areStatesDue = now >= this.#statesDue.at || this.#writtenBytes >= this.#statesDue.writtenBytes
    if (areStatesDue && logStore.stateFolders?.sizeBytes !== undefined) void this.#measureStates()
  }

  /** Measures now, or waits for the measurements in progress. Never rejects. */
  async refresh(): Promise<void> {
    await Promise.all([this.refreshVolume(), this.#measureStates()])
  }

  /** Resolves to the space on the log's volume right now; null if unknown. */
  async measure(): Promise<VolumeSpace | null> {
    const volume = await orNull(() => this.#context.options.logStore.storePlace?.space?.())
    return isPlausible(volume) ? volume : null
  }

  /** Like `refresh`, but leaves out the states, whose measurement may take seconds. */
  refreshVolume(): Promise<void> {
    const mark = this.#mark(this.#pendingBytes)
    const sinkBytes = this.#sinkBytes
    this.#measuringVolume ??= this.measure().then((volume) => {
      const wasShort = this.spareBytes < 0
      if (this.freeBytes > this.reserveBytes * FLOOR_SHARE) this.#aboveFloorWrittenBytes = this.#writtenBytes
      // The snapshot may have grown or ended during the measurement.
      this.#borrowedBytes = Math.max(sinkBytes, this.#sinkBytes)
      this.#measuringVolume = null
      this.#volumeMark = mark
      this.#volume = volume
      this.#updateThresholds()
      this.#volumeDue = dueAfter(mark, VOLUME_INTERVAL_MS, this.freeBytes)
      if (wasShort || this.spareBytes < 0) this.#context.wake()
    })
    return this.#measuringVolume
  }

  #updateThresholds(): void {
    const volume = this.#volume
    if (volume === null) return
    const use = this.#levelUse()
    this.#defaultReserveBytes = defaultReserveBytes(volume)
    this.lowestReserveBytes = lowestReserveBytes(volume, use)
    if (use === undefined) return
    this.#defaultHeadroomBytes = compactionHeadroomBytes(volume, compactionBytes(volume, use))
    if (!use.hasLevelState || use.logBufferBytes === 0) return
    // The buffer is sized for a compaction of 12 buffers. The usual one takes 4, so half of that space suffices, and
    // lowering the reserve still lets a full node resume.
    const floorBytes = (this.#context.settings.limits.diskReserveBytes || Number.POSITIVE_INFINITY) * FLOOR_SHARE
    this.#logCompactionBytes ??= Math.floor(Math.min(floorBytes, stateCompactionBytes(volume)) / 2)
    this.#neededLogCompactionBytes = Math.min(this.#logCompactionBytes, compactionBytes(volume, use))
  }

  /** Undefined if the node has no LevelDB. */
  #levelUse(): LevelUse | undefined {
    const { logStore, stateMachine } = this.#context.options
    const hasLevelState = stateMachine.disks?.hasLevelDb === true
    const logBufferBytes: number = Object(logStore.storePlace).levelBufferBytes ?? 0
    if (!hasLevelState && logBufferBytes === 0) return undefined
    // An open LevelDB always has files, so a size of 0 means that they weren't found.
    const stateBytes = (this.#stateBytes || Number.POSITIVE_INFINITY) + this.#writtenBytes - this.#statesWrittenBytes
    const logBytes = logBufferBytes === 0 ? 0 : (logStore.sizeBytes ?? Number.POSITIVE_INFINITY)
    return { hasLevelState, databaseBytes: stateBytes + logBytes, logBufferBytes }
  }

  #measureStates(): Promise<void> {
    const { stateFolders } = this.#context.options.logStore
    const mark = this.#mark(0)
    this.#measuringStates ??= orNull(() => stateFolders?.sizeBytes?.()).then((sizeBytes) => {
      this.#measuringStates = null
      this.#stateBytes = sizeBytes ?? 0
      this.#statesWrittenBytes = mark.writtenBytes
      this.#updateThresholds()
      const intervalMs = STATES_INTERVAL_MS + this.#stateBytes / STATE_BYTES_PER_MS
      this.#statesDue = dueAfter(mark, intervalMs, Math.max(this.#stateBytes, LEAST_STATE_BYTES))
    })
    return this.#measuringStates
  }

  #mark(pendingBytes: number): Mark {
    return { at: this.#context.clock.now(), writtenBytes: this.#writtenBytes - pendingBytes }
  }
}

function dueAfter({ at, writtenBytes }: Mark, intervalMs: number, sizeBytes: number): Mark {
  return { at: at + intervalMs, writtenBytes: writtenBytes + Math.max(sizeBytes * WRITTEN_SHARE, MIB / 4) }
}

/** Whether a store's report can be true. A wrong one must not make the node refuse writes. */
export function isPlausible(volume: VolumeSpace | null): volume is VolumeSpace {
  return volume !== null && volume.totalBytes > 0 && volume.freeBytes >= 0
}

/** Resolves to the result of an optional measurement; null if it is missing or fails. */
export async function orNull<T>(measure: () => Promise<T | null> | undefined): Promise<T | null> {
  try {
    return (await measure()) ?? null
  } catch {
    return null
  }
}
