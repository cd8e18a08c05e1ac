// The free space at which a node pauses, refuses or stops accepting work, derived from its reserve and from the sizes of
// its databases and write buffers. docs/reference/disk-space.md explains the rule.
import {
  COMPACTION_VOLUME_SHARE,
  FLOOR_SHARE,
  MARGIN_SHARE,
  MIN_COMPACTION_BYTES,
  TABLES_PER_COMPACTION,
} from '../../base/volume-shares.js'
import type { VolumeSpace } from '../../interfaces/volume-space.js'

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
/** A backup that takes at most this share of the free space may use the reserve. */
export const SMALL_COPY_SHARE: number = 1 / 16

/** A compaction of level 0 usually takes 4 flushed write buffers. With level 1, that is less than this many. */
const BUFFERS_PER_COMPACTION = 6
/** The free space that a `LevelState` needs with its largest tables: 25 of 16 MiB. */
const MAX_STATE_COMPACTION_BYTES = 400 * MIB
/** Allows for the databases' growth between two measurements. */
const GROWTH_FACTOR = 1.25
/** Without LevelDB, only checkpoints and small WAL segments need the reserve's last quarter. */
const LOWEST_RESERVE_BYTES = 16 * MIB

/** Returns the most space that a compaction of a `LevelState`, or of the log beside it, needs on a volume. */
export function stateCompactionBytes({ totalBytes }: VolumeSpace): number {
  return Math.min(Math.floor(totalBytes * COMPACTION_VOLUME_SHARE), MAX_STATE_COMPACTION_BYTES)
}

/** Returns the free space that LevelDB needs for a compaction, which never writes more than the databases hold. */
export function compactionBytes(volume: VolumeSpace, use?: LevelUse): number {
  if (!use?.hasLevelState) return Math.max(MIN_COMPACTION_BYTES, BUFFERS_PER_COMPACTION * (use?.logBufferBytes ?? 0))
  const mostBytes = stateCompactionBytes(volume)
  // A state's write buffer is as large as a table. Each database fills one buffer while it flushes another.
  const bufferBytes = 2 * (mostBytes / TABLES_PER_COMPACTION + use.logBufferBytes)
  return Math.max(MIN_COMPACTION_BYTES, Math.min(mostBytes, Math.ceil(use.databaseBytes * GROWTH_FACTOR + bufferBytes)))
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
