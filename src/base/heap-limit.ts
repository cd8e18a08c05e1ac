// The limits that follow from the size of V8's heap. They are derived from `heap_size_limit`, which reflects every way of
// setting that size.
import { getHeapStatistics } from 'node:v8'

const MIB = 1024 * 1024
/**
 * The part of `heap_size_limit` that is reserved for the young generation, whose size V8 doesn't report. This is its
 * size with 2 GiB of memory. With more it is 96 MiB, and the excess comes out of `PROGRAM_BYTES`. A larger reserve
 * would shrink the budgets of small containers.
 */
const YOUNG_BYTES = 48 * MIB
/** Memory reserved for the application's code, and for log entries and calls in flight. */
export const PROGRAM_BYTES: number = 64 * MIB
/** The reserves exceed a very small heap, which must still serve ordinary calls. */
const MIN_ALLOWANCE_BYTES = 16 * MIB
/** About three quarters of the heap. V8 aborts the process if live objects take more than four fifths for long. */
const MAX_USED_ALLOWANCES = 1.5

/** Returns the heap that long-lived objects may take, in bytes. It is negative in a very small heap. */
export function oldGenerationBytes(): number {
  // Bun has no heap limit. What it reports is a multiple of the memory that the process has used so far.
  if ('bun' in process.versions) return Number.POSITIVE_INFINITY
  return getHeapStatistics().heap_size_limit - YOUNG_BYTES
}

/**
 * Returns the heap that the waiting lock calls may take, and likewise the changes of feeds, in bytes. The other half is
 * for the application's data.
 */
export function heapAllowanceBytes(): number {
  return Math.max(MIN_ALLOWANCE_BYTES, (oldGenerationBytes() - PROGRAM_BYTES) / 2)
}

/**
 * Whether the heap certainly has space for this many more bytes. Its use includes garbage, so a denial proves nothing,
 * and may decide only beyond the allowance.
 */
export function hasSpareHeap(sizeBytes: number): boolean {
  return getHeapStatistics().used_heap_size + sizeBytes <= MAX_USED_ALLOWANCES * heapAllowanceBytes()
}
