// Passes a batch to classic-level through its private methods, because the operations are already encoded. The public
// methods copy each operation to encode it, which took 40 % of a follower's CPU time.
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Level } from 'level'
import { definesMethods, type NativeBatch, reusableBatch } from '../../stores/level/native-batch.js'
import { notOpenError } from '../errors.js'
import type { Operation } from './database.js'

interface NativeLevel {
  _batch(operations: readonly Operation[], options: object): Promise<void>
}

/** The most operations that are passed to the native code in one turn of the event loop. */
export const OPERATIONS_PER_TURN = 4_096
/** A native batch keeps its largest size, so one that grew beyond this isn't reused. */
const MAX_REUSED_BYTES = 16 * 1024 * 1024

/** The idle native batch of each database. It is reused because only a full garbage collection frees its memory. */
const idleBatches = new WeakMap<object, NativeBatch>()

/** Writes the operations atomically. @throws LevelError LEVEL_DATABASE_NOT_OPEN; LevelDB's errors */
export async function writeEncoded(
  level: Level<string, Buffer>,
  operations: readonly Operation[],
  options: object,
): Promise<void> {
  requireOpen(level)
  if (operations.length <= OPERATIONS_PER_TURN && definesMethods(level, { _batch: 2 })) {
    return await (level as unknown as NativeLevel)._batch(operations, options)
  }
  const batch = idleBatches.get(level) ?? reusableBatch(level)
  idleBatches.delete(level)
  let sizeBytes = 0
  try {
    for (let first = 0; first < operations.length; first += OPERATIONS_PER_TURN) {
      await nextTurn()
      sizeBytes += addTo(batch, operations.slice(first, first + OPERATIONS_PER_TURN))
    }
    requireOpen(level)
    await batch._write(options)
  } finally {
    batch._clear()
    if (sizeBytes <= MAX_REUSED_BYTES) idleBatches.set(level, batch)
    else await batch.close()
  }
}

/** classic-level's native code doesn't check that the database is open. */
function requireOpen({ status }: Level<string, Buffer>): void {
  if (status !== 'open') throw notOpenError()
}

/** Returns the size of the keys and values. */
function addTo(batch: NativeBatch, operations: readonly Operation[]): number {
  let sizeBytes = 0
  for (const operation of operations) {
    if (operation.type === 'put') batch._put(operation.key, operation.value)
    else batch._del(operation.key)
    sizeBytes += operation.key.length + (operation.type === 'put' ? operation.value.length : 0)
  }
  return sizeBytes
}
