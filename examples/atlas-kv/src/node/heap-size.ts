// Computes how much long-lived data the JavaScript heap of this process can hold. V8 reports only a limit that includes
// its young generation, so the young generation is subtracted. The library does the same for `openCluster`, but doesn't
// export that code; a test checks that both give the same result.
import { getHeapStatistics } from 'node:v8'

const MIB = 1024 * 1024
/** The part of the heap limit that is assumed to be the young generation. V8 may reserve more. */
const YOUNG_BYTES: number = 48 * MIB
/**
 * The old generation gets at least this share of the heap limit, because V8 shrinks the young generation when the heap
 * is small.
 */
const MIN_OLD_SHARE = 0.4

/** Returns the size limit of V8's old generation, in bytes. */
export function oldGenerationBytes(): number {
  const limit = getHeapStatistics().heap_size_limit
  // --max-old-space-size, if given, is the exact size. As in Node, the flag's last occurrence wins.
  const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ')
  const flagMib = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1])
  const estimate = Math.max(limit - YOUNG_BYTES, MIN_OLD_SHARE * limit)
  return Math.min(estimate, (flagMib || Number.POSITIVE_INFINITY) * MIB)
}
