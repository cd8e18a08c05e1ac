// Parses commands from a byte stream that may be split anywhere (H92): RESP arrays of bulk strings, and inline
// commands. It checks each length before trusting it (H91), and holds at most one command plus the bytes it was given.
// An oversized command is read to its end and discarded, so that the connection's other commands still run. It doesn't
// know what commands mean.
import { commandsAlike } from './alike.js'
import type { ClientFault } from '../doors/client-faults.js'
import { ByteGatherer } from './byte-gatherer.js'
import { firstWord, splitInline } from './inline.js'
import {
  ARGUMENT_COST,
  ARGUMENTS_PER_COMMAND,
  COMMAND_BYTES,
  INLINE_BYTES,
  SKIPPED_BYTES,
  STRANGER_ARGUMENTS,
  STRANGER_BULK_BYTES,
} from './limits.js'

/** The rest of the stream can't be understood. The connection ends after the message has been sent. */
export class ProtocolError extends Error {
  /** What the client seems to be. Null if it did nothing wrong. */
  readonly fault: Extract<ClientFault, 'badResp' | 'httpToResp' | 'tlsToResp'> | null

  constructor(message: string, fault: ProtocolError['fault'] = 'badResp') {
    super(message)
    this.fault = fault
  }
}

/** A complete command that was too large to keep and was not run. The stream continues after it. */
export class RefusedCommand {
  /** The error line for its client. */
  readonly line: string

  constructor(line: string) {
    this.line = line
  }
}

/** Fetched again at the start of each command, because a client may have gained rights. */
export interface ParserLimits {
  /** Largest inline command. Beyond: protocol error. */
  readonly inlineBytes: number
  /** Most arguments, the command's name included. */
  readonly argumentCount: number
  /** Largest argument. */
  readonly bulkBytes: number
  /** All arguments together, each with ARGUMENT_COST. */
  readonly argumentBytes: number
  /** The error line for a command that needn't be kept, by its name; null for others. */
  readonly refusalOf?: (name: Buffer) => string | null
  /** Like `argumentBytes`, for a command that is only read to its end. Beyond: protocol error. */
  readonly skippedBytes: number
}

/** @param commandBytes - of the largest command that the log takes */
export function parserLimits(commandBytes: number): ParserLimits {
  return Object.freeze({
    inlineBytes: INLINE_BYTES,
    argumentCount: Number.POSITIVE_INFINITY,
    bulkBytes: commandBytes,
    argumentBytes: ARGUMENTS_PER_COMMAND * commandBytes,
    skippedBytes: SKIPPED_BYTES,
  })
}

export const USUAL_LIMITS: ParserLimits = parserLimits(COMMAND_BYTES)

/** For a client that hasn't authenticated yet. */
export const STRANGER_LIMITS: ParserLimits = Object.freeze({
  ...USUAL_LIMITS,
  argumentCount: STRANGER_ARGUMENTS,
  bulkBytes: STRANGER_BULK_BYTES,
  skippedBytes: USUAL_LIMITS.argumentBytes,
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
/** Headers and arguments that are read in one go: a millisecond or two. */
const STEPS_AT_ONCE = 4096
/** Memory of the object that an argument is. */
const ARGUMENT_OBJECT_BYTES = 100
/** `*` or `$`, nine digits, CR and LF. */
const HEADER_BYTES = 12
/** First words of an HTTP request. A browser that is tricked into posting here must not get a command through. */
const HTTP_WORDS = new Set(['POST', 'PUT', 'HEAD', 'OPTIONS', 'PATCH', 'DELETE', 'CONNECT', 'TRACE', 'HOST:'])

export class RespParser {
  readonly #limitsNow: () => ParserLimits
  /** Of the command under way. */
  #limits: ParserLimits
  #input: Buffer = EMPTY
  #at = 0
  /** Holds `#input` when that was put together; null when it is a chunk as it came. */
  #gathered: ByteGatherer | null = null
  /** Arguments of the command under way; null between commands. */
  #args: Buffer[] | null = null
  #argsLeft = 0
  #argBytes = 0
  /** Set when the command under way is too large: its arguments are not kept. */
  #refused: RefusedCommand | null = null
  /** Length of the bulk string under way, without its CR LF; -1 between bulk strings. */
  #bulkLength = -1
  /** Bytes of it that are still missing. */
  #bulkLeft = 0
  /** The bulk string under way, as far as it came, if it came in pieces. */
  #bulk: ByteGatherer | null = null
  #hasRest = false
  /** Where the last command began in `#input`; -1 if that was before it. */
  #begunAt = -1

  constructor(limitsNow: () => ParserLimits = () => USUAL_LIMITS) {
    this.#limitsNow = limitsNow
    this.#limits = limitsNow()
  }

  /** Bytes that were pushed and not read yet. */
  get waitingBytes(): number {
    return this.#input.length - this.#at
  }

  /** Whether a command has begun and isn't whole yet. */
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

  /** Takes the next bytes of the stream. They must not be changed later, because arguments are views of them. */
  push(chunk: Buffer): void {
    this.#begunAt = -1
    const waitingBytes = this.waitingBytes
    if (waitingBytes === 0) {
      this.#gathered = null
      this.#input = chunk
      this.#at = 0
      return
    }
    if (this.#gathered?.hasRoom(chunk.length) !== true) {
      // Usually the rest of a command is all that waits, and is soon read. Only a second time needs room for more.
      const spareBytes = this.#gathered === null ? 0 : waitingBytes + chunk.length
      this.#gathered = new ByteGatherer(waitingBytes + chunk.length + spareBytes)
      this.#gathered.add(this.#input.subarray(this.#at))
      this.#at = 0
    }
    this.#gathered.add(chunk)
    this.#input = this.#gathered.bytes
  }

  /**
   * The next whole command, at least one argument; null when more bytes are needed, or when it has read for long enough
   * (`hasRest`). Throws ProtocolError.
   */
  next(): Buffer[] | RefusedCommand | null {
    this.#hasRest = false
    for (let steps = 0; steps < STEPS_AT_ONCE; steps++) {
      const command = this.#args === null ? this.#begin() : this.#argument()
      if (command === 'more') return null
      if (command !== 'again') return command
    }
    this.#hasRest = true
    return null
  }

  /**
   * Passes over commands that begin as the last one did, which was refused for its name.
   * @param bytes - within which they begin
   * @returns how many
   */
  skipAlike(bytes: number): number {
    if (this.#begunAt < 0 || this.#args !== null) return 0
    const { count, end } = commandsAlike(this.#input, {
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

  /** Between two commands: a header, an inline command, or an empty line. */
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

  /** Within a command: the header of a bulk string, or its bytes. */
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
    if (length > bulkBytes) this.#refuse(`argument of ${length} bytes is larger than the limit of ${bulkBytes}`)
    else if (this.#argBytes > argumentBytes)
      this.#refuse(`command is larger than ${argumentBytes} bytes, counting ${ARGUMENT_COST} more for each argument`)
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

  /** Takes the bytes of a bulk string that are there; true when it and its CR LF are complete. */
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
      this.#bulk ??= new ByteGatherer(taken, this.#bulkLength)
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

  /** The length between the type byte and CR LF, as `lengthOf` reads it; null if more bytes are needed. */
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
    const length = (end < 0 ? this.#input.length : end) - this.#at
    if (length > this.#limits.inlineBytes) throw new ProtocolError('too big inline request')
    if (end < 0) return 'more'
    const line = this.#input.subarray(this.#at, this.#input[end - 1] === CR && end > this.#at ? end - 1 : end)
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
 * A length without sign and leading zeros, or -1; NaN for any other text. It makes no string, because each argument has
 * a length.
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

/** `atlasctl status` and `--raft-join` accept either port. They start with one of these, and switch to RESP if it is refused. */
function isOwnProbe(line: Buffer): boolean {
  return /^(GET \/version|(GET|POST) \/admin\/nodes) HTTP\/1\.1$/.test(line.toString('latin1'))
}

function printable(byte: number): string {
  return byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '?'
}
