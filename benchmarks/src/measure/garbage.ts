// Forces and counts V8's full garbage collections, without a V8 flag on the measured process.
import { Session } from 'node:inspector/promises'
import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks'

/**
 * Collects all garbage. Call it before a warm-up: V8 lowers its heap limits at a process's first full collection, so a
 * process that has had none runs faster than any real service.
 */
export async function collectGarbage(): Promise<void> {
  const session = new Session()
  session.connect()
  try {
    await session.post('HeapProfiler.collectGarbage')
  } finally {
    session.disconnect()
  }
}

/** Returns a function that returns the number of full collections since this call. */
export function countFullCollections(): () => number {
  let count = 0
  const add = (entries: readonly PerformanceEntry[]) => (count += entries.filter(isFullCollection).length)
  const observer = new PerformanceObserver((list) => add(list.getEntries()))
  observer.observe({ type: 'gc' })
  return () => add(observer.takeRecords())
}

function isFullCollection(entry: PerformanceEntry): boolean {
  const { detail } = entry as PerformanceEntry & { readonly detail: { readonly kind: number } }
  return detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR
}
