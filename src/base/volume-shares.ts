// The shares of a volume that both the node and the stores need to know. The node derives its thresholds from
// them, in node/free-space/disk-thresholds.ts.
import type { VolumeSpace } from '../interfaces/volume-space.js'

const MIB = 1024 * 1024

const RESERVE_SHARE = 1 / 5
const MAX_DEFAULT_RESERVE_BYTES: number = 512 * MIB

/** Returns the default reserve of a volume. The cap keeps a large, nearly full disk writable. */
export function defaultReserveBytes({ totalBytes }: VolumeSpace): number {
  return Math.min(Math.floor(totalBytes * RESERVE_SHARE), MAX_DEFAULT_RESERVE_BYTES)
}

/** Below this share of its reserve, a node accepts no entries. The rest is for checkpoints and compaction. */
export const FLOOR_SHARE: number = 1 / 4
/** A margin above the reserve, as a share of it. Optional work leaves it free, so that commands aren't refused. */
export const MARGIN_SHARE: number = 1 / 4
/** The usual limit of a compaction's input, in tables. One of level 0 exceeds it if writes far outpace compactions. */
export const TABLES_PER_COMPACTION: number = 25
/** LevelDB's tables are sized such that one compaction uses at most this share of the volume. */
export const COMPACTION_VOLUME_SHARE: number = 1 / 20
/**
 * The free space that LevelDB needs with its smallest tables, of 1 MiB. A compaction of level 0 rewrites that level and
 * level 1 before it deletes anything. That is usually 15 MiB, but under load they grow to 12 tables and about 30 MiB.
 */
export const MIN_COMPACTION_BYTES: number = 48 * MIB
/** A smaller volume can't spare the headroom. One of 128 MiB is still above this after its file system's overhead. */
const MIN_VOLUME_BYTES = 100 * MIB

/**
 * Returns the space to leave free in addition to the default reserve, so that a LevelDB compaction still fits once the
 * node accepts no entries. The cap keeps a volume writable while half of it is free.
 */
export function compactionHeadroomBytes(volume: VolumeSpace, compactionBytes: number): number {
  if (volume.totalBytes < MIN_VOLUME_BYTES) return 0
  const reserveBytes = defaultReserveBytes(volume)
  const missingBytes = compactionBytes - Math.floor(reserveBytes * FLOOR_SHARE)
  return Math.min(Math.max(0, missingBytes), reserveBytes)
}
