// The encoding of expiry times: a kind byte followed by a 64-bit integer.
import type { ByteReader, ByteWriter } from './bytes.js'
import { type ExpiryTime, MAX_EXPIRY_MS } from './command.js'

export const EXPIRY = { none: 0, keep: 1, inMs: 2, atMs: 3 }

export function encodeTime(writer: ByteWriter, time: ExpiryTime): void {
  const relative = 'inMs' in time
  writer.byte(relative ? EXPIRY.inMs : EXPIRY.atMs)
  writer.int64(BigInt(relative ? time.inMs : time.atMs))
}

/**
 * Decodes an expiry time.
 * @param kind - the kind byte, already read
 */
export function decodeTime(reader: ByteReader, kind: number): ExpiryTime {
  if (kind !== EXPIRY.inMs && kind !== EXPIRY.atMs) throw reader.corrupt(`${kind} is not a kind of expiry`)
  const ms = Number(reader.int64())
  if (Math.abs(ms) > MAX_EXPIRY_MS) throw reader.corrupt(`${ms} ms is beyond every expiry`)
  return kind === EXPIRY.inMs ? { inMs: ms } : { atMs: ms }
}
