// The free space at which a node pauses, refuses or stops accepting work, derived from its reserve and from the sizes of
// its databases and write buffers. docs/reference/disk-space.md explains the rule.
import {
  COMPACTION_VOLUME_SHARE,
  defaultReserveBytes,
  FLOOR_SHARE,
  MARGIN_SHARE,
  TABLES_PER_COMPACTION,
} from './volume-shares.js'
import type { VolumeSpace } from '../interfaces/volume-space.js'

/** What a node keeps in LevelDB. */
export interface LevelUse {
  readonly hasLevelState: boolean
  /** Size of the files of all its databases; Infinity while it is unknown. */
  readonly databaseBytes: number
  /** Size of the log's write buffer; 0 if the log isn't in LevelDB. */
  readonly logBufferBytes: number
}

const MIB = 1024 * 1024

/** The smallest amount of log, as a share of the reserve, that is worth a snapshot for the sake of space. */
export const STEP_SHARE: number = 1 / 8
/** Entries of up to this share of the reserve are accepted while a snapshot needs the space, so that deletions pass. */
export const DELETIONS_SHARE: number = 1 / 16
/** The share of the reserve that every snapshot leaves free, so that the node keeps accepting entries. */
export const SNAPSHOT_FLOOR_SHARE: number = FLOOR_SHARE + DELETIONS_SHARE
/** A WAL segment takes at most this share of the default reserve, or allocating one could take a snapshot's space. */
export const SEGMENT_SHARE: number = 1 / 8
/** A backup that takes at most this share of the free space may use the reserve. */
export const SMALL_COPY_SHARE: number = 1 / 16

/**
 * The free space that LevelDB needs with its smallest tables, of 1 MiB. A compaction of level 0 rewrites that level and
 * level 1 before it deletes anything. That is usually 15 MiB, but under load they grow to 12 tables and about 30 MiB.
 */
const COMPACTION_BYTES = 48 * MIB
/** A compaction of level 0 usually takes 4 flushed write buffers. With level 1, that is less than this many. */
const BUFFERS_PER_COMPACTION = 6
/** The free space that a `LevelState` needs with its largest tables: 25 of 16 MiB. */
const MAX_STATE_COMPACTION_BYTES = 400 * MIB
/** Allows for the databases' growth between two measurements. */
const GROWTH_FACTOR = 1.25
/** A smaller volume can't spare the headroom. One of 128 MiB is still above this after its file system's overhead. */
const MIN_VOLUME_BYTES = 100 * MIB
/** Without LevelDB, only checkpoints and small WAL segments need the reserve's last quarter. */
const LOWEST_RESERVE_BYTES = 16 * MIB

/** Returns the most space that a compaction of a `LevelState`, or of the log beside it, needs on a volume. */
export function stateCompactionBytes({ totalBytes }: VolumeSpace): number {
  return Math.min(Math.floor(totalBytes * COMPACTION_VOLUME_SHARE), MAX_STATE_COMPACTION_BYTES)
}

/** Returns the free space that LevelDB needs for a compaction, which never writes more than the databases hold. */
export function compactionBytes(volume: VolumeSpace, use?: LevelUse): number {
  if (!use?.hasLevelState) return Math.max(COMPACTION_BYTES, BUFFERS_PER_COMPACTION * (use?.logBufferBytes ?? 0))
  const mostBytes = stateCompactionBytes(volume)
  // A state's write buffer is as large as a table. Each database fills one buffer while it flushes another.
  const bufferBytes = 2 * (mostBytes / TABLES_PER_COMPACTION + use.logBufferBytes)
  return Math.max(COMPACTION_BYTES, Math.min(mostBytes, Math.ceil(use.databaseBytes * GROWTH_FACTOR + bufferBytes)))
}

/**
 * Returns the space to leave free in addition to the default reserve, so that a LevelDB compaction still fits once the
 * node accepts no entries. The cap keeps a volume writable while half of it is free.
 */
export function compactionHeadroomBytes(volume: VolumeSpace, use?: LevelUse): number {
  if (volume.totalBytes < MIN_VOLUME_BYTES) return 0
  const reserveBytes = defaultReserveBytes(volume)
  const missingBytes = compactionBytes(volume, use) - Math.floor(reserveBytes * FLOOR_SHARE)
  return Math.min(Math.max(0, missingBytes), reserveBytes)
}

/**
 * Returns the free space that the next snapshot should leave; additions pause when it would leave less. That is well above
 * `SNAPSHOT_FLOOR_SHARE`, because entries in flight and LevelDB's compactions take space while it is written.
 */
export function pauseThresholdBytes({
  reserveBytes,
  headroomBytes,
}: Record<'reserveBytes' | 'headroomBytes', number>): number {
  return reserveBytes * FLOOR_SHARE + Math.max(reserveBytes * MARGIN_SHARE, headroomBytes)
}

/**
 * Returns the lowest reserve that is safe to configure. It gets no headroom, so its last quarter must hold a compaction,
 * however the databases grow.
 * @param use - undefined without LevelDB
 */
export function lowestReserveBytes(volume: VolumeSpace, use?: LevelUse): number {
  if (use === undefined) return LOWEST_RESERVE_BYTES
  return compactionBytes(volume, { ...use, databaseBytes: Number.POSITIVE_INFINITY }) / FLOOR_SHARE
}
