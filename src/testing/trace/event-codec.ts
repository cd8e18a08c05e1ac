// Encodes core events as JSON for trace lines, and decodes them. Bytes become base64, and Infinity becomes a string. An
// impossible event is rejected, so that a corrupt line isn't mistaken for a divergence.
import type { CoreEvent, LogEntry, Message, RestoredState } from '../../core/index.js'
import type { CoreStart } from '../../node/runtime/internals.js'
import type { StepBody } from './format.js'
import { isFields } from '../../base/values.js'

type Fields = Readonly<Record<string, unknown>>

const CHUNK_BYTES = 8_192

/** Returns the event as plain JSON, preserving field order. */
export function encodeEvent(event: CoreEvent): unknown {
  if (event.type === 'propose') return { ...event, commands: event.commands.map(encodeBytes) }
  if (event.type !== 'receive') return event
  const { budgetBytes } = event
  const budget = Number.isFinite(budgetBytes) ? budgetBytes : String(budgetBytes)
  return { ...event, message: encodeMessage(event.message), budgetBytes: budget }
}

export function encodeMessage(message: Message): unknown {
  if (message.type === 'appendEntries') return { ...message, entries: message.entries.map(encodeEntry) }
  if (message.type === 'proposeRequest') return { ...message, commands: message.commands.map(encodeBytes) }
  if (message.type === 'installSnapshot') {
    return { ...message, digest: encodeBytes(message.digest), chunk: encodeBytes(message.chunk) }
  }
  return message
}

export function encodeEntry(entry: LogEntry): unknown {
  return { ...entry, data: encodeBytes(entry.data) }
}

/** Encodes base64 without Buffer, which browsers lack. The chunks are small enough to spread into a function call. */
function encodeBytes(bytes: Uint8Array): string {
  let characters = ''
  for (let from = 0; from < bytes.length; from += CHUNK_BYTES) {
    characters += String.fromCharCode(...bytes.subarray(from, from + CHUNK_BYTES))
  }
  return btoa(characters)
}

/** Returns a core's restored state as plain JSON. */
export function encodeRestored(restored: RestoredState): unknown {
  return { ...restored, configurationEntries: restored.configurationEntries?.map(encodeEntry) }
}

/**
 * Decodes a core's startup arguments from a trace line.
 * @throws TypeError if a field is missing; the message names it
 */
export function decodeStart({ options, restored, now }: StepBody): CoreStart {
  expect(isFields(options) && isFields(restored) && typeof now === 'number', 'options, restored and now')
  const held = restored as Fields
  const entries = held['configurationEntries']
  const decoded = entries === undefined ? {} : { configurationEntries: decodeList(entries, decodeEntry) }
  return {
    options: options as unknown as CoreStart['options'],
    restored: { ...held, ...decoded } as unknown as RestoredState,
    now: now as number,
  }
}

/**
 * Decodes a core event from its JSON form in a trace.
 * @throws TypeError if a field is missing; the message names it
 */
export function decodeEvent(value: unknown): CoreEvent {
  expect(isFields(value) && typeof value['now'] === 'number', 'an event with its time')
  const event = value as Fields
  switch (event['type']) {
    case 'receive':
      return {
        ...event,
        budgetBytes: Number(event['budgetBytes']),
        message: decodeMessage(event['message']),
      } as CoreEvent
    case 'propose':
      return { ...event, commands: decodeList(event['commands'], decodeBytes) } as unknown as CoreEvent
    case 'tick':
    case 'persisted':
    case 'storageStalled':
    case 'applyStalled':
    case 'applied':
    case 'read':
    case 'replicas':
    case 'peerStatus':
    case 'outboundDropped':
    case 'snapshotTaken':
    case 'snapshotUnsent':
    case 'snapshotWritten':
    case 'snapshotReceived':
    case 'snapshotInstalled':
    case 'transfer':
    case 'changeMembership':
    case 'cancelChange':
    case 'learnerChecked':
    case 'found':
    case 'reconfigure':
      return event as unknown as CoreEvent
    default:
      throw new TypeError(`an event of a known type, not '${String(event['type'])}'`)
  }
}

function decodeMessage(value: unknown): Message {
  expect(isFields(value) && typeof value['type'] === 'string', 'a message with its type')
  const message = value as Fields
  if (message['type'] === 'appendEntries') {
    return { ...message, entries: decodeList(message['entries'], decodeEntry) } as unknown as Message
  }
  if (message['type'] === 'proposeRequest') {
    return { ...message, commands: decodeList(message['commands'], decodeBytes) } as unknown as Message
  }
  if (message['type'] === 'installSnapshot') {
    const digest = decodeBytes(message['digest'])
    const chunk = decodeBytes(message['chunk'])
    return { ...message, digest, chunk } as unknown as Message
  }
  return message as unknown as Message
}

function decodeEntry(value: unknown): LogEntry {
  expect(isFields(value), 'an entry')
  const entry = value as Fields
  return { ...entry, data: decodeBytes(entry['data']) } as unknown as LogEntry
}

function decodeBytes(value: unknown): Uint8Array {
  const characters = typeof value === 'string' ? charactersOf(value) : null
  if (characters === null) throw new TypeError('bytes in base64')
  const bytes = new Uint8Array(characters.length)
  for (let at = 0; at < bytes.length; at++) bytes[at] = characters.charCodeAt(at)
  return bytes
}

function charactersOf(base64: string): string | null {
  try {
    return atob(base64)
  } catch {
    return null
  }
}

function decodeList<T>(value: unknown, decode: (item: unknown) => T): readonly T[] {
  expect(Array.isArray(value), 'a list')
  return (value as unknown[]).map(decode)
}

function expect(holds: boolean, what: string): void {
  if (!holds) throw new TypeError(what)
}
