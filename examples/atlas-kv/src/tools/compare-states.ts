// Compares two states: every key of every database, including its full value and expiry.
import type { KvState } from '../state-machine/kv-state.js'
import { PARTS } from '../state-machine/key-table.js'
import { type KvEntry, valueBytes } from '../state-machine/stored-value.js'

/**
 * Returns the key count and the keys that differ. First advances both states to the later log time, so that expired
 * keys don't count as differences.
 */
export function compareStates(
  one: KvState,
  other: KvState,
): { readonly keys: number; readonly differing: readonly string[] } {
  const now = Math.max(one.logTime, other.logTime)
  for (const state of [one, other]) state.advance(now)
  const differing: string[] = []
  let keys = 0
  for (const [number, database] of one.databases.entries()) {
    const counterpart = other.database(number)
    for (let part = 0; part < PARTS; part++) {
      for (const [key, entry] of database.part(part)) {
        keys += 1
        if (!isSame(entry, counterpart.get(key))) differing.push(key)
      }
      for (const [key] of counterpart.part(part)) {
        if (database.get(key) !== null) continue
        keys += 1
        differing.push(key)
      }
    }
  }
  return { keys, differing }
}

function isSame(entry: KvEntry, other: KvEntry | null): boolean {
  if (other === null || entry.expireAt !== other.expireAt || entry.index !== other.index) return false
  return Buffer.compare(valueBytes(entry.value), valueBytes(other.value)) === 0
}
