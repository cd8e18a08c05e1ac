// Log entry builders for the log store tests.
import type { LogEntry } from '../../src/core/types.js'

/** Builds an entry whose payload depends on its index and term. Every fifth index is a configuration entry. */
export function entry(index: number, term: number, sizeBytes = 20): LogEntry {
  const type = index % 5 === 0 ? 'configuration' : 'command'
  return { index, term, type, timestamp: index, data: new Uint8Array(sizeBytes).fill(index * 16 + term) }
}

/** Builds entries `first..last` with the same term and size. */
export function entries(
  first: number,
  last: number,
  { term, sizeBytes = 20 }: { readonly term: number; readonly sizeBytes?: number },
): readonly LogEntry[] {
  return Array.from({ length: last - first + 1 }, (_, at) => entry(first + at, term, sizeBytes))
}
