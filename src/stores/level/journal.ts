// Parses LevelDB's journals and manifests to find records that LevelDB would drop silently. A record is a write batch
// or a manifest edit. It consists of one or more fragments, which never cross a 32 KiB block boundary.
import { hasCrc32c } from './crc32c.js'

export const BLOCK_BYTES = 32_768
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
  return new JournalScanner().scan(journal)
}

/** Reads a journal in consecutive pieces. Between them, it keeps only the record that is still incomplete. */
export class JournalScanner {
  /** Offset of the next block. */
  #offset = 0
  #fragments: Uint8Array[] = []
  /** Offset of the record that `#fragments` belong to. */
  #beganAt = 0
  #damagedAt: number | null = null
  /** Whether no record has begun since the latest damage. */
  #isSearching = false

  /**
   * Returns the records that end in this piece, and `damagedAt` as if the journal ended with it. Every piece but the
   * last must consist of whole blocks.
   */
  scan(piece: Uint8Array): JournalScan {
    const records: JournalRecord[] = []
    const behind: JournalRecord[] = []
    for (let at = 0; at < piece.length; at += BLOCK_BYTES) {
      const block = piece.subarray(at, at + BLOCK_BYTES)
      this.#scanBlock(block, (record) => (this.#damagedAt === null ? records : behind).push(record))
      this.#offset += BLOCK_BYTES
    }
    return { records, damagedAt: this.#damagedAt ?? (this.#fragments.length === 0 ? null : this.#beganAt), behind }
  }

  #scanBlock(block: Uint8Array, onRecord: (record: JournalRecord) => void): void {
    let isDamaged = false
    for (let at = 0; block.length - at >= HEADER_BYTES;) {
      const fragment = fragmentAt(block, at)
      if (this.#isSearching && !isBeginning(fragment)) {
        // Try every byte of the damaged block, because its length fields can't be trusted.
        at = isDamaged ? at + 1 : (fragment?.end ?? block.length)
        continue
      }
      if (this.#fragments.length === 0) this.#beganAt = this.#offset + at
      if (fragment === null || isBeginning(fragment) !== (this.#fragments.length === 0)) {
        this.#damagedAt ??= this.#beganAt
        this.#fragments = []
        this.#isSearching = isDamaged = true
        continue
      }
      this.#isSearching = false
      this.#fragments.push(fragment.payload)
      at = fragment.end
      if (fragment.type !== FIRST && fragment.type !== MIDDLE) onRecord(this.#fragments.splice(0))
    }
  }
}

/** Returns the fragment at `at`, or null if it is not intact. */
function fragmentAt(block: Uint8Array, at: number): Fragment | null {
  const type = block[at + 6] as number
  const end = at + HEADER_BYTES + ((block[at + 4] as number) | ((block[at + 5] as number) << 8))
  if (type < FULL || type > LAST || end > block.length) return null
  const stored = new DataView(block.buffer, block.byteOffset + at, 4).getUint32(0, true)
  if (!hasCrc32c(block, { from: at + 6, to: end, stored })) return null
  return { type, payload: block.subarray(at + HEADER_BYTES, end), end }
}

function isBeginning(fragment: Fragment | null): boolean {
  return fragment?.type === FULL || fragment?.type === FIRST
}
