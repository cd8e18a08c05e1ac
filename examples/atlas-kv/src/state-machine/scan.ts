// SCAN walks the keys in hash order. The cursor is the next hash, so it needs no server memory and works on any node. A key that exists
// throughout the scan is returned once.
import type { ByteString } from './byte-string.js'
import type { Database } from './database.js'
import { globPattern } from './glob.js'
import { hashOf, PARTS, partOfHash } from './key-table.js'
import type { QueryValue, ScanQuery } from './queries.js'
import type { Steps } from './work.js'

export function scan({ cursor, count, pattern }: ScanQuery, database: Database, steps: Steps): QueryValue {
  const seen: ByteString[] = []
  let next = 0
  for (let part = partOfHash(cursor); part < PARTS && next === 0; part++) {
    steps.add(1)
    const hashed = Array.from(database.part(part), ([key]) => ({ key, hash: hashOf(key) }))
    steps.add(hashed.length)
    const rest = hashed.filter(({ hash }) => hash >= cursor).sort((one, other) => one.hash - other.hash)
    for (const [i, { key, hash }] of rest.entries()) {
      // Keys with the same hash stay together: the cursor can't tell them apart.
      if (seen.length >= count && hash !== rest[i - 1]?.hash) {
        next = hash
        break
      }
      seen.push(key)
    }
  }
  const { matches, stepsFor } = globPattern(pattern)
  steps.add(seen.reduce((sum, key) => sum + stepsFor(key), 0))
  return [String(next), seen.filter((key) => matches(key))]
}
