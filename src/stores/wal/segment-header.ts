// The header of a segment file, which holds its current segment number and identifies its log. The header's CRC is the
// mark that starts each batch in the segment, and seeds the CRCs of the batches. Source: H89.
import { ByteWriter } from '../../codec/binary.js'
import { crc32 } from '../../codec/crc32.js'

/** Magic number at the start of a segment file: 'HRWL' in ASCII. */
const MAGIC = 0x4852574c
/** Version of the WAL format. Raise it when an older release could misread what a newer one writes. */
export const WAL_VERSION = 1
/**
 * Size of a segment header: magic (4 bytes), version (1), reserved (3), segment number (8), log seed (4), reserved (8),
 * CRC-32 (4).
 */
export const SEGMENT_HEADER_BYTES = 32
const CRC_OFFSET = 28
const HALF = 0x1_0000_0000

export interface SegmentHeader {
  readonly segment: number
  /** Random value per log, so that another log's leftover data in a file is never mistaken for this log's. */
  readonly seed: number
  readonly mark: number
}

/** Builds a segment header and its encoded bytes. */
export function makeSegmentHeader({ segment, seed }: Pick<SegmentHeader, 'segment' | 'seed'>): {
  readonly header: SegmentHeader
  readonly bytes: Uint8Array
} {
  const writer = new ByteWriter(new Uint8Array(SEGMENT_HEADER_BYTES), 0)
  writer.uint32(MAGIC)
  writer.uint8(WAL_VERSION)
  writer.offset = 8
  writer.integer(segment)
  writer.uint32(seed)
  writer.offset = CRC_OFFSET
  const mark = crc32(writer.bytes.subarray(0, CRC_OFFSET))
  writer.uint32(mark)
  return { header: { segment, seed, mark }, bytes: writer.bytes }
}

/**
 * Decodes a segment header. Returns a description of the problem if it is corrupt, or only the version if that is
 * unsupported.
 */
export function decodeSegmentHeader(bytes: Uint8Array): SegmentHeader | string | { readonly version: number } {
  if (bytes.byteLength < SEGMENT_HEADER_BYTES) return `it has only ${bytes.byteLength} bytes`
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const mark = view.getUint32(CRC_OFFSET)
  if (view.getUint32(0) !== MAGIC) return 'it does not start with the magic number of a segment'
  if (mark !== crc32(bytes.subarray(0, CRC_OFFSET))) return 'the CRC of its header is wrong'
  const version = view.getUint8(4)
  if (version !== WAL_VERSION) return { version }
  return { segment: view.getUint32(8) * HALF + view.getUint32(12), seed: view.getUint32(16), mark }
}
