// Guarantees each part of the state (locks, maps, queues and so on) a share of `memoryBytes`, even if other parts have
// used it all. Otherwise a backlog of jobs would block the locks and map writes that the application needs to process
// that backlog.
import type { StateLimits } from './budgets.js'
import { BUDGETS_VERSION } from './versions.js'
import type { PartContext, StatePart } from './part.js'

const GUARANTEED_SHARE = 1 / 32

type MemoryUse = Pick<StatePart<never, unknown>, 'heapBytes' | 'historyBytes'>

/** Returns whether a part of the state stays within its guaranteed share of the memory if it grows by `bytes`. */
export function fitsInShare({ heapBytes, historyBytes = 0 }: MemoryUse, bytes: number, limits: StateLimits): boolean {
  return heapBytes !== undefined && heapBytes - historyBytes + bytes <= limits.memoryBytes * GUARANTEED_SHARE
}

/**
 * Returns a copy of `context` whose `fitsInMemory` also accepts growth within the guaranteed memory share of `part`.
 * Used by commands such as `cluster.write`, which change other parts of the state (maps, queues) than their own.
 */
export function withShareOf(part: MemoryUse, context: PartContext): PartContext {
  if (context.version < BUDGETS_VERSION) return context
  const fitsInMemory = (bytes: number): boolean =>
    context.fitsInMemory(bytes) || fitsInShare(part, bytes, context.limits)
  return { ...context, fitsInMemory }
}
