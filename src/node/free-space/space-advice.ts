// Words the way out of a shortage of disk space. It lists only remedies that work, and names the option without the
// call that sets it, so that a server can substitute its own setting.
import { FLOOR_SHARE, MARGIN_SHARE } from '../../base/volume-shares.js'
import type { DiskSpace } from './disk-space.js'
import { mebibytes } from './space-status.js'

/** The default reserve and the headroom grow with the volume, and take up to a third of what is added. */
const ENLARGEMENT_FACTOR = 1.5

interface Shortage {
  /** Whether the node should only get further from its reserve, because it refuses nothing yet. */
  readonly isWarning: boolean
  /** Size of a snapshot that doesn't fit; 0 if there is none. */
  readonly snapshotBytes: number
  /** The most space that deletions could free, if they were accepted. */
  readonly deletableBytes: number
}

/** Returns what a node needs, and its remedies, as a clause. */
export function spaceAdvice(diskSpace: DiskSpace, { isWarning, snapshotBytes, deletableBytes }: Shortage): string {
  const { volumeFreeBytes: freeBytes, reserveBytes, headroomBytes, lowestReserveBytes, isFull } = diskSpace
  const keptBytes = Math.max(reserveBytes * (1 + MARGIN_SHARE) + snapshotBytes, isWarning ? 2 * reserveBytes : 0)
  const neededBytes = keptBytes + headroomBytes
  const canDeleteEnough = deletableBytes > neededBytes - freeBytes
  // On a full disk, it is enough that a lower reserve lets the deletions in.
  const loweredBytes = lowestReserveBytes * (isFull && canDeleteEnough ? FLOOR_SHARE : 1) + snapshotBytes
  let advice = enlargementAdvice({ neededBytes, freeBytes })
  if (canDeleteEnough && !isFull) advice += ', or delete data'
  if (lowestReserveBytes < reserveBytes && loweredBytes < freeBytes) {
    advice += `, or lower limits.diskReserveBytes to ${mebibytes(lowestReserveBytes)}, the lowest safe value`
  }
  return advice
}

/** Returns the remedies that always work, with their sizes. */
export function enlargementAdvice({ neededBytes, freeBytes }: { neededBytes: number; freeBytes: number }): string {
  const missingBytes = neededBytes - freeBytes
  return (
    `the node needs ${mebibytes(neededBytes)} free: free up ${mebibytes(missingBytes)} ` +
    `or enlarge the volume by ${mebibytes(missingBytes * ENLARGEMENT_FACTOR)}`
  )
}
