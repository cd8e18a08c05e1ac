// Computes how much long-lived data the JavaScript heap of this process can hold. V8 reports only a limit that includes
// its young generation, so a reserve is subtracted, as the library does for `openCluster`. The library doesn't export
// that code; a test checks that both give the same result, except in a small heap on a large machine.
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'

const MIB = 1024 * 1024
/** The part of the heap limit that is reserved for the young generation. */
const YOUNG_BYTES: number = 48 * MIB
/**
 * With more than `machineBytes` of memory, V8's young generation takes `youngBytes`, however low a flag sets the old
 * one. In an old generation of up to `oldBytes`, the data and a snapshot being loaded leave no margin for that error.
 */
const SMALL_HEAP = { machineBytes: 2_048 * MIB, youngBytes: 96 * MIB, oldBytes: 1_024 * MIB }
/** The old generation gets at least this share of the heap limit, because the reserve may exceed a very small heap. */
const MIN_OLD_SHARE = 0.4

/** Returns the size limit of V8's old generation, in bytes. */
export function oldGenerationBytes(): number {
  const limit = getHeapStatistics().heap_size_limit
  const isSmallHeap = machineBytes() > SMALL_HEAP.machineBytes && limit - SMALL_HEAP.youngBytes <= SMALL_HEAP.oldBytes
  return Math.max(limit - (isSmallHeap ? SMALL_HEAP.youngBytes : YOUNG_BYTES), MIN_OLD_SHARE * limit)
}

/** Returns the container's memory limit, or else the machine's total memory, in bytes. */
export function machineBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
}
