// Multi-key commands, which may take several event loop turns.
import { MAX_RESULT_BYTES, bytesIn } from './result-limits.js'
import type { KvResult } from './command.js'
import type { ByteString } from './byte-string.js'
import { globPattern } from './glob.js'
import type { ExecutionContext } from './execution-context.js'
import { allKeys, resultOf } from './query.js'
import { NEVER, storedValue, valueBytes } from './stored-value.js'
import type { Work } from './work.js'

type Pairs = readonly (readonly [key: ByteString, value: Uint8Array])[]

const TOO_LONG: KvResult = Object.freeze({ failure: 'answersTooLong' })

/** Counts the keys for which `take` returns true. */
export function* countKeys(
  keys: readonly ByteString[],
  { steps }: ExecutionContext,
  take: (key: ByteString) => boolean,
): Work {
  let count = 0
  for (const key of keys) {
    if (take(key)) count += 1
    if (steps.count()) yield
  }
  return count
}

export function* getMany(keys: readonly ByteString[], { database, steps }: ExecutionContext): Work {
  const values: KvResult[] = []
  let bytes = 0
  for (const key of keys) {
    const entry = database.get(key)
    values.push(entry === null ? null : valueBytes(entry.value))
    bytes += entry?.value.length ?? 0
    if (bytes > MAX_RESULT_BYTES) return TOO_LONG
    if (steps.count()) yield
  }
  return values
}

export function* setMany(pairs: Pairs, { database, index, steps }: ExecutionContext): Work {
  for (const [key, value] of pairs) {
    database.put(key, { value: storedValue(value), expireAt: NEVER, index })
    if (steps.count()) yield
  }
  return 'OK'
}

/**
 * Sets all keys unless any of them exists.
 * @returns 1 if the keys were set, else 0
 */
export function* setManyAbsent(pairs: Pairs, context: ExecutionContext): Work {
  for (const [key] of pairs) {
    if (context.database.get(key) !== null) return 0
    if (context.steps.count()) yield
  }
  yield* setMany(pairs, context)
  return 1
}

export function* listKeys(pattern: ByteString, { database, steps }: ExecutionContext): Work {
  const keys = resultOf(yield* allKeys(database, globPattern(pattern), steps))
  return bytesIn(keys) > MAX_RESULT_BYTES ? TOO_LONG : keys
}
