// Table-driven encoding of the commands added after version 1: a type byte followed by the fields in order. Type bytes
// and field order must never change, because logs outlive releases.
import { type ByteReader, type ByteWriter, varintSize } from './bytes.js'
import type { CommandOfVersion2, CommandOfVersion3, ExpiryTime } from './command.js'
import type { ByteString } from './byte-string.js'
import { decodeTime, encodeTime, EXPIRY } from './expiry-codec.js'
import { DATABASES } from './kv-state.js'
import type { ExpiryForm } from './queries.js'

interface Field<Value> {
  /** Returns the encoded size, in bytes. */
  size(value: Value): number
  write(writer: ByteWriter, value: Value): void
  read(reader: ByteReader): Value
}

type Pair = readonly [key: ByteString, value: Uint8Array]

const text: Field<ByteString> = {
  size: ({ length }) => varintSize(length) + length,
  write: (writer, value) => writer.text(value),
  read: (reader) => reader.text(),
}
const bytes: Field<Uint8Array> = {
  size: ({ length }) => varintSize(length) + length,
  write: (writer, value) => writer.sized(value),
  read: (reader) => reader.sizedView(),
}
const number: Field<number> = {
  size: varintSize,
  write: (writer, value) => writer.varint(value),
  read: (reader) => reader.varint(),
}
const cursor: Field<number> = { ...number, read: (reader) => below(2 ** 32, reader) }
const database: Field<number> = { ...number, read: (reader) => below(DATABASES, reader) }
const flag: Field<boolean> = {
  size: () => 1,
  write: (writer, value) => writer.byte(value ? 1 : 0),
  read: (reader) => below(2, reader) === 1,
}
const time: Field<ExpiryTime | null> = {
  size: (value) => (value === null ? 1 : 9),
  write: (writer, value) => (value === null ? writer.byte(EXPIRY.none) : encodeTime(writer, value)),
  read: (reader) => {
    const kind = reader.byte()
    return kind === EXPIRY.none ? null : decodeTime(reader, kind)
  },
}
const FORMS: readonly ExpiryForm[] = ['msLeft', 'secondsLeft', 'ms', 'seconds']
const form: Field<ExpiryForm> = {
  size: () => 1,
  write: (writer, value) => writer.byte(FORMS.indexOf(value)),
  read: (reader) => FORMS[below(FORMS.length, reader)] ?? 'ms',
}
const texts: Field<readonly ByteString[]> = listOf(text, 1)
const values: Field<readonly Uint8Array[]> = listOf(bytes, 1)
const pairs: Field<readonly Pair[]> = listOf(
  {
    size: ([key, value]) => text.size(key) + bytes.size(value),
    write: (writer, [key, value]) => {
      writer.text(key)
      writer.sized(value)
    },
    read: (reader): Pair => [reader.text(), reader.sizedView()],
  },
  2,
)

export type LaidOutCommand = CommandOfVersion2 | CommandOfVersion3

type Fields<Command> = { readonly [Name in Exclude<keyof Command, 'type'>]: Field<Command[Name]> }

const LAYOUTS: {
  readonly [Type in LaidOutCommand['type']]: readonly [
    number: number,
    fields: Fields<Extract<LaidOutCommand, { type: Type }>>,
  ]
} = {
  append: [12, { key: text, value: bytes, maxBytes: number }],
  incrementFloat: [13, { key: text, by: text }],
  take: [14, { key: text }],
  renew: [15, { key: text, expiry: time }],
  setManyAbsent: [16, { pairs }],
  flushAll: [17, {}],
  rename: [18, { key: text, to: text, replace: flag }],
  copy: [19, { key: text, to: text, database, replace: flag }],
  script: [
    20,
    {
      text: bytes,
      keys: texts,
      values,
      mayWrite: flag,
      mayFlush: flag,
      mayGrow: flag,
      maxDataBytes: number,
      maxValueBytes: number,
    },
  ],
  learnScript: [21, { text: bytes }],
  forgetScripts: [22, {}],
  get: [32, { key: text }],
  getMany: [33, { keys: texts }],
  exists: [34, { keys: texts }],
  length: [35, { key: text }],
  expiry: [36, { key: text, as: form }],
  size: [37, {}],
  keys: [38, { pattern: text }],
  scan: [39, { cursor, count: number, pattern: text }],
}

type AnyField = readonly [name: string, field: Field<unknown>]
type AnyCommand = Readonly<Record<string, unknown>>

const BY_TYPE: ReadonlyMap<string, readonly [number: number, fields: readonly AnyField[]]> = new Map(
  Object.entries(LAYOUTS).map(([type, [id, fields]]) => [type, [id, Object.entries(fields) as readonly AnyField[]]]),
)
const BY_NUMBER: ReadonlyMap<number, readonly [type: string, fields: readonly AnyField[]]> = new Map(
  [...BY_TYPE].map(([type, [id, fields]]) => [id, [type, fields]]),
)

/** Returns the encoded size of a command, in bytes. */
export function laidOutSize(command: LaidOutCommand): number {
  const fields = BY_TYPE.get(command.type)?.[1] ?? []
  return fields.reduce((sum, [name, field]) => sum + field.size((command as AnyCommand)[name]), 1)
}

export function encodeLaidOut(writer: ByteWriter, command: LaidOutCommand): void {
  const [id, fields] = BY_TYPE.get(command.type) ?? [0, []]
  writer.byte(id)
  for (const [name, field] of fields) field.write(writer, (command as AnyCommand)[name])
}

/**
 * Decodes a command, or returns null if the type is unknown.
 * @param id - the type byte, already read
 */
export function decodeLaidOut(reader: ByteReader, id: number): LaidOutCommand | null {
  const layout = BY_NUMBER.get(id)
  if (layout === undefined) return null
  const [type, fields] = layout
  return { type, ...Object.fromEntries(fields.map(([name, field]) => [name, field.read(reader)])) } as LaidOutCommand
}

/** @param itemBytes - the minimum size of each item */
function listOf<Item>(item: Field<Item>, itemBytes: number): Field<readonly Item[]> {
  return {
    size: (items) => items.reduce((sum, value) => sum + item.size(value), varintSize(items.length)),
    write: (writer, items) => {
      writer.varint(items.length)
      for (const value of items) item.write(writer, value)
    },
    read: (reader) => Array.from({ length: reader.count(itemBytes) }, () => item.read(reader)),
  }
}

function below(end: number, reader: ByteReader): number {
  const value = reader.varint()
  if (value >= end) throw reader.corrupt(`${value} is not below ${end}`)
  return value
}
