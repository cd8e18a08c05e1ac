// Wraps a snapshot store, so that a snapshot fails before it fills the disk. The space is checked before the first
// chunk and again while the snapshot is written. The caller aborts a sink that fails, which frees what it wrote.
import { isNonRetaining, markNonRetaining } from '../../base/buffers.js'
import { RaftError } from '../../base/errors.js'
import type { SnapshotSink, SnapshotStore, StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import { SMALL_COPY_SHARE, SNAPSHOT_FLOOR_SHARE } from '../free-space/disk-thresholds.js'
import { MARGIN_SHARE } from '../../base/volume-shares.js'
import type { VolumeSpace } from '../../interfaces/volume-space.js'
import { ignore } from '../../base/promises.js'
import { type DiskSpace, isPlausible, orNull } from '../free-space/disk-space.js'
import { enlargementAdvice } from '../free-space/space-advice.js'
import { mebibytes } from '../free-space/space-status.js'

/** The space is checked again after this share of the reserve has been written. */
const CHECK_SHARE = 1 / 32
/**
 * The least share of the states' size on disk that their snapshot is assumed to take. Their files also hold indexes and
 * deleted data, so the full size would refuse snapshots that fit.
 */
const LEAST_SNAPSHOT_SHARE = 1 / 2

interface ReservingContext {
  readonly diskSpace: DiskSpace
  /** Whether the state machine has states on disk, which restoring a snapshot writes again. */
  readonly hasDisks: boolean
  /** Whether a local snapshot that began now would be a second copy of the states on disk. */
  isNextCopy(): boolean
  /** The most that the next local snapshot is expected to take, without the states on disk. */
  nextSnapshotBytes(): number
}

/** The disk space that a snapshot needs. */
interface Demand {
  /** The share of the reserve that must stay free. */
  readonly keptShare: number
  /** The snapshot's size, or a lower bound of it. */
  readonly sizeBytes: number
  /** Space that its restore will take on the log's volume. */
  readonly restoreBytes: number
  /** Whether the snapshot frees space. If it is also small, it is never refused. */
  readonly isFreeing?: boolean
  /** Whether the snapshot omits the states on disk, and so says nothing about the space that a full one needs. */
  readonly isCheckpoint?: boolean
  /** Set for a copy of the states on disk. Up to this size, it may use the reserve. */
  readonly smallCopyBytes?: number
  readonly onRefused?: (reachedBytes: number) => void
}

export class ReservingSnapshotStore implements SnapshotStore {
  readonly #store: SnapshotStore
  readonly #context: ReservingContext
  /** Bytes that the last refused full snapshot reached, and the states' size then. Lets a retry fail before writing. */
  #reached = { bytes: 0, stateBytes: 1 }

  constructor(store: SnapshotStore, context: ReservingContext) {
    this.#store = store
    this.#context = context
  }

  /** @throws RaftError RAFT_NO_SPACE, as does `write` of the sink */
  async create(meta: SnapshotMeta, source?: Parameters<SnapshotStore['create']>[1]): Promise<SnapshotSink> {
    const isCopy = source === undefined && this.#context.isNextCopy()
    // Create the sink first: that removes an obsolete partial snapshot, and finds one that can be resumed.
    const sink = await this.#store.create(meta, source)
    try {
      const demand = isCopy ? await this.#demandOfCopy() : this.#demandOf(source?.sizeBytes)
      return this.#checked(sink, demand, await this.#check(demand, sink.writtenBytes, 0))
    } catch (error) {
      await sink.abort().catch(ignore)
      throw error
    }
  }

  latest(): Promise<StoredSnapshot | null> {
    return this.#store.latest()
  }

  close(): Promise<void> {
    return this.#store.close()
  }

  /** A full snapshot of states on disk frees no space, so a large one must fail before commands are refused. */
  async #demandOfCopy(): Promise<Demand> {
    const { diskSpace } = this.#context
    await diskSpace.refresh()
    const { stateBytes, smallCopyBytes } = diskSpace
    const { bytes, stateBytes: before } = this.#reached
    const sizeBytes = Math.max(stateBytes * LEAST_SNAPSHOT_SHARE, bytes * Math.min(1, stateBytes / before))
    const onRefused = (reachedBytes: number): void => {
      if (stateBytes > 0) this.#reached = { bytes: reachedBytes, stateBytes }
    }
    return { keptShare: 1 + MARGIN_SHARE, sizeBytes, restoreBytes: 0, smallCopyBytes, onRefused }
  }

  /**
   * Every other snapshot replaces the previous one and the log, and a received one also the states on disk. So it may
   * use the reserve. Otherwise a member whose disk is full of old data could never learn that the data was deleted.
   */
  #demandOf(receivedBytes: number | undefined): Demand {
    const { diskSpace, hasDisks } = this.#context
    const freeing = { keptShare: SNAPSHOT_FLOOR_SHARE, restoreBytes: 0, isFreeing: true }
    if (receivedBytes === undefined) return { ...freeing, sizeBytes: 0, isCheckpoint: hasDisks }
    if (!hasDisks) return { ...freeing, sizeBytes: receivedBytes }
    // A restore that runs out of space stops the node, so allow for a state twice as large as its snapshot.
    const keptShare = Math.min(1, SNAPSHOT_FLOOR_SHARE + receivedBytes / Math.max(1, diskSpace.reserveBytes))
    return { keptShare, sizeBytes: receivedBytes, restoreBytes: receivedBytes }
  }

  #checked(sink: SnapshotSink, demand: Demand, firstCheckAt: number): SnapshotSink {
    const { diskSpace } = this.#context
    const onEnded = (): void => diskSpace.recordSnapshotProgress(0)
    let checkAt = firstCheckAt
    let doneBytes = sink.writtenBytes
    const checked: SnapshotSink = {
      get writtenBytes() {
        return sink.writtenBytes
      },
      write: async (chunk) => {
        if (doneBytes + chunk.length > checkAt) checkAt = await this.#check(demand, doneBytes, chunk.length)
        doneBytes += chunk.length
        diskSpace.recordSnapshotProgress(doneBytes)
        await sink.write(chunk)
      },
      commit: () => {
        if (demand.isCheckpoint !== true) diskSpace.recordRefusedSnapshot(0)
        return sink.commit().finally(onEnded)
      },
      abort: () => sink.abort().finally(onEnded),
    }
    if (isNonRetaining(sink, 'write')) markNonRetaining(checked, 'write')
    return checked
  }

  /** Resolves to the size up to which the snapshot may grow before the next check. @throws RaftError RAFT_NO_SPACE */
  async #check(demand: Demand, doneBytes: number, chunkBytes: number): Promise<number> {
    const { diskSpace } = this.#context
    const { keptShare, sizeBytes, restoreBytes, smallCopyBytes = 0 } = demand
    const [volume, logVolume] = await Promise.all([
      orNull(() => this.#store.space?.()),
      restoreBytes > 0 ? diskSpace.measure() : null,
    ])
    if (!isPlausible(volume)) return Number.POSITIVE_INFINITY
    const reserveBytes = diskSpace.reserveOf(volume)
    if (reserveBytes === 0) return Number.POSITIVE_INFINITY
    diskSpace.recordSnapshotVolume(volume)
    const reachedBytes = doneBytes + chunkBytes
    const stepBytes = reserveBytes * CHECK_SHARE
    const smallBytes = demand.isFreeing ? stepBytes : Math.min(smallCopyBytes, volume.freeBytes * SMALL_COPY_SHARE)
    if (smallBytes > 0 && Math.max(reachedBytes, sizeBytes) <= smallBytes) return smallBytes
    // The stores don't name their volumes. Mistaking two volumes with similar free space for one errs toward caution.
    const isShared = logVolume !== null && Math.abs(logVolume.freeBytes - volume.freeBytes) <= reserveBytes
    const neededBytes = Math.max(chunkBytes, sizeBytes - doneBytes) + (isShared ? restoreBytes : 0)
    const error =
      this.#shortageOf(volume, { neededBytes, doneBytes, keptShare }) ??
      (logVolume === null ? null : this.#shortageOf(logVolume, { neededBytes: restoreBytes, doneBytes: 0, keptShare }))
    if (error === null) return reachedBytes + stepBytes
    if (chunkBytes > 0) demand.onRefused?.(reachedBytes + stepBytes)
    // The retained log then shrinks if that makes the next attempt fit.
    if (demand.isCheckpoint !== true) {
      diskSpace.recordRefusedSnapshot(Math.max(sizeBytes, reachedBytes + stepBytes) + restoreBytes)
    }
    throw error
  }

  #shortageOf(
    volume: VolumeSpace,
    { neededBytes, doneBytes, keptShare }: Record<'neededBytes' | 'doneBytes' | 'keptShare', number>,
  ): RaftError | null {
    const { diskSpace, nextSnapshotBytes } = this.#context
    const { headroomBytes } = diskSpace
    const reserveBytes = diskSpace.reserveOf(volume)
    // A snapshot that replaces older data may borrow LevelDB's headroom, because refusing it would stop writes permanently.
    const isCopy = keptShare > 1
    if (volume.freeBytes - neededBytes >= reserveBytes * keptShare + (isCopy ? headroomBytes : 0)) return null
    // The advice must suffice for the whole snapshot, of which only a lower bound is known.
    const sizeBytes = Math.max((doneBytes + neededBytes) / (isCopy ? LEAST_SNAPSHOT_SHARE : 1), nextSnapshotBytes())
    const freeBytes = volume.freeBytes + doneBytes
    const advice = enlargementAdvice({
      neededBytes: sizeBytes + reserveBytes * (1 + MARGIN_SHARE) + headroomBytes,
      freeBytes,
    })
    return new RaftError(
      'RAFT_NO_SPACE',
      `the snapshot doesn't fit on a disk with ${mebibytes(freeBytes)} free; ${advice}`,
    )
  }
}
