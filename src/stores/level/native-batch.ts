// Writes through classic-level's private methods, which skip the copying and encoding of the public ones. `level` accepts
// new releases of classic-level, which may change those methods. Writes then use the public ones, and are only slower.
import type { BatchOperation, Level } from 'level'

/** The private methods of classic-level's batch. They encode nothing, and crash if the database is closed. */
export interface NativeBatch {
  _put(key: Uint8Array | string, value: Uint8Array): void
  _del(key: Uint8Array | string): void
  _clear(): void
  _write(options: object): Promise<void>
  close(): Promise<void>
}

/** Returns a batch that can be cleared and written again. Keys and values must have the database's default encodings. */
export function reusableBatch<K extends Uint8Array | string, V extends Uint8Array>(level: Level<K, V>): NativeBatch {
  const batch = level.batch()
  if (definesMethods(batch, { _put: 2, _del: 1, _clear: 0, _write: 1 })) return batch as unknown as NativeBatch
  let operations: BatchOperation<typeof level, K, V>[] = []
  return {
    _put: (key: K, value: V) => operations.push({ type: 'put', key, value }),
    _del: (key: K) => operations.push({ type: 'del', key }),
    _clear: () => (operations = []),
    _write: (options) => level.batch(operations, options),
    close: () => batch.close(),
  }
}

/**
 * Returns whether the object's own class defines these methods, each with the given number of parameters. An inherited
 * method doesn't count: abstract-level's defaults do nothing, and so would lose writes without an error.
 */
export function definesMethods(object: object, parameterCounts: Readonly<Record<string, number>>): boolean {
  const prototype = Object.getPrototypeOf(object) as Record<string, { readonly length: number } | undefined>
  return Object.entries(parameterCounts).every(
    ([name, count]) => Object.hasOwn(prototype, name) && prototype[name]?.length === count,
  )
}
