// Checks the records of a state that has no work left against the model, so that nothing unreachable takes up space.
import { createHash } from 'node:crypto'
import { valueOf } from '../../../../dist/abstract-level/state/records.js'
import { decodeSnapshot } from '../../../../dist/abstract-level/state/snapshot-format.js'
import * as system from '../../../../dist/abstract-level/state/system-keys.js'
import type { DatabaseModel } from './database-model.js'
import { brief } from './level-model.js'
import type { LogReplay } from './log-replay.js'

/** The length of a number within a system key. */
const NUMBER_LENGTH = system.expiryKey(0, '').length - system.EXPIRIES.length

export interface StoredRecords {
  readonly hash: string
  /** The size of each record's value, by key. */
  readonly sizes: ReadonlyMap<string, number>
}

export async function readRecords(snapshot: AsyncIterable<Uint8Array>): Promise<StoredRecords> {
  const hash = createHash('sha256')
  const sizes = new Map<string, number>()
  const summary = await decodeSnapshot(snapshot, async (entries) => {
    for (const [key, sealed] of entries) {
      hash.update(key).update(sealed)
      sizes.set(key, valueOf(sealed).length)
    }
  })
  return { hash: hash.update(JSON.stringify(summary)).digest('hex'), sizes }
}

/** Describes the first record that is missing or left over; null if there is none. */
export function problemOf({ sizes }: StoredRecords, log: LogReplay): string | null {
  const left = new Map(sizes)
  left.delete(system.CATALOG)
  for (const [name, model] of log.databases) {
    left.delete(`${system.CATALOG}${name}\0`)
    const problem = takeValues(left, name, model) ?? takeHistory(left, name, model)
    if (problem !== null) return problem
  }
  return left.size === 0 ? null : `${left.size} records are left over, such as ${JSON.stringify([...left.keys()][0])}`
}

/** Removes the records that a database's keys need. */
function takeValues(left: Map<string, number>, name: string, { contents }: DatabaseModel): string | null {
  for (const [key, { value, expiresAt }] of contents) {
    const stored = Buffer.from(`${name}\0${key}`).toString('latin1')
    const chunks = [...left.keys()].filter((each) => each.slice(0, -2 * NUMBER_LENGTH) === system.CHUNKS + stored)
    const isWhole = chunks.length === 0 || take(left, chunks) === value.length
    const isIndexed = expiresAt === Infinity || left.delete(system.expiryKey(expiresAt, stored))
    if (!isWhole || !isIndexed || !(left.delete(stored) || left.delete(system.EXTENDED + stored))) {
      return `the records of ${brief([name, key])} don't match its value`
    }
  }
  return null
}

/** Removes the records of a database's history, which stores each change under the index of the previous one. */
function takeHistory(left: Map<string, number>, name: string, { changes, history }: DatabaseModel): string | null {
  const prefix = system.historyKey(`${name}\0`, 0).slice(0, -NUMBER_LENGTH)
  const [oldest, ...newer] = [...left.keys()].filter((key) => key.startsWith(prefix))
  if (oldest === undefined) return null
  const kept = changes.filter(({ index }) => system.historyKey(`${name}\0`, index) > oldest)
  const [oldestParts = [], ...newerParts] = kept.map(({ upload }) =>
    upload === null ? [] : Array.from({ length: upload.partCount }, (_, part) => system.partKey(upload.id, part)),
  )
  if ([...oldestParts, ...newerParts.flat()].some((key) => !left.has(key))) {
    return `the history of ${name} lacks a part of an upload`
  }
  take(left, [oldest, ...oldestParts])
  const isTooLong = take(left, [...newer, ...newerParts.flat()]) > (history?.currentBytes ?? 0)
  return isTooLong ? `the history of ${name} exceeds its retention by more than one change` : null
}

/** Removes records, and returns their total size. */
function take(left: Map<string, number>, keys: readonly string[]): number {
  const sizeBytes = keys.reduce((sum, key) => sum + (left.get(key) ?? 0), 0)
  for (const key of keys) left.delete(key)
  return sizeBytes
}
