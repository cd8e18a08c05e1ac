// Describes a log entry without the application's codec. Commands are shown only on request. Bytes that can't
// be decoded aren't damage, because they may be in the application's own format. Pure.
import { isUtf8 } from 'node:buffer'
import { asBuffer } from '../../abstract-level/encodings.js'
import { splitKey } from '../../abstract-level/keys.js'
import { decodeCommand, isWriteCommand, type WriteCommand } from '../../abstract-level/write-command.js'
import { jsonCodec } from '../../codec/json.js'
import { msgpackCodec } from '../../codec/msgpack.js'
import { decodeConfiguration } from '../../core/configuration-codec.js'
import type { LogEntry } from '../../core/types.js'
import { decodeSessionEntry } from '../../node/replicated/session-entry.js'
import { isBytes } from '../../base/values.js'
import { attempt } from '../../base/thrown.js'
import { dateText, membersText } from './summary.js'
import { batchSummary, readableBatch } from './transaction-text.js'

export function entryLine(entry: LogEntry, values: boolean): string {
  const { index, term, type, timestamp, data } = entry
  const commands = values ? (commandsIn(entry) ?? []).map(commandText) : []
  const facts = [index, term, type, dateText(timestamp), data.byteLength, descriptionOf(entry), ...commands]
  return facts.filter((fact) => fact !== '').join(' ')
}

export function entryJson(entry: LogEntry, values: boolean): object {
  const { index, term, type, timestamp, data } = entry
  const facts = { index, term, type, timestamp, sizeBytes: data.byteLength, description: descriptionOf(entry) }
  if (!values) return facts
  const command = type === 'command' ? fromBatch(data, readableBatch) : undefined
  return { ...facts, data: asBuffer(data).toString('base64'), command }
}

/** Returns the encoded commands of an entry; null if it is an unreadable session entry. */
export function commandsIn({ type, data }: LogEntry): readonly Uint8Array[] | null {
  if (type !== 'session') return type === 'command' ? [data] : []
  const step = attempt(() => decodeSessionEntry(data))
  if (step === undefined) return null
  return step.type === 'command' ? (step.batch ?? [step.command]) : []
}

/** Decodes a command with the default codec; undefined if the application has another. */
export function decoded(command: Uint8Array): unknown {
  return attempt(() => msgpackCodec.decode(command) as unknown)
}

function descriptionOf({ type, data }: LogEntry): string {
  if (type === 'configuration') {
    const configuration = decodeConfiguration(data)
    return configuration === null ? '(unreadable)' : membersText(configuration)
  }
  if (type === 'command') return fromBatch(data, batchSummary) ?? ''
  if (type !== 'session') return ''
  const step = attempt(() => decodeSessionEntry(data))
  if (step === undefined) return '(unreadable)'
  return `session ${JSON.stringify(step.id)} ${step.type === 'command' ? step.sequence : step.type}`
}

/** Describes a batch of transactions in either built-in codec; undefined for any other command. */
function fromBatch<T>(command: Uint8Array, describe: (decoded: unknown) => T): T | undefined {
  // This saves decoding the other commands.
  if (!asBuffer(command).includes('$transactions')) return undefined
  return attempt(() => describe(decoded(command) ?? jsonCodec.decode(command)))
}

function commandText(command: Uint8Array): string {
  const batch = fromBatch(command, readableBatch)
  if (batch !== undefined) return JSON.stringify(batch)
  const json = attempt((): string | undefined => JSON.stringify(decoded(command), readable))
  return json ?? JSON.stringify(bytesText(command))
}

function readable(_key: string, value: unknown): unknown {
  if (isWriteCommand(value)) return levelWrite(value)
  return isBytes(value) ? bytesText(value) : value
}

function levelWrite(command: WriteCommand): object {
  const { action, batches } = decodeCommand(command)
  const writes = batches
    .flatMap((batch) => batch.writes)
    .map(([stored, value]) => {
      const { database, bytes } = splitKey(stored)
      const key = bytesText(bytes)
      return value === null ? { database, del: key } : { database, put: key, value: bytesText(value) }
    })
  return { $level: action.type, writes }
}

/** Returns bytes as text, or in hex if they aren't valid UTF-8. */
function bytesText(bytes: Uint8Array): string {
  return isUtf8(bytes) ? asBuffer(bytes).toString() : `0x${asBuffer(bytes).toString('hex')}`
}
