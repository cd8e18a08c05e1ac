// Fuzz targets for the LevelDB files that are validated before LevelDB opens them: journals, manifests, tables and
// compressed blocks.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { crc32c } from '../../../../dist/stores/level/crc32c.js'
import { scanJournal } from '../../../../dist/stores/level/journal.js'
import { ManifestReader } from '../../../../dist/stores/level/manifest.js'
import { unpackSnappy } from '../../../../dist/stores/level/snappy.js'
import { Scratch, tableProblem } from '../../../../dist/stores/level/table.js'
import type { FuzzTarget } from '../harness/target.js'

/** Header layout: CRC-32C (4 bytes), length (2), type (1). */
const FRAGMENT_HEADER_BYTES = 7
const WHOLE = 1
const BLOCK_BYTES = 32_768

/** Sample manifest edits: the journal number, and a table with its size and key range. */
const EDITS = [
  Uint8Array.of(1, 3, 0x61, 0x62, 0x63, 2, 4, 3, 9),
  Uint8Array.of(7, 0, 5, 0x90, 0x03, 1, 0x04, 2, 0x04, 0x09, 6, 0, 5, 5, 1, 1, 0x04),
]

/** Matches the errors that `parseOrThrow` in directory-guard.ts treats as a malformed file. */
function isRangeError(error: unknown): boolean {
  return error instanceof RangeError && !error.message.includes('call stack') && !error.message.includes('Invalid')
}

const journals: FuzzTarget = {
  name: 'level-journals',
  samples: () => [Buffer.concat(EDITS.map(fragment)), fragment(Uint8Array.of(9, 1, 2, 3))],
  seal: sealJournal,
  feed: (input) => {
    const reader = new ManifestReader()
    reader.apply(scanJournal(input).records)
    reader.finish()
  },
  isRefusal: isRangeError,
}

function fragment(payload: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(FRAGMENT_HEADER_BYTES + payload.length)
  bytes.set([payload.length & 0xff, payload.length >> 8, WHOLE], 4)
  bytes.set(payload, FRAGMENT_HEADER_BYTES)
  sealJournal(bytes)
  return bytes
}

function sealJournal(input: Uint8Array): void {
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength)
  for (let at = 0; at + FRAGMENT_HEADER_BYTES <= input.length;) {
    const end = at + FRAGMENT_HEADER_BYTES + view.getUint16(at + 4, true)
    if (end > Math.min(input.length, BLOCK_BYTES)) return
    view.setUint32(at, masked(crc32c(input, at + 6, end)), true)
    at = end
  }
}

/** Applies LevelDB's checksum masking. */
function masked(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0
}

const packedBlocks: FuzzTarget = {
  name: 'level-packed-blocks',
  // Snappy literals, and copies with one-, two- and four-byte offsets.
  samples: () => [Uint8Array.of(28, 12, 1, 2, 3, 4, 1, 4, 22, 2, 0, 43, 3, 0, 0, 0, 8, 5, 6, 7)],
  feed: (input) => void unpackSnappy(input),
  isRefusal: isRangeError,
}

const FOOTER_BYTES = 48
const MAGIC = [0x57, 0xfb, 0x80, 0x8b, 0x24, 0x75, 0x47, 0xdb]

const tables: FuzzTarget = {
  name: 'level-tables',
  samples: () => [tableOf([Uint8Array.of(1, 2, 3), Uint8Array.of(4, 5)])],
  async feed(input) {
    const folder = mkdtempSync(join(tmpdir(), 'fuzz-table-'))
    try {
      const path = join(folder, '000005.ldb')
      writeFileSync(path, input)
      const check = { sizeBytes: input.length, isWhole: true, scratch: new Scratch() }
      return (await tableProblem(path, check)) === null ? undefined : 'refused'
    } finally {
      rmSync(folder, { recursive: true })
    }
  },
  isRefusal: () => false,
}

/** Builds a table file: data blocks, an empty filter list, the index and the footer. */
function tableOf(blocks: readonly Uint8Array[]): Uint8Array {
  const parts: Uint8Array[] = []
  let offset = 0
  const add = (content: Uint8Array): readonly number[] => {
    const block = Buffer.concat([content, Uint8Array.of(0, 0, 0, 0, 0)])
    block.writeUInt32LE(masked(crc32c(block, 0, content.length + 1)), content.length + 1)
    const handle = [offset, content.length]
    parts.push(block)
    offset += block.length
    return handle
  }
  const handles = blocks.map((value) => add(pairsOf([[Uint8Array.of(4), value]])))
  const filters = add(pairsOf([]))
  const index = add(pairsOf(handles.map((handle, at) => [Uint8Array.of(4, at), Uint8Array.from(handle)])))
  const footer = new Uint8Array(FOOTER_BYTES)
  footer.set([...filters, ...index])
  footer.set(MAGIC, FOOTER_BYTES - MAGIC.length)
  return Buffer.concat([...parts, footer])
}

/** Builds a block with no shared key prefixes and a single restart point. */
function pairsOf(pairs: readonly (readonly [key: Uint8Array, value: Uint8Array])[]): Uint8Array {
  const entries = pairs.map(([key, value]) => Uint8Array.of(0, key.length, value.length, ...key, ...value))
  return Buffer.concat([...entries, Uint8Array.of(0, 0, 0, 0, 1, 0, 0, 0)])
}

export const LEVEL_TARGETS: readonly FuzzTarget[] = [journals, packedBlocks, tables]
