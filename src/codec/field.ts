// Field types that messages are built from. Each defines its encoded size, how it is written, and how it is validated
// on read. This file knows nothing about specific messages. Out-of-range values are also rejected on write, so that an
// invalid number never leaves the node that produced it.
import { RaftError } from '../base/errors.js'
import type { ByteReader, ByteWriter } from './binary.js'
import { isCount } from './integers.js'

const MAX_UINT32 = 2 ** 32 - 1

/** Descriptions of the expected value, for the error message of `refuse`. */
export const AN_INTEGER = 'a whole number from 0 to 2^53 - 1'
export const MILLISECONDS = 'a finite number of milliseconds that is not negative'

/** Codec for one message field. */
export interface Field<T> {
  sizeOf(value: T): number
  write(writer: ByteWriter, value: T, name: string): void
  /**
   * Reads and validates the field's value.
   * @throws RaftError RAFT_CORRUPTION
   */
  read(reader: ByteReader, name: string): T
}

/** Maximum number of commands in one message; a longer list is refused before anything is allocated for it. */
export const MAX_COMMANDS_PER_MESSAGE = 65_536
/** Encoded size of a command, excluding its payload, in bytes. */
export const commandOverheadBytes = 4

/** Throws RAFT_INVARIANT because this node was about to send an invalid field value. */
export function refuse(name: string, value: unknown, expected: string): never {
  throwUnencodable(`${name} is ${String(value)}, not ${expected}`)
}

/**
 * Throws RAFT_INVARIANT because this node was about to send a message that can't be encoded. Use it instead of `refuse`
 * when the problem involves more than one value.
 */
export function throwUnencodable(problem: string): never {
  throw new RaftError('RAFT_INVARIANT', `A message can't be encoded: ${problem}.`)
}

/** An integer from 0 to 2^53 - 1. */
export const integer: Field<number> = {
  sizeOf: () => 8,
  write(writer, value, name) {
    if (!isCount(value)) refuse(name, value, AN_INTEGER)
    writer.integer(value)
  },
  read: (reader, name) => reader.integer(name),
}

/** Field codec for an integer from 0 to 2^53 - 1, or -1 for "none". */
export const integerOrNone: Field<number> = {
  sizeOf: () => 8,
  write(writer, value, name) {
    if (value === -1) writer.none()
    else integer.write(writer, value, name)
  },
  read(reader, name) {
    if (!reader.startsWithNone()) return reader.integer(name)
    reader.uint32(name)
    reader.uint32(name)
    return -1
  },
}

/** A clock reading or a duration: finite, non-negative, and possibly fractional. */
export const milliseconds: Field<number> = {
  sizeOf: () => 8,
  write(writer, value, name) {
    if (!isMilliseconds(value)) refuse(name, value, MILLISECONDS)
    writer.float64(value)
  },
  read(reader, name) {
    const value = reader.float64(name)
    if (!isMilliseconds(value)) reader.fail(`${name} is ${value}, not a number of milliseconds`)
    return value
  },
}

/** Field codec for a finite, non-negative number of milliseconds, or -1 for "none". */
export const millisecondsOrNone: Field<number> = {
  sizeOf: () => 8,
  write(writer, value, name) {
    if (value === -1) writer.float64(value)
    else milliseconds.write(writer, value, name)
  },
  read(reader, name) {
    const value = reader.float64(name)
    if (value !== -1 && !isMilliseconds(value)) reader.fail(`${name} is ${value}, not a number of milliseconds`)
    return value
  },
}

/** A boolean, encoded as one byte that must be 0 or 1. */
export const boolean: Field<boolean> = {
  sizeOf: () => 1,
  write: (writer, value) => writer.uint8(value ? 1 : 0),
  read(reader, name) {
    const value = reader.uint8(name)
    if (value > 1) reader.fail(`${name} is ${value}, neither 0 nor 1`)
    return value === 1
  },
}

/** Returns an enum field, encoded in one byte as the index into `values`, which must never be reordered. */
export function oneOf<T extends string | null>(values: readonly T[]): Field<T> {
  return {
    sizeOf: () => 1,
    write(writer, value, name) {
      const number = values.indexOf(value)
      if (number === -1) refuse(name, value, `one of ${values.join(', ')}`)
      writer.uint8(number)
    },
    read(reader, name) {
      const number = reader.uint8(name)
      const value = values[number]
      return value === undefined ? reader.fail(`${name} is ${number}, which is not a known value`) : value
    },
  }
}

/** An integer from 0 to 2^32 - 1. */
export const uint32: Field<number> = {
  sizeOf: () => 4,
  write(writer, value, name) {
    if (!Number.isInteger(value) || value < 0 || value > MAX_UINT32) refuse(name, value, 'a whole number below 2^32')
    writer.uint32(value)
  },
  read: (reader, name) => reader.uint32(name),
}

/** A length-prefixed byte array. */
export const bytes: Field<Uint8Array> = {
  sizeOf: (value) => 4 + value.byteLength,
  write(writer, value) {
    writer.uint32(value.byteLength)
    writer.raw(value)
  },
  read: (reader, name) => reader.copy(reader.uint32(name), name),
}

/** A list of byte arrays: a count, then each array with a length prefix. */
export const byteList: Field<readonly Uint8Array[]> = {
  sizeOf: (list) => list.reduce((size, bytes) => size + commandOverheadBytes + bytes.byteLength, 4),
  write(writer, list, name) {
    if (list.length > MAX_COMMANDS_PER_MESSAGE) {
      refuse(`the length of ${name}`, list.length, `at most ${MAX_COMMANDS_PER_MESSAGE}`)
    }
    writer.uint32(list.length)
    for (const bytes of list) {
      writer.uint32(bytes.byteLength)
      writer.raw(bytes)
    }
  },
  read(reader, name) {
    const count = reader.uint32(`the length of ${name}`)
    if (count > MAX_COMMANDS_PER_MESSAGE) {
      reader.fail(`${name} has ${count} items, more than ${MAX_COMMANDS_PER_MESSAGE}`)
    }
    reader.need(count * commandOverheadBytes, name)
    const list: Uint8Array[] = []
    for (let position = 0; position < count; position += 1) {
      list.push(reader.payload(reader.uint32(name), name))
    }
    return list
  },
}

export function isMilliseconds(value: number): boolean {
  // Minus zero is refused so that every value has one encoding.
  return Number.isFinite(value) && value >= 0 && !Object.is(value, -0)
}
