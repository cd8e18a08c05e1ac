// The shares of a volume that both the node and the stores need to know. `disk-thresholds.ts` derives a node's
// thresholds from them.
import type { VolumeSpace } from '../interfaces/volume-space.js'

const RESERVE_SHARE = 1 / 5
const MAX_DEFAULT_RESERVE_BYTES: number = 512 * 1024 * 1024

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
