// A part may grow to a share of `memoryBytes` even if other parts have used all of it. Otherwise a backlog of jobs would
// also refuse the locks and settings that the application needs to work it off.
import type { StateLimits } from './budgets.js'
import { BUDGETS_VERSION } from './versions.js'
import type { PartContext, StatePart } from './part.js'

const GUARANTEED_SHARE = 1 / 32

type MemoryUse = Pick<StatePart<never, unknown>, 'heapBytes' | 'historyBytes'>

/** Returns whether the part stays within its share if it grows by `bytes`. */
export function fitsInShare({ heapBytes, historyBytes = 0 }: MemoryUse, bytes: number, limits: StateLimits): boolean {
  return heapBytes !== undefined && heapBytes - historyBytes + bytes <= limits.memoryBytes * GUARANTEED_SHARE
}

/** Returns the context for one part's work on an entry, which may be another part's command. */
export function withShareOf(part: MemoryUse, context: PartContext): PartContext {
  if (context.version < BUDGETS_VERSION) return context
  const fitsInMemory = (bytes: number): boolean =>
    context.fitsInMemory(bytes) || fitsInShare(part, bytes, context.limits)
  return { ...context, fitsInMemory }
}
