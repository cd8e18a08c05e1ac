// Parses commands from a byte stream that may be split anywhere (H92): RESP arrays of bulk strings, and inline
// commands. It checks each length before trusting it (H91), and holds at most one command plus the bytes it was given.
// An oversized command is read to its end and discarded, so that the connection's other commands still run. It doesn't
// know what commands mean.
import { countSimilarCommands } from './similar-commands.js'
import type { ClientFault } from '../net/client-faults.js'
import { GrowableBuffer } from './growable-buffer.js'
import { firstWord, splitInline } from './inline.js'
import {
  ARGUMENT_COST,
  ARGUMENTS_PER_COMMAND,
  COMMAND_BYTES,
  INLINE_BYTES,
  SKIPPED_BYTES,
  UNAUTHENTICATED_ARGUMENTS,
  UNAUTHENTICATED_BULK_BYTES,
} from './limits.js'

/** The rest of the stream can't be parsed. The connection is closed after the error message has been sent. */
export class ProtocolError extends Error {
  /** The kind of client mistake that this appears to be, or null if the client is not at fault. */
  readonly fault: Extract<ClientFault, 'badResp' | 'httpToResp' | 'tlsToResp'> | null

  constructor(message: string, fault: ProtocolError['fault'] = 'badResp') {
    super(message)
    this.fault = fault
  }
}

/**
 * A complete command that was rejected and discarded, for example because it was too large. Parsing continues after it.
 */
export class RefusedCommand {
  /** The error line to send to the client. */
  readonly line: string

  constructor(line: string) {
    this.line = line
  }
}

/**
 * Parser limits. Fetched again at the start of each command, because the client may have authenticated in the meantime.
 */
export interface ParserLimits {
  /** Maximum size of an inline command. A larger one is a protocol error. */
  readonly inlineBytes: number
  /** Maximum number of arguments, including the command name. */
  readonly argumentCount: number
  /** Maximum size of one argument. */
  readonly bulkBytes: number
  /** Maximum total size of the arguments, counting ARGUMENT_COST extra for each. */
  readonly argumentBytes: number
  /**
   * Returns an error line if the command can be rejected by its name alone, without keeping its arguments. Otherwise
   * null.
   */
  readonly refusalOf?: (name: Buffer) => string | null
  /** Like `argumentBytes`, for a command that is read only to be discarded. Exceeding it is a protocol error. */
  readonly skippedBytes: number
}

/**
 * Returns the limits for an authenticated client.
 * @param commandBytes - size of the largest command that the log accepts
 */
export function parserLimits(commandBytes: number): ParserLimits {
  return Object.freeze({
    inlineBytes: INLINE_BYTES,
    argumentCount: Number.POSITIVE_INFINITY,
    bulkBytes: commandBytes,
    argumentBytes: ARGUMENTS_PER_COMMAND * commandBytes,
    skippedBytes: SKIPPED_BYTES,
  })
}

export const DEFAULT_LIMITS: ParserLimits = parserLimits(COMMAND_BYTES)

/** Limits for a client that hasn't authenticated yet. */
export const UNAUTHENTICATED_LIMITS: ParserLimits = Object.freeze({
  ...DEFAULT_LIMITS,
  argumentCount: UNAUTHENTICATED_ARGUMENTS,
  bulkBytes: UNAUTHENTICATED_BULK_BYTES,
  skippedBytes: DEFAULT_LIMITS.argumentBytes,
})

const CR = 13
const LF = 10
const STAR = 42
const DOLLAR = 36
const MINUS = 45
const ZERO = 48
const EMPTY = Buffer.alloc(0)
/** The first byte of a TLS connection, which no typed command starts with. */
const HANDSHAKE_RECORD = 0x16
/** Maximum number of headers and arguments parsed in one call, which takes a millisecond or two. */
const MAX_STEPS_PER_CALL = 4096
/** Memory overhead of the Buffer object for one argument. */
const ARGUMENT_OBJECT_BYTES = 100
/** Maximum header length: `*` or `$`, nine digits, CR and LF. */
const HEADER_BYTES = 12
/** First words of an HTTP request. A browser that is tricked into posting here must not get a command through. */
const HTTP_WORDS = new Set(['POST', 'PUT', 'HEAD', 'OPTIONS', 'PATCH', 'DELETE', 'CONNECT', 'TRACE', 'HOST:'])

export class RespParser {
  readonly #limitsNow: () => ParserLimits
  /** Limits for the current command. */
  #limits: ParserLimits
  #input: Buffer = EMPTY
  #at = 0
  /**
   * Backing storage of `#input` if it was assembled from several chunks. Null if `#input` is a single chunk, as
   * received.
   */
  #gathered: GrowableBuffer | null = null
  /** Arguments of the current command, or null between commands. */
  #args: Buffer[] | null = null
  #argsLeft = 0
  #argBytes = 0
  /** Set when the current command is rejected, for example for its size. Its arguments are then discarded. */
  #refused: RefusedCommand | null = null
  /** Length of the current bulk string, excluding its CRLF, or -1 between bulk strings. */
  #bulkLength = -1
  /** Bytes of the current bulk string that are still missing. */
  #bulkLeft = 0
  /** The part of the current bulk string received so far, if it spans several chunks. */
  #bulk: GrowableBuffer | null = null
  #hasRest = false
  /** Offset in `#input` at which the last command began, or -1 if it began in an earlier chunk. */
  #begunAt = -1

  constructor(limitsNow: () => ParserLimits = () => DEFAULT_LIMITS) {
    this.#limitsNow = limitsNow
    this.#limits = limitsNow()
  }

  /** Number of bytes that were pushed but not parsed yet. */
  get waitingBytes(): number {
    return this.#input.length - this.#at
  }

  /** Whether a command has been partly received. */
  get isWithinCommand(): boolean {
    return this.#args !== null || this.waitingBytes > 0
  }

  /** Approximate memory used by input that was pushed and not returned yet. */
  get heldBytes(): number {
    if (this.#args === null) return this.waitingBytes
    const objects = ARGUMENT_OBJECT_BYTES * this.#args.length
    const bytes = this.#refused === null ? this.#argBytes - this.#bulkLeft : 0
    return this.waitingBytes + objects + bytes
  }

  /**
   * Appends the next bytes of the stream. The chunk must not be modified afterwards, because arguments are views of it.
   */
  push(chunk: Buffer): void {
    this.#begunAt = -1
    const waitingBytes = this.waitingBytes
    if (waitingBytes === 0) {
      this.#gathered = null
      this.#input = chunk
      this.#at = 0
      return
    }
    if (this.#gathered?.hasCapacity(chunk.length) !== true) {
      // Usually only a partial command is pending, and is parsed soon. Reserve spare capacity only from the second copy
      // on.
      const spareBytes = this.#gathered === null ? 0 : waitingBytes + chunk.length
      this.#gathered = new GrowableBuffer(waitingBytes + chunk.length + spareBytes)
      this.#gathered.add(this.#input.subarray(this.#at))
      this.#at = 0
    }
    this.#gathered.add(chunk)
    this.#input = this.#gathered.bytes
  }

  /**
   * Returns the next complete command, which has at least one argument. Returns null if more bytes are needed, or if
   * this call has used up its work limit (`hasRest`). Throws ProtocolError.
   */
  next(): Buffer[] | RefusedCommand | null {
    this.#hasRest = false
    for (let steps = 0; steps < MAX_STEPS_PER_CALL; steps++) {
      const command = this.#args === null ? this.#begin() : this.#argument()
      if (command === 'more') return null
      if (command !== 'again') return command
    }
    this.#hasRest = true
    return null
  }

  /**
   * Skips commands that start with the same bytes as the last one, which was rejected by its name.
   * @param bytes - only commands that begin within this many bytes are skipped
   * @returns the number of skipped commands
   */
  skipSimilar(bytes: number): number {
    if (this.#begunAt < 0 || this.#args !== null) return 0
    const { count, end } = countSimilarCommands(this.#input, {
      first: this.#begunAt,
      at: this.#at,
      last: this.#at + bytes - 1,
    })
    this.#at = end
    return count
  }

  /** Whether `next` stopped inside a command with very many arguments and can continue without more bytes. */
  get hasRest(): boolean {
    return this.#hasRest
  }

  /** Parses the start of a command: an array header, an inline command, or an empty line. */
  #begin(): Buffer[] | RefusedCommand | 'more' | 'again' {
    if (this.waitingBytes === 0) return 'more'
    this.#limits = this.#limitsNow()
    this.#begunAt = this.#at
    if (this.#input[this.#at] !== STAR) return this.#inline()
    const header = this.#header('too big mbulk count string')
    if (header === null) return 'more'
    if (header === -1 || header === 0) return 'again'
    if (!(header > 0)) throw new ProtocolError('invalid multibulk length')
    this.#args = []
    this.#argsLeft = header
    this.#argBytes = 0
    this.#refused = null
    const { argumentCount } = this.#limits
    if (header > argumentCount) this.#refuse(`command has ${header} arguments, and the limit is ${argumentCount}`)
    return 'again'
  }

  /** Parses the next part of an argument: the header of a bulk string, or its bytes. */
  #argument(): Buffer[] | RefusedCommand | 'more' | 'again' {
    if (this.#bulkLength < 0) {
      if (this.waitingBytes === 0) return 'more'
      const first = this.#input[this.#at] ?? 0
      if (first !== DOLLAR) throw new ProtocolError(`expected '$', got '${printable(first)}'`)
      const length = this.#header('too big bulk count string')
      if (length === null) return 'more'
      if (!(length >= 0)) throw new ProtocolError('invalid bulk length')
      this.#beginBulk(length)
    }
    if (!this.#readBulk()) return 'more'
    if (this.#argsLeft > 0) return 'again'
    const command = this.#refused ?? this.#args ?? []
    this.#args = null
    return command
  }

  #beginBulk(length: number): void {
    const { bulkBytes, argumentBytes, skippedBytes } = this.#limits
    this.#argBytes += length + ARGUMENT_COST
    if (this.#argBytes > Math.max(argumentBytes, skippedBytes)) throw new ProtocolError('invalid bulk length')
    if (length > bulkBytes) {
      this.#refuse(`argument of ${length} bytes is larger than the limit of ${bulkBytes}`)
    } else if (this.#argBytes > argumentBytes) {
      this.#refuse(`command is larger than ${argumentBytes} bytes, counting ${ARGUMENT_COST} more for each argument`)
    }
    this.#bulkLength = length
    this.#bulkLeft = length
  }

  #refuse(why: string): void {
    this.#refuseWith(`ERR ${why}; it was not run`)
  }

  #refuseWith(line: string): void {
    this.#refused ??= new RefusedCommand(line)
    this.#args = []
    this.#bulk = null
  }

  /** Consumes the available bytes of a bulk string. Returns true once the string and its CRLF are complete. */
  #readBulk(): boolean {
    const whole = this.#bulkLeft + 2
    if (this.#bulk === null && this.waitingBytes >= whole) {
      this.#keep(this.#input.subarray(this.#at, this.#at + this.#bulkLeft))
      this.#at += this.#bulkLeft
      this.#endBulk()
      return true
    }
    const taken = Math.min(this.#bulkLeft, this.waitingBytes)
    if (this.#refused === null && taken > 0) {
      this.#bulk ??= new GrowableBuffer(taken, this.#bulkLength)
      this.#bulk.add(this.#input.subarray(this.#at, this.#at + taken))
    }
    this.#at += taken
    this.#bulkLeft -= taken
    if (this.#bulkLeft > 0 || this.waitingBytes < 2) return false
    this.#keep(this.#bulk?.bytes ?? EMPTY)
    this.#endBulk()
    return true
  }

  #keep(argument: Buffer): void {
    if (this.#refused !== null || this.#args === null) return
    const line = this.#args.length === 0 ? this.#limits.refusalOf?.(argument) : null
    if (typeof line === 'string') this.#refuseWith(line)
    else this.#args.push(argument)
  }

  #endBulk(): void {
    if (this.#input[this.#at] !== CR || this.#input[this.#at + 1] !== LF) {
      throw new ProtocolError('a bulk string does not end where its length says')
    }
    this.#at += 2
    this.#bulk = null
    this.#bulkLength = -1
    this.#argsLeft -= 1
  }

  /** Parses the length between the type byte and CRLF with `lengthOf`. Returns null if more bytes are needed. */
  #header(tooLong: string): number | null {
    const input = this.#input
    let end = this.#at
    while (input[end] !== CR) {
      if (end === input.length) return null
      if (end - this.#at === HEADER_BYTES - 2) throw new ProtocolError(tooLong)
      end += 1
    }
    if (end + 1 === input.length) return null
    if (input[end + 1] !== LF) throw new ProtocolError('a line ends with CR but no LF')
    const length = lengthOf(input, this.#at + 1, end)
    this.#at = end + 2
    return length
  }

  #inline(): Buffer[] | RefusedCommand | 'more' | 'again' {
    if (this.#input[this.#at] === HANDSHAKE_RECORD) throw new ProtocolError('this port takes no TLS', 'tlsToResp')
    const end = this.#input.indexOf(LF, this.#at)
    const received = end < 0 ? this.#input.length : end
    const lineEnd = received > this.#at && this.#input[received - 1] === CR ? received - 1 : received
    if (lineEnd - this.#at > this.#limits.inlineBytes) throw new ProtocolError('too big inline request')
    if (end < 0) return 'more'
    const line = this.#input.subarray(this.#at, lineEnd)
    this.#at = end + 1
    const refusal = this.#limits.refusalOf?.(firstWord(line)) ?? null
    if (refusal !== null) return new RefusedCommand(refusal)
    const args = splitInline(line)
    if (args === null) throw new ProtocolError('unbalanced quotes in request')
    if (args.length === 0) return 'again'
    if (args.length > this.#limits.argumentCount) throw new ProtocolError('too many arguments in inline request')
    if (isHttp(args)) throw new ProtocolError('this port speaks RESP, not HTTP', isOwnProbe(line) ? null : 'httpToResp')
    return args
  }
}

/**
 * Parses -1, or a length without sign or leading zeros. Returns NaN for any other text. Allocates no string, because it
 * runs for every argument.
 */
function lengthOf(text: Buffer, from: number, to: number): number {
  if (to - from === 2 && text[from] === MINUS && text[from + 1] === ZERO + 1) return -1
  if (to === from || (text[from] === ZERO && to - from > 1)) return Number.NaN
  let length = 0
  for (let at = from; at < to; at++) {
    const digit = (text[at] ?? 0) - ZERO
    if (digit < 0 || digit > 9) return Number.NaN
    length = 10 * length + digit
  }
  return length
}

function isHttp(args: readonly Buffer[]): boolean {
  const first = args[0]?.toString('latin1') ?? ''
  return HTTP_WORDS.has(first.toUpperCase()) || args[args.length - 1]?.toString('latin1').startsWith('HTTP/1.') === true
}

/**
 * Returns whether the line is one of Atlas KV's own HTTP probes. `atlasctl status` and `--raft-join` accept either
 * port: they try HTTP first, and switch to RESP if it is rejected.
 */
function isOwnProbe(line: Buffer): boolean {
  return /^(GET \/version|(GET|POST) \/admin\/nodes) HTTP\/1\.1$/.test(line.toString('latin1'))
}

function printable(byte: number): string {
  return byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '?'
}
