// Sizes LevelDB's tables and write buffers for their volume. A compaction writes its output before deleting its input,
// and LevelDB can't recover from a full disk, so a small volume needs small compactions.
import { COMPACTION_VOLUME_SHARE, defaultReserveBytes, TABLES_PER_COMPACTION } from '../../base/volume-shares.js'
import type { VolumeSpace } from '../../interfaces/volume-space.js'

/** LevelDB allows no smaller tables. */
const MIN_TABLE_BYTES = 1024 * 1024

interface ReserveUse {
  /** The configured reserve. @defaultValue the volume's default reserve */
  readonly bytes?: number | undefined
  /** The share of the reserve that a compaction may use. @defaultValue 1 */
  readonly share?: number
}

/**
 * Returns the size for new tables, at most `maxBytes`, such that one of LevelDB's compactions fits into the volume's
 * reserve. It also suits the write buffer, which becomes a table.
 * @param volume - null if unknown
 */
export function tableBytesFor(volume: VolumeSpace | null, maxBytes: number, reserve: ReserveUse = {}): number {
  if (volume === null) return maxBytes
  // With the reserve turned off (0), size the tables as for the default reserve.
  const usableBytes = (reserve.bytes || defaultReserveBytes(volume)) * (reserve.share ?? 1)
  const tableBytes = Math.floor(
    Math.min(usableBytes, volume.totalBytes * COMPACTION_VOLUME_SHARE) / TABLES_PER_COMPACTION,
  )
  return Math.min(maxBytes, Math.max(MIN_TABLE_BYTES, tableBytes))
}
