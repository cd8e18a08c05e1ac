// Resolves abstract-level's encodings without a database, so that commands and change feeds encode data as a database
// does.
import { AbstractLevel } from 'abstract-level'
import { textOf } from '../errors.js'
import { refuse } from '../option-checks.js'
import { isBytes, kindOf } from '../values.js'

export interface Coder<T> {
  encode(value: T): Buffer
  decode(bytes: Buffer): T
}

let resolver: AbstractLevel<Buffer> | null = null

/**
 * Returns the encoder and decoder for an encoding.
 * @param encoding - a name or an encoding object; `utf8` if undefined.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function coderOf<T>(encoding: unknown): Coder<T> {
  resolver ??= new AbstractLevel({ encodings: { buffer: true } })
  try {
    return resolver.keyEncoding(encoding as 'utf8') as unknown as Coder<T>
  } catch (error) {
    return refuse(`${textOf(error)}: use utf8, json, buffer, view, hex, base64 or an encoding object`)
  }
}

/**
 * Converts an encoding's output to a Buffer. Like classic-level, this also accepts a string or any Uint8Array, because
 * abstract-level passes a custom encoding's output on unchecked.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function asBuffer(encoded: unknown): Buffer {
  if (Buffer.isBuffer(encoded)) return encoded
  if (typeof encoded === 'string') return Buffer.from(encoded)
  if (isBytes(encoded)) return Buffer.from(encoded.buffer, encoded.byteOffset, encoded.length)
  return refuse(`an encoding returned ${kindOf(encoded)}: return a Buffer, a Uint8Array or a string`)
}
