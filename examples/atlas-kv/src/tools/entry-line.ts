// Formats a log entry as one line: index, term, type, time, payload size and a description. Keys are always shown,
// values only on request. Pure.
import type { LogEntry, Member } from 'helios-raft'
import { decodeSessionEntry } from 'helios-raft'
import { decodeConfiguration } from 'helios-raft/core'
import { oneLine } from '../log/one-line.js'
import type { ExpiryTime, KvCommand, SetCommand, TransactionCommand } from '../state-machine/command.js'
import type { ByteString } from '../state-machine/byte-string.js'
import { kvCommandCodec } from '../state-machine/command-codec.js'

/** Maximum number of keys listed per command. The rest are only counted. */
const MAX_KEYS = 8
const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Formats the entry without a trailing newline. */
export function entryLine(entry: LogEntry, values: boolean): string {
  const { index, term, type, timestamp, data } = entry
  const facts = [index, term, type, dateText(timestamp), data.byteLength]
  return oneLine(`${facts.join(' ')} ${contentOf(entry, values)}`).trimEnd()
}

function contentOf({ type, data }: LogEntry, values: boolean): string {
  switch (type) {
    case 'noop':
      return ''
    case 'configuration':
      return configurationOf(data)
    case 'command':
      return commandOf(data, values)
    case 'session':
      return stepOf(data, values)
  }
}

function configurationOf(data: Uint8Array): string {
  const configuration = decodeConfiguration(data)
  if (configuration === null) return '(unreadable)'
  const { members, votersOutgoing } = configuration
  const named = (list: readonly Member[]): string =>
    list
      .map(({ id, address, suffrage }) => `${id}=${address}${suffrage === 'voter' ? '' : ` (${suffrage})`}`)
      .join(', ')
  return votersOutgoing.length === 0
    ? named(members)
    : `${named(members)}; until it is done also ${named(votersOutgoing)}`
}

/**
 * Describes a command. An undecodable one isn't treated as corruption, because the log may belong to another
 * application.
 */
function commandOf(data: Uint8Array, values: boolean): string {
  try {
    return describe(kvCommandCodec.decode(data), values)
  } catch {
    return '(not a command of Atlas KV)'
  }
}

function stepOf(data: Uint8Array, values: boolean): string {
  try {
    const step = decodeSessionEntry(data)
    const session = `session ${JSON.stringify(step.id)}`
    if (step.type !== 'command') return `${session} ${step.type}`
    return `${session} ${step.sequence}: ${commandOf(step.command, values)}`
  } catch {
    return '(unreadable)'
  }
}

function describe(command: KvCommand, values: boolean): string {
  switch (command.type) {
    case 'set':
      return `set ${shown(command.key)} ${valueOf(command.value, values)}${conditionsOf(command)}`
    case 'delete':
      return `delete ${namesOf(command.keys)}`
    case 'increment':
      return `increment ${shown(command.key)} by ${command.by}`
    case 'expire':
      return `expire ${shown(command.key)} ${timeOf(command.time)}${command.condition === 'always' ? '' : ` if ${command.condition}`}`
    case 'persist':
      return `persist ${shown(command.key)}`
    case 'setMany':
      return values
        ? `set ${command.pairs.map(([key, value]) => `${shown(key)} ${valueOf(value, true)}`).join(' ')}`
        : `set ${namesOf(command.pairs.map(([key]) => key))}`
    case 'once':
      return `once: ${describe(command.command, values)}`
    case 'within':
      return `in database ${command.database}: ${describe(command.command, values)}`
    case 'transaction':
      return `transaction: ${command.commands.map((item) => describe(item, values)).join('; ')}${watchedOf(command)}`
    case 'append':
      return `append ${shown(command.key)} ${valueOf(command.value, values)}`
    case 'script':
      return `script ${valueOf(command.text, values)} for ${namesOf(command.keys)}`
    case 'incrementFloat':
      return `increment ${shown(command.key)} by ${shown(command.by)}`
    case 'setManyAbsent':
      return `${describe({ ...command, type: 'setMany' }, values)} if all are absent`
    case 'rename':
    case 'copy':
      return `${command.type} ${shown(command.key)} to ${shown(command.to)}`
    default:
      return 'key' in command ? `${command.type} ${shown(command.key)}` : command.type
  }
}

function watchedOf({ watched }: TransactionCommand): string {
  const keys = watched.map(({ key, index }) => `${shown(key)} at index ${index}`)
  return keys.length === 0 ? '' : ` if unchanged: ${keys.join(', ')}`
}

function conditionsOf({ condition, expiry }: SetCommand): string {
  const when = typeof condition === 'object' ? ` if at index ${condition.index}` : ` if ${condition}`
  const until = expiry === null ? '' : expiry === 'keep' ? ' keeping its expiry' : ` expiring ${timeOf(expiry)}`
  return `${condition === 'always' ? '' : when}${until}`
}

function timeOf(time: ExpiryTime): string {
  return 'inMs' in time ? `in ${time.inMs} ms` : `at ${dateText(time.atMs)}`
}

/** Formats a timestamp as an ISO date, or as raw ms if it is out of range for a Date. */
function dateText(ms: number): string {
  const date = new Date(ms)
  return Number.isNaN(date.getTime()) ? `${ms} ms` : date.toISOString()
}

function valueOf(value: Uint8Array, values: boolean): string {
  return values ? bytesShown(value) : `(${value.byteLength} bytes)`
}

function namesOf(keys: readonly ByteString[]): string {
  const named = keys.slice(0, MAX_KEYS).map(shown).join(' ')
  return keys.length > MAX_KEYS ? `${named} and ${keys.length - MAX_KEYS} more` : named
}

function shown(key: ByteString): string {
  return bytesShown(Buffer.from(key, 'latin1'))
}

/** Formats bytes as quoted text, or as hex if they aren't valid UTF-8. */
function bytesShown(bytes: Uint8Array): string {
  try {
    return JSON.stringify(text.decode(bytes))
  } catch {
    return `0x${Buffer.from(bytes).toString('hex')}`
  }
}
