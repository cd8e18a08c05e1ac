// The header of a snapshot file: magic, version, state, size, digest and meta under one CRC-32. The content follows.
// Numbers are big-endian. Sources: H60, H89.
import { crc32 } from '../../codec/crc32.js'
import { RaftError } from '../../base/errors.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import { canonicalMeta, DIGEST_BYTES, metaProblem } from '../snapshot-rules.js'

/** Magic number at the start of a snapshot file: 'HRSS' in ASCII. */
const MAGIC = 0x48525353
const VERSION = 1
const HALF = 0x1_0000_0000
const CRC_OFFSET = 12
const SIZE_OFFSET = 16
const DIGEST_OFFSET = 24
/**
 * Size of the fixed header: magic (4 bytes), version (1), state (1), reserved (2), meta length (4), CRC-32 (4), content
 * size (8), SHA-256 (32). The meta follows.
 */
export const FIXED_HEADER_BYTES: number = DIGEST_OFFSET + DIGEST_BYTES
/** Maximum size of the metadata, in bytes of JSON. 64 members with 1 KiB of metadata each use a fifteenth of it. */
const MAX_META_BYTES: number = 1024 * 1024

/** The decoded header of a snapshot file. */
export interface SnapshotHeader {
  readonly meta: SnapshotMeta
  readonly sizeBytes: number
  /** SHA-256 of the content. */
  readonly digest: Uint8Array
  /** Whether all content has been written. */
  readonly complete: boolean
}

/** Encodes the header that precedes the content. Throws RAFT_TOO_LARGE if the metadata exceeds MAX_META_BYTES. */
export function encodeHeader(header: SnapshotHeader): Uint8Array<ArrayBuffer> {
  const meta = new TextEncoder().encode(canonicalMeta(header.meta))
  if (meta.byteLength > MAX_META_BYTES) {
    const sizes = `${meta.byteLength} bytes, the most that can be stored is ${MAX_META_BYTES}`
    throw new RaftError('RAFT_TOO_LARGE', `The meta of a snapshot has ${sizes}. Shorten the members' metadata.`)
  }
  const bytes = new Uint8Array(FIXED_HEADER_BYTES + meta.byteLength)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, MAGIC)
  bytes[4] = VERSION
  bytes[5] = header.complete ? 1 : 0
  view.setUint32(8, meta.byteLength)
  view.setUint32(SIZE_OFFSET, Math.floor(header.sizeBytes / HALF))
  view.setUint32(SIZE_OFFSET + 4, header.sizeBytes % HALF)
  bytes.set(header.digest, DIGEST_OFFSET)
  bytes.set(meta, FIXED_HEADER_BYTES)
  view.setUint32(CRC_OFFSET, headerCrc(bytes))
  return bytes
}

/**
 * Returns the length of the whole header in bytes, given its fixed part. `damage` builds the error for a file that
 * isn't a valid snapshot.
 */
export function headerLength(fixed: Uint8Array, damage: (reason: string) => RaftError): number {
  if (fixed.byteLength < FIXED_HEADER_BYTES) throw damage(`it ends within its header`)
  const view = new DataView(fixed.buffer, fixed.byteOffset, fixed.byteLength)
  if (view.getUint32(0) !== MAGIC) throw damage('it does not start with the magic number of a snapshot')
  const version = fixed[4] ?? 0
  if (version !== VERSION) {
    const text = `A snapshot file has format version ${version}; this release reads ${VERSION}`
    const cause = damage(`its format version is ${version}`)
    throw new RaftError(
      'RAFT_VERSION',
      `${text}. Start a release at least as new as the one that wrote it. ${cause.message}`,
      { cause },
    )
  }
  const metaBytes = view.getUint32(8)
  if (metaBytes > MAX_META_BYTES) throw damage(`it claims ${metaBytes} bytes of meta`)
  return FIXED_HEADER_BYTES + metaBytes
}

/** Decodes a header. `bytes` must have exactly the length that `headerLength` returns. */
export function decodeHeader(bytes: Uint8Array, damage: (reason: string) => RaftError): SnapshotHeader {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (bytes.byteLength !== headerLength(bytes, damage)) throw damage('it ends within its header')
  if (view.getUint32(CRC_OFFSET) !== headerCrc(bytes)) throw damage('the CRC of its header is wrong')
  const sizeBytes = view.getUint32(SIZE_OFFSET) * HALF + view.getUint32(SIZE_OFFSET + 4)
  if (!Number.isSafeInteger(sizeBytes)) throw damage(`it claims ${sizeBytes} bytes of content`)
  const digest = new Uint8Array(bytes.subarray(DIGEST_OFFSET, FIXED_HEADER_BYTES))
  return { meta: parseMeta(bytes.subarray(FIXED_HEADER_BYTES), damage), sizeBytes, digest, complete: bytes[5] === 1 }
}

function parseMeta(bytes: Uint8Array, damage: (reason: string) => RaftError): SnapshotMeta {
  let meta: SnapshotMeta
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
    meta = JSON.parse(text, refuseUnwritable) as SnapshotMeta
  } catch {
    throw damage('its meta is not JSON, or has a number that no release writes')
  }
  const problem = typeof meta === 'object' && meta !== null ? metaProblem(meta) : 'it is not an object'
  if (problem !== null) throw damage(`its meta is invalid: ${problem}`)
  return meta
}

/**
 * Refuses the numbers that `JSON.stringify` never writes, such as 1e999. `metaProblem` doesn't see them in a field that
 * this release doesn't know, and they would change when the meta is stored again.
 */
function refuseUnwritable(_key: string, value: unknown): unknown {
  if (typeof value === 'number' && (!Number.isFinite(value) || Object.is(value, -0))) throw new RangeError()
  return value
}

function headerCrc(bytes: Uint8Array): number {
  return crc32(bytes.subarray(SIZE_OFFSET), crc32(bytes.subarray(0, CRC_OFFSET)))
}
