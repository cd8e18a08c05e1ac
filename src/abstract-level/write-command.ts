// The log format of a ReplicatedLevel's writes. One command holds one or more batches, each atomic and with its own
// conditions. Entries in this format stay in logs, so a change needs a new format number.
//   command: format (1 byte), batch...      batch: condition count (4), write count (4), then that many pairs
//   pair: key length (4), key, value length (4; -1 for none), value
import { createHash } from 'node:crypto'
import { RaftError } from '../errors.js'
import { isBytes } from '../values.js'

const FORMAT = 1
const NONE = -1
const HASH_BYTES = 32

/** A key and optional bytes: the new value in a write, or the `fingerprint` of the expected value in a condition. */
export type Pair = readonly [key: string, bytes: Buffer | null]

export interface Batch {
  readonly conditions: readonly Pair[]
  readonly writes: readonly Pair[]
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

export function isWriteCommand(command: unknown): command is WriteCommand {
  return isBytes((command as Partial<WriteCommand> | null | undefined)?.$level)
}

export function hasPuts({ writes }: Batch): boolean {
  return writes.some(([, value]) => value !== null)
}

/** Returns what a conditional write compares: the value itself if it is short, and otherwise its SHA-256. */
export function fingerprint(value: Buffer | undefined): Buffer | null {
  if (value === undefined) return null
  return value.length < HASH_BYTES ? Buffer.from(value) : createHash('sha256').update(value).digest()
}

export function encodeBatch(
  { conditions, writes }: Batch,
  allocate: (bytes: number) => Buffer = Buffer.allocUnsafe,
): Buffer {
  const pairs = conditions.length === 0 ? writes : [...conditions, ...writes]
  let sizeBytes = 8
  for (const [key, value] of pairs) sizeBytes += 8 + key.length + (value?.length ?? 0)
  const bytes = allocate(sizeBytes)
  let at = bytes.writeUInt32BE(writes.length, bytes.writeUInt32BE(conditions.length))
  for (const [key, value] of pairs) {
    at = bytes.writeUInt32BE(key.length, at)
    at = bytes.writeInt32BE(value?.length ?? NONE, at + bytes.write(key, at, 'latin1'))
    if (value === null) continue
    bytes.set(value, at)
    at += value.length
  }
  return bytes
}

export function writeCommand(encodedBatches: readonly Buffer[]): WriteCommand {
  return { $level: Buffer.concat([Uint8Array.of(FORMAT), ...encodedBatches]) }
}

/**
 * Decodes a write command. The decoded values share memory with the input.
 * @throws RaftError RAFT_VERSION; RangeError if the command is malformed
 */
export function decodeBatches({ $level }: WriteCommand): readonly Batch[] {
  const bytes = Buffer.from($level.buffer, $level.byteOffset, $level.length)
  if (bytes[0] !== FORMAT)
    throw new RaftError(
      'RAFT_VERSION',
      `a write has format ${bytes[0]}, not ${FORMAT}: start the release that wrote it`,
    )
  return decodeEncodedBatches(bytes.subarray(1))
}

/** Decodes one or more concatenated results of `encodeBatch`. @throws RangeError */
export function decodeEncodedBatches(bytes: Buffer): readonly Batch[] {
  let at = 0
  const skip = (length: number): number => {
    if (length < 0 || at + length > bytes.length) throw new RangeError('a write to a LevelState is malformed')
    at += length
    return at - length
  }
  const readPairs = (count: number): Pair[] => {
    const pairs: Pair[] = []
    while (pairs.length < count) {
      const key = bytes.toString('latin1', skip(bytes.readUInt32BE(skip(4))), at)
      // Require a database prefix, because a key without one could be mistaken for the record that summarizes the whole
      // state.
      if (!key.includes('\0')) throw new RangeError('a write to a LevelState is malformed: a key has no database')
      const length = bytes.readInt32BE(skip(4))
      pairs.push([key, length === NONE ? null : bytes.subarray(skip(length), at)])
    }
    return pairs
  }
  const batches: Batch[] = []
  while (at < bytes.length) {
    const conditionCount = bytes.readUInt32BE(skip(4))
    const writeCount = bytes.readUInt32BE(skip(4))
    batches.push({ conditions: readPairs(conditionCount), writes: readPairs(writeCount) })
  }
  return batches
}
