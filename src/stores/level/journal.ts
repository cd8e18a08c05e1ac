// Parses LevelDB's journals and manifests to find records that LevelDB would drop silently. A record is a write batch
// or a manifest edit. It consists of one or more fragments, which never cross a 32 KiB block boundary.
import { hasCrc32c } from './crc32c.js'

const BLOCK_BYTES = 32_768
/** Size of a fragment header: CRC-32C (4 bytes), length (2), type (1). */
const HEADER_BYTES = 7
const FULL = 1
const FIRST = 2
const MIDDLE = 3
const LAST = 4

/** A record, as the list of its fragments' payloads. */
export type JournalRecord = readonly Uint8Array[]

/** The result of scanning a journal. */
export interface JournalScan {
  /** The intact records before the first damage. */
  readonly records: readonly JournalRecord[]
  /** Offset of the first damaged or incomplete record; null if the journal ends with an intact one. */
  readonly damagedAt: number | null
  /**
   * The intact records that follow the first damaged one. Always empty if the only damage is a last record torn by a
   * power cut.
   */
  readonly behind: readonly JournalRecord[]
}

interface Fragment {
  readonly type: number
  readonly payload: Uint8Array
  /** Offset of the next fragment. */
  readonly end: number
}

/** Reads a whole journal. */
export function scanJournal(journal: Uint8Array): JournalScan {
  const { records, damagedAt, resumeAt } = readRecords(journal, 0)
  const behind: JournalRecord[] = []
  for (let from = resumeAt; from < journal.length; ) {
    const begins = nextBeginning(journal, from)
    if (begins === null) break
    const more = readRecords(journal, begins)
    for (const record of more.records) behind.push(record)
    from = more.resumeAt
  }
  return { records, damagedAt, behind }
}

/** Reads records from `from`, which must be the start of one, up to the first damage. */
function readRecords(journal: Uint8Array, from: number) {
  const records: JournalRecord[] = []
  let fragments: Uint8Array[] = []
  let beganAt = from
  for (let at = from; at < journal.length; ) {
    const blockEnd = blockEndOf(journal, at)
    if (blockEnd - at < HEADER_BYTES) {
      at = blockEnd
      continue
    }
    const fragment = fragmentAt(journal, at, blockEnd)
    if (fragments.length === 0) beganAt = at
    if (fragment === null || isBeginning(fragment) !== (fragments.length === 0)) {
      return { records, damagedAt: beganAt, resumeAt: isBeginning(fragment) ? at : at + 1 }
    }
    fragments.push(fragment.payload)
    at = fragment.end
    if (fragment.type === FIRST || fragment.type === MIDDLE) continue
    records.push(fragments)
    fragments = []
  }
  return { records, damagedAt: fragments.length === 0 ? null : beganAt, resumeAt: journal.length }
}

/** Returns the fragment at `at`, or null if it is not intact. */
function fragmentAt(journal: Uint8Array, at: number, blockEnd: number): Fragment | null {
  const type = journal[at + 6] as number
  const end = at + HEADER_BYTES + ((journal[at + 4] as number) | ((journal[at + 5] as number) << 8))
  if (type < FULL || type > LAST || end > blockEnd) return null
  const stored = new DataView(journal.buffer, journal.byteOffset + at, 4).getUint32(0, true)
  if (!hasCrc32c(journal, { from: at + 6, to: end, stored })) return null
  return { type, payload: journal.subarray(at + HEADER_BYTES, end), end }
}

/**
 * Returns the offset of the next record at or after `from`, or null. Tries every byte of the damaged block, because its
 * length fields can't be trusted.
 */
function nextBeginning(journal: Uint8Array, from: number): number | null {
  const firstEnd = from % BLOCK_BYTES === 0 ? from : blockEndOf(journal, from)
  for (let at = from; firstEnd - at >= HEADER_BYTES; at++) if (isBeginning(fragmentAt(journal, at, firstEnd))) return at
  for (let at = firstEnd; at < journal.length; ) {
    const blockEnd = blockEndOf(journal, at)
    const fragment = blockEnd - at < HEADER_BYTES ? null : fragmentAt(journal, at, blockEnd)
    if (isBeginning(fragment)) return at
    at = fragment?.end ?? blockEnd
  }
  return null
}

function isBeginning(fragment: Fragment | null): boolean {
  return fragment?.type === FULL || fragment?.type === FIRST
}

function blockEndOf(journal: Uint8Array, at: number): number {
  return Math.min(journal.length, at - (at % BLOCK_BYTES) + BLOCK_BYTES)
}
