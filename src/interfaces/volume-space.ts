// What a store reports about the volume that holds its files, and how much of that volume a node leaves free.

/** The space on a volume, in bytes. */
export interface VolumeSpace {
  /** Bytes that this process may still write. */
  readonly freeBytes: number
  /** Size of the volume. */
  readonly totalBytes: number
}

const RESERVE_SHARE = 1 / 5
const MAX_DEFAULT_RESERVE_BYTES: number = 512 * 1024 * 1024

/** Returns the default reserve of a volume. The cap keeps a large, nearly full disk writable. */
export function defaultReserveBytes({ totalBytes }: VolumeSpace): number {
  return Math.min(Math.floor(totalBytes * RESERVE_SHARE), MAX_DEFAULT_RESERVE_BYTES)
}

/** Below this share of its reserve, a node accepts no entries. The rest is for checkpoints and compaction. */
export const FLOOR_SHARE: number = 1 / 4

/**
 * The free space that LevelDB needs with its smallest tables, of 1 MiB. A compaction of level 0 rewrites that level and
 * level 1 before it deletes anything. That is usually 15 MiB, but under load they grow to 12 tables and about 30 MiB.
 */
const COMPACTION_BYTES: number = 48 * 1024 * 1024
/** The free space that a `LevelState` needs with its largest tables: 25 of 16 MiB. */
const MAX_STATE_COMPACTION_BYTES: number = 400 * 1024 * 1024
/** LevelDB's tables are sized such that one compaction uses at most this share of the volume. */
export const COMPACTION_VOLUME_SHARE: number = 1 / 20
/** A smaller volume can't spare the headroom. One of 128 MiB is still above this after its file system's overhead. */
const MIN_VOLUME_BYTES: number = 100 * 1024 * 1024

/** Returns the most space that a compaction of a `LevelState`, or of the log beside it, needs on a volume. */
export function stateCompactionBytes({ totalBytes }: VolumeSpace): number {
  return Math.min(Math.floor(totalBytes * COMPACTION_VOLUME_SHARE), MAX_STATE_COMPACTION_BYTES)
}

/**
 * Returns the space to leave free in addition to the default reserve, so that a LevelDB compaction still fits once the
 * node accepts no entries. The cap keeps a volume writable while half of it is free.
 */
export function compactionHeadroomBytes(volume: VolumeSpace, hasLevelState = false): number {
  if (volume.totalBytes < MIN_VOLUME_BYTES) return 0
  const reserveBytes = defaultReserveBytes(volume)
  const neededBytes = hasLevelState ? Math.max(COMPACTION_BYTES, stateCompactionBytes(volume)) : COMPACTION_BYTES
  const missingBytes = neededBytes - Math.floor(reserveBytes * FLOOR_SHARE)
  return Math.min(Math.max(0, missingBytes), reserveBytes)
}

/** A margin above the reserve, as a share of it. Optional work leaves it free, so that commands aren't refused. */
export const MARGIN_SHARE: number = 1 / 4
