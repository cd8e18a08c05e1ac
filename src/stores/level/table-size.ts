// Sizes LevelDB's tables and write buffers for their volume. A compaction writes its output before it deletes its input,
// and LevelDB can't recover from a full disk, so a small volume needs small compactions.
import { defaultReserveBytes, type VolumeSpace } from '../../interfaces/volume-space.js'

/** LevelDB allows no smaller tables. */
const MIN_TABLE_BYTES = 1024 * 1024
/** LevelDB limits the input of one compaction to about this many tables. */
const TABLES_PER_COMPACTION = 25

/**
 * Returns the size for new tables, at most `maxBytes`, such that one of LevelDB's compactions fits into the volume's
 * default reserve. It also suits the write buffer, which becomes a table.
 * @param volume - null if unknown
 * @param reserveShare - the share of the reserve that a compaction may use
 */
export function tableBytesFor(volume: VolumeSpace | null, maxBytes: number, reserveShare = 1): number {
  if (volume === null) return maxBytes
  const tableBytes = Math.floor((defaultReserveBytes(volume) * reserveShare) / TABLES_PER_COMPACTION)
  return Math.min(maxBytes, Math.max(MIN_TABLE_BYTES, tableBytes))
}
