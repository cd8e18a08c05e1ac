// Replies in RESP2 or RESP3, as the connection asked for. It gathers many, so that a pipeline is answered with one
// write. It gathers them in a byte string: most replies are short, and joining a few strings costs less than memory for
// each.
import { oneLine } from '../log/one-line.js'
import { byteString } from '../state-machine/bytes.js'
import type { ByteString } from '../state-machine/byte-string.js'

export class ReplyWriter {
  /** 2 or 3; what maps and nulls look like. */
  protocol: 2 | 3 = 2
  #gathered: ByteString = ''
  readonly #onError: ((text: string, count: number) => void) | undefined

  /** @param onError - called for each error that is written */
  constructor(onError?: (text: string, count: number) => void) {
    this.#onError = onError
  }

  /** Bytes. */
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

  simple(text: string): void {
    this.#add(`+${framed(text)}\r\n`)
  }

  /** @param count - commands in a row that it answers */
  error(text: string, count = 1): void {
    this.#onError?.(text, count)
    this.#add(`-${framed(text)}\r\n`.repeat(count))
  }

  integer(value: number | bigint): void {
    this.#add(`:${value}\r\n`)
  }

  bulk(value: Uint8Array | ByteString): void {
    this.#add(`$${value.length}\r\n${typeof value === 'string' ? value : byteString(value)}\r\n`)
  }

  /** A bulk string of UTF-8. */
  string(text: string): void {
    this.bulk(Buffer.from(text))
  }

  /** Text for people: RESP3's verbatim string. */
  verbatim(text: string): void {
    this.formatted({ format: 'txt', text: byteString(Buffer.from(text)) })
  }

  /** A verbatim string in any format; only the first three letters of the format are used. */
  formatted({ format, text }: { readonly format: ByteString; readonly text: ByteString }): void {
    if (this.protocol === 2) return this.bulk(text)
    const [letters = ''] = format.slice(0, 3).split('\0')
    this.#add(`=${text.length + 4}\r\n${letters.padEnd(3)}:${text}\r\n`)
  }

  double(digits: ByteString): void {
    if (this.protocol === 2) return this.bulk(digits)
    this.#add(`,${digits}\r\n`)
  }

  /** @param digits - as a script gave them, so any text */
  bigNumber(digits: ByteString): void {
    const line = digits.replace(/[\r\n]/g, ' ')
    if (this.protocol === 2) return this.bulk(line)
    this.#add(`(${line}\r\n`)
  }

  null(): void {
    this.#add(this.protocol === 3 ? '_\r\n' : '$-1\r\n')
  }

  /** What EXEC answers when a watched key has changed. */
  nullArray(): void {
    this.#add(this.protocol === 3 ? '_\r\n' : '*-1\r\n')
  }

  array(count: number): void {
    this.#add(`*${count}\r\n`)
  }

  /** A map of `count` pairs; in RESP2 an array of twice as many. */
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
 * Replaces what would break the framing: line ends, as Redis does, and characters above latin1, because a byte of them
 * may look like one. Other control characters become visible.
 */
function framed(text: string): ByteString {
  return oneLine(text.replace(/[\r\n\u0100-\uffff]/g, ' '))
}
