// The records in which the replicated maps are stored in a snapshot.
import { ENTRY_KINDS, type EntryFields, type MapEntry } from './entry.js'
import type { Incarnation } from '../part.js'

/** Precedes the maps in a snapshot, from state version 5. See `MapTables.floor`. */
export interface FloorRecord {
  readonly floor: number
}

/** Begins a map in a snapshot; its entries follow. */
export interface MapRecord {
  readonly map: string
  readonly version: number
}

/**
 * A map entry in a snapshot. `kind` is an index into `ENTRY_KINDS`, and is absent for an entry written before state
 * version 4.
 */
export type EntryRecord = readonly [
  key: string,
  bytes: Uint8Array,
  version: number,
  endsAt: number,
  owner: Incarnation,
  kind?: number,
]

interface CapturedMap {
  readonly name: string
  readonly version: number
  readonly entries: readonly MapEntry[]
}

export function* recordsOf(
  captured: readonly CapturedMap[],
  floor: number | null,
): Generator<FloorRecord | MapRecord | EntryRecord> {
  if (floor !== null) yield { floor }
  for (const { name, version, entries } of captured) {
    yield { map: name, version }
    for (const { key, bytes, version, endsAt, owner, kind } of entries) {
      yield kind === undefined
        ? [key, bytes, version, endsAt, owner]
        : [key, bytes, version, endsAt, owner, ENTRY_KINDS.indexOf(kind)]
    }
  }
}

export function fieldsOf([key, , version, endsAt, owner, kind]: EntryRecord): EntryFields {
  return { key, version, endsAt, owner, kind: kind === undefined ? undefined : ENTRY_KINDS[kind] }
}
