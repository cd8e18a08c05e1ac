// The log format of a ReplicatedLevel's writes. A command holds batches, each atomic and with its own conditions.
// Entries in these formats stay in logs, so a change needs a new format number.
//   format 1: 1 (1 byte), batch...          format 2: 2 (1 byte), length (4), action as JSON, batch...
//   batch: condition count (4), write count (4), then that many pairs
//   pair: key length (4), key, value length (4; -1 for none), value
// In format 2, a value's length may be preceded by -2 (4), expiry (binary64), size (4) and offset (4).
// Format 3 has the layout of format 2, and only the actions `mark` and `expire`.
import { createHash } from 'node:crypto'
import { RaftError } from '../base/errors.js'
import { isBytes } from '../base/values.js'

const NONE = -1
const HAS_DETAILS = -2
const DETAILS_BYTES = 20
const HASH_BYTES = 32

/** What a write says about its value besides the bytes. */
interface Details {
  /** 0 for none, a time to live in ms if positive, and otherwise a log time with its sign reversed. */
  readonly expiry: number
  /** The size of the whole value, of which an upload may send one fragment at a time. */
  readonly sizeBytes: number
  /** The position of the bytes in the whole value. */
  readonly offset: number
}

/** A key and optional bytes: the new value in a write, or the `fingerprint` of the expected value in a condition. */
export type Pair = readonly [key: string, bytes: Buffer | null, details?: Details | undefined]

export interface Batch {
  readonly conditions: readonly Pair[]
  readonly writes: readonly Pair[]
}

interface Position {
  readonly index: number
  readonly hash: number
}

/** What a command does with its batches. A command in format 1 is always a `write`. */
export type Action =
  /** Applies the batches. Returns `Conflicts`. */
  | { readonly type: 'write' }
  /**
   * Adds the writes to an upload that has `offset` parts, or begins one if `id` is 0. Returns the upload's id, or null
   * if the upload is gone.
   */
  | { readonly type: 'stage'; readonly id: number; readonly offset: number }
  /** Applies an upload if the conditions hold. Returns `Conflicts`, or null if the upload is gone. */
  | { readonly type: 'commit'; readonly id: number; readonly offset: number }
  | { readonly type: 'abort'; readonly id: number }
  /** Sets the size of a database's history. Unless `replaces` is set, an existing history keeps its size. */
  | { readonly type: 'retain'; readonly database: string; readonly sizeBytes: number; readonly replaces: boolean }
  /**
   * Extends a history backwards, if the history still begins at the last of `positions`. Each batch has checksummed
   * values, and leads from one position to the next.
   */
  | { readonly type: 'backfill'; readonly database: string; readonly positions: readonly Position[] }
  /**
   * Does one step of the work that is due, and returns whether it could do more. Merging an upload's values takes disk
   * space, so only a tick with `merges` does that.
   */
  | { readonly type: 'tick'; readonly merges?: boolean }
  /** Marks the keys of the writes for `expire`, and returns the entry's index. See `late-expiry.ts`. */
  | { readonly type: 'mark' }
  /** Gives each key the expiry of its write, if it still has the mark of that index. */
  | { readonly type: 'expire'; readonly markedAt: number }

export interface DecodedCommand {
  readonly format: 1 | 2 | 3
  readonly action: Action
  readonly batches: readonly Batch[]
}

/**
 * The command for a ReplicatedLevel's writes. `$level` is a byte array, so no command parsed from JSON can be mistaken
 * for a write command.
 */
export interface WriteCommand {
  readonly $level: Uint8Array
}

/**
 * For each batch that conflicted: the batch's position in the command, and the position of its first failed condition.
 */
export type Conflicts = readonly (readonly [batch: number, condition: number])[]

export const WRITE: Action = { type: 'write' }
const FORMAT_OF: Readonly<Record<Action['type'], 2 | 3>> = {
  write: 2,
  stage: 2,
  commit: 2,
  abort: 2,
  retain: 2,
  backfill: 2,
  tick: 2,
  mark: 3,
  expire: 3,
}

export function isWriteCommand(command: unknown): command is WriteCommand {
  return isBytes((command as Partial<WriteCommand> | null | undefined)?.$level)
}

export function tickCommand(merges = false): WriteCommand {
  return writeCommand([], { type: 'tick', merges })
}

export function hasPuts({ writes }: Batch): boolean {
  return writes.some(([, value]) => value !== null)
}

/** Returns what a conditional write compares: the value itself if it is short, and otherwise its SHA-256. */
export function fingerprint(value: Buffer | undefined): Buffer | null {
  if (value === undefined) return null
  return value.length < HASH_BYTES ? Buffer.from(value) : createHash('sha256').update(value).digest()
}

export function sizeOfPair([key, value, details]: Pair): number {
  return 8 + key.length + (value?.length ?? 0) + (details === undefined ? 0 : DETAILS_BYTES)
}

export function sizeOfBatch({ conditions, writes }: Batch): number {
  let sizeBytes = 8
  for (const pair of conditions) sizeBytes += sizeOfPair(pair)
  for (const pair of writes) sizeBytes += sizeOfPair(pair)
  return sizeBytes
}

export function encodeBatch(batch: Batch, allocate: (bytes: number) => Buffer = Buffer.allocUnsafe): Buffer {
  const { conditions, writes } = batch
  const bytes = allocate(sizeOfBatch(batch))
  let at = bytes.writeUInt32BE(writes.length, bytes.writeUInt32BE(conditions.length))
  for (const [key, value, details] of conditions.length === 0 ? writes : [...conditions, ...writes]) {
    at = bytes.writeUInt32BE(key.length, at)
    at += bytes.write(key, at, 'latin1')
    if (details !== undefined) {
      at = bytes.writeDoubleBE(details.expiry, bytes.writeInt32BE(HAS_DETAILS, at))
      at = bytes.writeUInt32BE(details.offset, bytes.writeUInt32BE(details.sizeBytes, at))
    }
    at = bytes.writeInt32BE(value?.length ?? NONE, at)
    if (value === null) continue
    bytes.set(value, at)
    at += value.length
  }
  return bytes
}

/** @param action - if given, the command is in format 2 or 3, and moves the state to that format */
export function writeCommand(encodedBatches: readonly Buffer[], action?: Action): WriteCommand {
  if (action === undefined) return { $level: Buffer.concat([Uint8Array.of(1), ...encodedBatches]) }
  const json = Buffer.from(JSON.stringify(action))
  const header = Buffer.of(FORMAT_OF[action.type], 0, 0, 0, 0)
  header.writeUInt32BE(json.length, 1)
  return { $level: Buffer.concat([header, json, ...encodedBatches]) }
}

/**
 * Decodes a write command. The decoded values share memory with the input.
 * @throws RaftError RAFT_VERSION; RangeError or SyntaxError if the command is malformed
 */
export function decodeCommand({ $level }: WriteCommand): DecodedCommand {
  const bytes = Buffer.from($level.buffer, $level.byteOffset, $level.length)
  const format = bytes[0]
  if (format === 1) return { format: 1, action: WRITE, batches: decodeEncodedBatches(bytes.subarray(1)) }
  if (format !== 2 && format !== 3) {
    throw new RaftError('RAFT_VERSION', `a write has format ${format}, not 1 to 3: start the release that wrote it`)
  }
  const end = 5 + bytes.readUInt32BE(1)
  const action = JSON.parse(bytes.toString('utf8', 5, end)) as Action
  if (FORMAT_OF[action.type] !== format) throw new RangeError('a write to a LevelState is malformed: unknown action')
  return { format, action, batches: decodeEncodedBatches(bytes.subarray(end)) }
}

/** Decodes one or more concatenated results of `encodeBatch`. @throws RangeError */
function decodeEncodedBatches(bytes: Buffer): readonly Batch[] {
  const reader = new PairReader(bytes)
  const batches: Batch[] = []
  while (!reader.isAtEnd) {
    const conditionCount = reader.count()
    const writeCount = reader.count()
    batches.push({ conditions: reader.pairs(conditionCount), writes: reader.pairs(writeCount) })
  }
  return batches
}

/** Decodes the writes of one result of `encodeBatch`, as they are needed. */
export function* writesIn(encodedBatch: Buffer): Generator<Pair> {
  const reader = new PairReader(encodedBatch)
  const conditionCount = reader.count()
  // The number of writes isn't needed: they run to the end of the batch.
  reader.count()
  reader.pairs(conditionCount)
  while (!reader.isAtEnd) yield reader.pair()
}

class PairReader {
  readonly #bytes: Buffer
  #at = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length
  }

  count(): number {
    return this.#bytes.readUInt32BE(this.#skip(4))
  }

  pairs(count: number): Pair[] {
    const pairs: Pair[] = []
    while (pairs.length < count) pairs.push(this.pair())
    return pairs
  }

  pair(): Pair {
    const bytes = this.#bytes
    const key = bytes.toString('latin1', this.#skip(this.count()), this.#at)
    // Require a database prefix, because a key without one could be mistaken for one of the state's own records.
    if (key.indexOf('\0') < 1) throw new RangeError('a write to a LevelState is malformed: a key has no database')
    const length = bytes.readInt32BE(this.#skip(4))
    if (length !== HAS_DETAILS) return [key, length === NONE ? null : bytes.subarray(this.#skip(length), this.#at)]
    const details = { expiry: bytes.readDoubleBE(this.#skip(8)), sizeBytes: this.count(), offset: this.count() }
    return [key, bytes.subarray(this.#skip(this.count()), this.#at), details]
  }

  #skip(length: number): number {
    if (length < 0 || this.#at + length > this.#bytes.length) {
      throw new RangeError('a write to a LevelState is malformed')
    }
    this.#at += length
    return this.#at - length
  }
}
