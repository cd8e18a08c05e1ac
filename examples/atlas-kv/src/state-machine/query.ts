// Evaluates read-only commands.
import type { ByteString } from './byte-string.js'
import type { KvResult } from './command.js'
import type { Database } from './database.js'
import type { GlobPattern } from './glob.js'
import { globPattern } from './glob.js'
import { PARTS } from './key-table.js'
import type { ExpiryForm, KvQuery, QueryValue } from './queries.js'
import { scan } from './scan.js'
import { NEVER, valueBytes } from './stored-value.js'
import { Steps } from './work.js'

/** Steps charged for iterating over all maps of a database, however few keys they hold. */
const PASS_STEPS: number = PARTS / 4

/** A query in progress. Yields whenever it has used up an event loop turn. */
type QueryWork = Generator<undefined, QueryValue>

/**
 * Evaluates a query synchronously.
 * @param now - log time, in ms
 */
export function evaluateQuery(query: KvQuery, database: Database, now: number): QueryValue {
  if (query.type !== 'keys') return evaluateShortQuery(query, database, now)
  const work = allKeys(database, globPattern(query.pattern), new Steps())
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
  }
}

/**
 * Evaluates any query except KEYS.
 * @param now - log time, in ms
 */
export function evaluateShortQuery(
  query: Exclude<KvQuery, { type: 'keys' }>,
  database: Database,
  now: number,
): QueryValue {
  switch (query.type) {
    case 'get':
      return database.get(query.key)?.value ?? null
    case 'getMany':
      return query.keys.map((key) => database.get(key)?.value ?? null)
    case 'exists':
      return query.keys.reduce((count, key) => count + (database.get(key) === null ? 0 : 1), 0)
    case 'length':
      return database.get(query.key)?.value.length ?? 0
    case 'expiry':
      return expiry(database, query.key, query.as, now)
    case 'size':
      return database.size
    case 'scan':
      return scan(query, database, new Steps())
  }
}

/**
 * Converts a query value to a command result, as a transaction returns it. In a result, values are always bytes and
 * never strings.
 */
export function resultOf(value: QueryValue): KvResult {
  if (value === null || typeof value === 'number') return value
  if (typeof value === 'string' || value instanceof Uint8Array) return valueBytes(value)
  return value.map(resultOf)
}

export function* allKeys(database: Database, pattern: GlobPattern, steps: Steps): QueryWork {
  const found: ByteString[] = []
  for (let part = 0; part < PARTS; part++) {
    for (const [key] of database.part(part)) {
      if (pattern.matches(key)) found.push(key)
      if (steps.count(1 + pattern.stepsFor(key))) yield
    }
  }
  steps.add(PASS_STEPS)
  return found
}

function expiry(database: Database, key: ByteString, form: ExpiryForm, now: number): number {
  const entry = database.get(key)
  if (entry === null) return -2
  if (entry.expireAt === NEVER) return -1
  const ms = form === 'ms' || form === 'seconds' ? entry.expireAt : Math.max(0, entry.expireAt - now)
  return form === 'ms' || form === 'msLeft' ? ms : Math.floor((ms + 500) / 1000)
}
