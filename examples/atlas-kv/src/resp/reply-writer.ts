// Encodes replies in RESP2 or RESP3, whichever the connection has negotiated. Replies are buffered, so that a pipeline
// is answered with one socket write. The buffer is a byte string: most replies are short, and concatenating a few
// strings is cheaper than allocating a buffer for each.
import { isUtf8 } from 'node:buffer'
import { oneLine } from '../log/one-line.js'
import { byteString, utf8ByteString } from '../state-machine/bytes.js'
import type { ByteString } from '../state-machine/byte-string.js'

export class ReplyWriter {
  /** RESP version. Determines how maps and nulls are encoded. */
  protocol: 2 | 3 = 2
  #gathered: ByteString = ''
  readonly #onError: ((text: string, count: number) => void) | undefined

  /** @param onError - called for each error that is written */
  constructor(onError?: (text: string, count: number) => void) {
    this.#onError = onError
  }

  /** Number of buffered bytes. */
  get length(): number {
    return this.#gathered.length
  }

  /** Returns the collected replies and resets the writer. */
  take(): ByteString {
    const gathered = this.#gathered
    this.#gathered = ''
    return gathered
  }

  ok(): void {
    this.#add('+OK\r\n')
  }

  simple(text: ByteString): void {
    this.#add(`+${framed(text)}\r\n`)
  }

  /**
   * Writes an error reply.
   * @param count - number of consecutive commands that get this error
   */
  error(text: ByteString, count = 1): void {
    this.#onError?.(text, count)
    this.#add(`-${framed(text)}\r\n`.repeat(count))
  }

  integer(value: number | bigint): void {
    this.#add(`:${value}\r\n`)
  }

  bulk(value: Uint8Array | ByteString): void {
    this.#add(`$${value.length}\r\n${typeof value === 'string' ? value : byteString(value)}\r\n`)
  }

  /** Writes text as a UTF-8 bulk string. */
  string(text: string): void {
    this.bulk(Buffer.from(text))
  }

  /** Writes human-readable text, as a verbatim string in RESP3. */
  verbatim(text: string): void {
    this.formatted({ format: 'txt', text: utf8ByteString(text) })
  }

  /** Writes a verbatim string with the given format. Only the first three letters of the format are used. */
  formatted({ format, text }: { readonly format: ByteString; readonly text: ByteString }): void {
    if (this.protocol === 2) return this.bulk(text)
    const [letters = ''] = format.slice(0, 3).split('\0')
    this.#add(`=${text.length + 4}\r\n${letters.padEnd(3)}:${text}\r\n`)
  }

  double(digits: ByteString): void {
    if (this.protocol === 2) return this.bulk(digits)
    this.#add(`,${digits}\r\n`)
  }

  /**
   * Writes a big number.
   * @param digits - supplied by a script, so it may be arbitrary text
   */
  bigNumber(digits: ByteString): void {
    const line = digits.replace(/[\r\n]/g, ' ')
    if (this.protocol === 2) return this.bulk(line)
    this.#add(`(${line}\r\n`)
  }

  null(): void {
    this.#add(this.protocol === 3 ? '_\r\n' : '$-1\r\n')
  }

  /** Writes a null array, which EXEC returns when a watched key has changed. */
  nullArray(): void {
    this.#add(this.protocol === 3 ? '_\r\n' : '*-1\r\n')
  }

  array(count: number): void {
    this.#add(`*${count}\r\n`)
  }

  /** Writes the header of a map with `count` pairs. In RESP2 this is an array with twice as many items. */
  map(count: number): void {
    this.#add(this.protocol === 3 ? `%${count}\r\n` : `*${2 * count}\r\n`)
  }

  set(count: number): void {
    this.#add(`${this.protocol === 3 ? '~' : '*'}${count}\r\n`)
  }

  #add(text: ByteString): void {
    this.#gathered += text
  }
}

/**
 * Replaces characters that would break the framing: CR and LF, as Redis does, and characters above latin1, whose low
 * byte may equal CR or LF. Other control characters are escaped.
 */
function framed(text: ByteString): ByteString {
  if (!/[^ -~]/.test(text)) return text
  const line = text.replace(/[\r\n\u0100-\uffff]/g, ' ')
  const bytes = Buffer.from(line, 'latin1')
  // In UTF-8, the bytes 0x80 to 0x9F are parts of ordinary characters, not controls.
  return isUtf8(bytes) ? utf8ByteString(oneLine(bytes.toString())) : oneLine(line)
}
