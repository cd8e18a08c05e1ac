// Decompresses the Snappy blocks in LevelDB's tables, which consist of literals and back-references.
import { LevelReader } from './binary-reader.js'

/** Maximum uncompressed size of a block, in bytes. The index of a 2 MiB table is about 20 KiB. */
const MAX_BYTES = 64 * 1024 * 1024

/**
 * Maximum expansion ratio: a 64-byte copy is encoded in three bytes. A block that claims more is rejected before
 * allocation (H91).
 */
const MAX_EXPANSION = 22

/** Decompresses a Snappy block. Throws a RangeError for invalid input. */
export function unpackSnappy(packed: Uint8Array, maxBytes: number = MAX_BYTES): Uint8Array {
  const reader = new LevelReader(packed)
  const length = reader.varint()
  if (length > Math.min(maxBytes, MAX_EXPANSION * packed.length)) throw new RangeError(`a block has ${length} bytes`)
  const output = new Uint8Array(length)
  let at = 0
  while (!reader.isAtEnd) {
    const tag = reader.bytes(1)[0] as number
    if ((tag & 3) === 0) {
      const literal = reader.bytes(1 + lengthOf(reader, tag >> 2))
      if (at + literal.length > length) throw new RangeError('a block is longer than it says')
      output.set(literal, at)
      at += literal.length
      continue
    }
    const { count, distance } = copyOf(reader, tag)
    if (distance === 0 || distance > at || at + count > length) throw new RangeError('a copy has no source')
    // Copy byte by byte, because the source may overlap the destination.
    for (const end = at + count; at < end; at++) output[at] = output[at - distance] as number
  }
  if (at !== length) throw new RangeError('a block is shorter than it says')
  return output
}

/** Decodes a literal's length. A tag value above 59 means that the length follows in one to four bytes. */
function lengthOf(reader: LevelReader, short: number): number {
  return short < 60 ? short : littleEndian(reader.bytes(short - 59))
}

function copyOf(reader: LevelReader, tag: number): { readonly count: number; readonly distance: number } {
  if ((tag & 3) === 1) {
    return { count: 4 + ((tag >> 2) & 7), distance: (tag >> 5) * 256 + littleEndian(reader.bytes(1)) }
  }
  return { count: 1 + (tag >> 2), distance: littleEndian(reader.bytes((tag & 3) === 2 ? 2 : 4)) }
}

function littleEndian(bytes: Uint8Array): number {
  return bytes.reduceRight((value, byte) => value * 256 + byte, 0)
}
