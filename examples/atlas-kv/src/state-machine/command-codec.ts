// The log encoding of commands: a type byte followed by the fields, with varint lengths. The overhead is at most 32
// bytes per command and a few bytes per item. The decoder rejects anything that the encoder would not have written
// (H91, H96, H102). A type byte is never reassigned, because logs outlive releases. Types up to 9 belong to version 1.
import type { Codec } from 'helios-raft'
import { ByteReader, ByteWriter, varintSize } from './bytes.js'
import type {
  DeleteCommand,
  ExpireCommand,
  ExpireCondition,
  KvCommand,
  OnceCommand,
  SetCommand,
  SetCondition,
  SimpleCommand,
  TransactionCommand,
  WatchedKey,
  WithinCommand,
} from './command.js'
import { decodeLaidOut, encodeLaidOut, type LaidOutCommand, laidOutSize } from './command-layouts.js'
import { decodeTime, encodeTime, EXPIRY } from './expiry-codec.js'
import { DATABASES } from './kv-state.js'

const TYPE = {
  set: 1,
  delete: 2,
  increment: 3,
  expire: 4,
  persist: 5,
  setMany: 6,
  flush: 7,
  tick: 8,
  once: 9,
  within: 10,
  transaction: 11,
}
const CONDITIONS = ['always', 'absent', 'present'] as const
const EXPIRE_CONDITIONS: readonly ExpireCondition[] = [
  'always',
  'absent',
  'present',
  'greater',
  'less',
  'presentGreater',
  'presentLess',
]
const CONDITION_INDEX = 3
/** Size of a SHA-256 digest. */
const DIGEST_BYTES = 32

/**
 * The command codec for RaftNode. Values in a decoded command are views of its bytes, so the state copies whatever
 * it keeps.
 */
export const kvCommandCodec: Codec<KvCommand> = { encode: encodeCommand, decode: decodeCommand }

/** Returns a command's encoded size in bytes, without encoding it. The command size limit applies to this number. */
export function commandSize(command: KvCommand): number {
  switch (command.type) {
    case 'once':
      return 1 + DIGEST_BYTES + commandSize(command.command)
    case 'set':
      return 4 + sized(command.key.length) + sized(command.value.length) + conditionSize(command) + expirySize(command)
    case 'delete':
      return 1 + command.keys.reduce((sum, key) => sum + sized(key.length), varintSize(command.keys.length))
    case 'increment':
      return 9 + sized(command.key.length)
    case 'expire':
      return 3 + sized(command.key.length) + 8
    case 'persist':
      return 1 + sized(command.key.length)
    case 'setMany':
      return command.pairs.reduce(
        (sum, [key, value]) => sum + sized(key.length) + sized(value.length),
        1 + varintSize(command.pairs.length),
      )
    case 'flush':
    case 'tick':
      return 1
    case 'within':
      return 2 + commandSize(command.command)
    case 'transaction':
      return transactionSize(command)
    default:
      return laidOutSize(command)
  }
}

function transactionSize({ watched, commands }: TransactionCommand): number {
  const counts = 1 + varintSize(watched.length) + varintSize(commands.length)
  const keys = watched.reduce((sum, { key, index }) => sum + 1 + sized(key.length) + varintSize(index), counts)
  return commands.reduce((sum, command) => sum + commandSize(command), keys)
}

function sized(length: number): number {
  return varintSize(length) + length
}

function conditionSize(command: SetCommand): number {
  return typeof command.condition === 'object' ? varintSize(command.condition.index) : 0
}

function expirySize(command: SetCommand): number {
  return command.expiry === null || command.expiry === 'keep' ? 0 : 8
}

function encodeCommand(command: KvCommand): Uint8Array {
  const writer = new ByteWriter(commandSize(command))
  encodeBody(writer, command)
  if (!writer.isFull) throw new Error(`a ${command.type} command was encoded to another size than computed`)
  return writer.bytes
}

function encodeBody(writer: ByteWriter, command: KvCommand): void {
  if (!(command.type in TYPE)) return encodeLaidOut(writer, command as LaidOutCommand)
  writer.byte(TYPE[command.type as keyof typeof TYPE])
  switch (command.type) {
    case 'once':
      writer.raw(command.digest)
      encodeBody(writer, command.command)
      break
    case 'within':
      writer.byte(command.database)
      encodeBody(writer, command.command)
      break
    case 'transaction':
      encodeTransaction(writer, command)
      break
    case 'set':
      encodeSet(writer, command)
      break
    case 'delete':
      writer.varint(command.keys.length)
      for (const key of command.keys) writer.text(key)
      break
    case 'increment':
      writer.text(command.key)
      writer.int64(command.by)
      break
    case 'expire':
      writer.text(command.key)
      writer.byte(EXPIRE_CONDITIONS.indexOf(command.condition))
      encodeTime(writer, command.time)
      break
    case 'persist':
      writer.text(command.key)
      break
    case 'setMany':
      writer.varint(command.pairs.length)
      for (const [key, value] of command.pairs) {
        writer.text(key)
        writer.sized(value)
      }
      break
  }
}

function encodeTransaction(writer: ByteWriter, { watched, commands }: TransactionCommand): void {
  writer.varint(watched.length)
  for (const { database, key, index } of watched) {
    writer.byte(database)
    writer.text(key)
    writer.varint(index)
  }
  writer.varint(commands.length)
  for (const command of commands) encodeBody(writer, command)
}

function encodeSet(writer: ByteWriter, { key, value, condition, expiry, returnPrevious }: SetCommand): void {
  writer.text(key)
  writer.sized(value)
  writer.byte(returnPrevious ? 1 : 0)
  if (typeof condition === 'object') {
    writer.byte(CONDITION_INDEX)
    writer.varint(condition.index)
  } else {
    writer.byte(CONDITIONS.indexOf(condition))
  }
  if (expiry === null) writer.byte(EXPIRY.none)
  else if (expiry === 'keep') writer.byte(EXPIRY.keep)
  else encodeTime(writer, expiry)
}

function decodeCommand(data: Uint8Array): KvCommand {
  const reader = new ByteReader(data, 'a command')
  const command = decodeBody(reader)
  reader.end()
  return command
}

function decodeBody(reader: ByteReader): KvCommand {
  const type = reader.byte()
  if (type === TYPE.once) return decodeOnce(reader)
  return type === TYPE.transaction ? decodeTransaction(reader) : decodeScoped(reader, type)
}

/**
 * Decodes a command that is allowed inside a transaction.
 * @param type - the type byte, already read
 */
function decodeScoped(reader: ByteReader, type: number): SimpleCommand | WithinCommand {
  if (type !== TYPE.within) return decodeSimple(reader, type)
  const database = decodeDatabase(reader)
  if (database === 0) throw reader.corrupt('database 0 is not named')
  return { type: 'within', database, command: decodeSimple(reader, reader.byte()) }
}

function decodeTransaction(reader: ByteReader): TransactionCommand {
  const watched = Array.from({ length: reader.count(3) }, (): WatchedKey => {
    const database = decodeDatabase(reader)
    return { database, key: reader.text(), index: reader.varint() }
  })
  const commands = Array.from({ length: reader.count(1) }, () => decodeScoped(reader, reader.byte()))
  return { type: 'transaction', watched, commands }
}

function decodeDatabase(reader: ByteReader): number {
  const database = reader.byte()
  if (database >= DATABASES) throw reader.corrupt(`there is no database ${database}`)
  return database
}

function decodeSimple(reader: ByteReader, type: number): SimpleCommand {
  switch (type) {
    case TYPE.set:
      return decodeSet(reader)
    case TYPE.delete:
      return decodeDelete(reader)
    case TYPE.increment:
      return { type: 'increment', key: reader.text(), by: reader.int64() }
    case TYPE.expire:
      return decodeExpire(reader)
    case TYPE.persist:
      return { type: 'persist', key: reader.text() }
    case TYPE.setMany:
      return {
        type: 'setMany',
        pairs: Array.from({ length: reader.count(2) }, () => [reader.text(), reader.sizedView()]),
      }
    case TYPE.flush:
      return { type: 'flush' }
    case TYPE.tick:
      return { type: 'tick' }
    default: {
      const command = decodeLaidOut(reader, type)
      if (command === null) throw reader.corrupt(`there is no command of type ${type}`)
      return command
    }
  }
}

function decodeSet(reader: ByteReader): SetCommand {
  const key = reader.text()
  const value = reader.sizedView()
  const flag = reader.byte()
  if (flag > 1) throw reader.corrupt(`${flag} is not a flag`)
  const condition = decodeCondition(reader)
  const kind = reader.byte()
  const expiry = kind === EXPIRY.none ? null : kind === EXPIRY.keep ? 'keep' : decodeTime(reader, kind)
  return { type: 'set', key, value, condition, expiry, returnPrevious: flag === 1 }
}

function decodeDelete(reader: ByteReader): DeleteCommand {
  return { type: 'delete', keys: Array.from({ length: reader.count(1) }, () => reader.text()) }
}

function decodeOnce(reader: ByteReader): OnceCommand {
  const digest = reader.raw(DIGEST_BYTES)
  const type = reader.byte()
  if (type === TYPE.set) return { type: 'once', digest, command: decodeSet(reader) }
  if (type === TYPE.delete) return { type: 'once', digest, command: decodeDelete(reader) }
  throw reader.corrupt(`a command of type ${type} can't run once`)
}

function decodeCondition(reader: ByteReader): SetCondition {
  const kind = reader.byte()
  if (kind === CONDITION_INDEX) return { index: reader.varint() }
  const condition = CONDITIONS[kind]
  if (condition === undefined) throw reader.corrupt(`${kind} is not a condition`)
  return condition
}

function decodeExpire(reader: ByteReader): ExpireCommand {
  const key = reader.text()
  const kind = reader.byte()
  const condition = EXPIRE_CONDITIONS[kind]
  if (condition === undefined) throw reader.corrupt(`${kind} is not a condition`)
  return { type: 'expire', key, condition, time: decodeTime(reader, reader.byte()) }
}
