// Messages as bytes: [version 1, type 1, flags 1, reserved 1, group id 4], then the fields of the type. No general
// decoder touches what a peer sent: every field is checked, and nothing is allocated for a length that the bytes at
// hand don't cover (H91). Keeps no view of its input (H96). Runs in a browser.
import type { Message } from '../core/messages.js'
import { type Allocate, decodeAnswer, decodeAppend, encodeAnswer, encodeAppend } from './append-codec.js'
import { ByteReader, ByteWriter } from './binary.js'
import { refuse, unencodable } from './field.js'
import { layoutsByNumber, layoutsByType, type MessageLayout } from './message-layout.js'

/** The version of the wire format that this library writes. */
const MESSAGE_VERSION = 1
const HEADER_BYTES = 8
/** Flags and groups are reserved for later versions, in which many groups may share one connection. */
const NO_FLAGS = 0
const ONLY_GROUP = 0

/**
 * Maximum bytes that a message takes besides its entries, commands, members and texts with their overhead. Only an
 * InstallSnapshot may take more.
 */
export const messageOverheadBytes = 96

/** Encodes a message into new memory. @throws RaftError RAFT_INVARIANT when a field has an impossible value */
export function encodeMessage(message: Message): Uint8Array<ArrayBuffer> {
  return encodeMessageAfter(message, 0)
}

/**
 * Like `encodeMessage`, with room for `prefixBytes` in front: a transport's own header goes there, so that a message
 * costs one allocation. What `allocate` returns may hold anything, and the room in front still does when this returns.
 */
export function encodeMessageAfter(
  message: Message,
  prefixBytes: number,
  allocate: Allocate = zeros,
): Uint8Array<ArrayBuffer> {
  const usual = encodeUsual(message, prefixBytes, allocate)
  if (usual !== null) return usual
  const layout = layoutOf(message)
  const problem = layout.check(message)
  if (problem !== null) unencodable(problem)
  const writer = new ByteWriter(allocate(prefixBytes + sizeBy(layout, message)), prefixBytes)
  writer.uint8(MESSAGE_VERSION)
  writer.uint8(layout.number)
  writer.uint8(NO_FLAGS)
  writer.uint8(0)
  writer.uint32(ONLY_GROUP)
  for (const [name, field] of layout.fields) field.write(writer, valueOf(message, name), name)
  return writer.bytes
}

/** Size of what `encodeMessage` would return, bytes. */
export function encodedSize(message: Message): number {
  return sizeBy(layoutOf(message), message)
}

/**
 * Decodes one message, which must take all of `bytes`. Copies payloads and checks every field.
 * @throws RaftError RAFT_CORRUPTION that says what is wrong and where; never anything else
 */
export function decodeMessage(bytes: Uint8Array): Message {
  return decodeAppend(bytes) ?? decodeAnswer(bytes) ?? decodeByTable(bytes)
}

/**
 * The same for bytes that nobody changes afterwards, of which entries may keep views. A copy would add to the memory outside the heap,
 * and V8 starts a full garbage collection each time that has grown by some tens of MiB.
 */
export function decodeReceived(bytes: Uint8Array): Message {
  return decodeAppend(bytes, true) ?? decodeAnswer(bytes) ?? decodeByTable(bytes)
}

function decodeByTable(bytes: Uint8Array): Message {
  const reader = new ByteReader(bytes, 'A message')
  const version = reader.uint8('the version')
  if (version !== MESSAGE_VERSION) reader.fail(`its version is ${version}, not ${MESSAGE_VERSION}`)
  const number = reader.uint8('the type')
  const layout = layoutsByNumber.get(number) ?? reader.fail(`its type ${number} is unknown`)
  const flags = reader.uint8('the flags')
  if (flags !== NO_FLAGS) reader.fail(`its flags are ${flags}, which means nothing`)
  if (reader.uint8('the reserved byte') !== 0) reader.fail('its reserved byte is not zero')
  const group = reader.uint32('the group id')
  if (group !== ONLY_GROUP) reader.fail(`its group id is ${group}; there is only group ${ONLY_GROUP}`)
  const message: Record<string, unknown> = { type: layout.type }
  for (const [name, field] of layout.fields) message[name] = field.read(reader, name)
  reader.end()
  // Every field that the type has was read by the layout of that type.
  const decoded = message as unknown as Message
  const problem = layout.check(decoded)
  if (problem !== null) reader.fail(problem)
  return decoded
}

/** `control` must never wait behind `bulk`, which carries entries, commands, snapshots and channel messages (H94). */
export function messageLane(message: Message): 'control' | 'bulk' {
  const { type } = message
  const isOfLog = type === 'appendEntries' || type === 'proposeRequest' || type === 'installSnapshot'
  return isOfLog || type === 'channelBatch' ? 'bulk' : 'control'
}

/** The lowest version of the protocol that a peer must speak to understand the message. */
export function protocolOf(message: Message): number {
  return layoutOf(message).since
}

function zeros(size: number): Uint8Array<ArrayBuffer> {
  return new Uint8Array(size)
}

/** Null for a message that goes by the table of the layouts. */
function encodeUsual(message: Message, prefixBytes: number, allocate: Allocate): Uint8Array<ArrayBuffer> | null {
  if (message.type === 'appendEntries') return encodeAppend(message, prefixBytes, allocate)
  return message.type === 'appendEntriesResponse' ? encodeAnswer(message, prefixBytes, allocate) : null
}

function layoutOf(message: Message): MessageLayout {
  return layoutsByType.get(message.type) ?? refuse('type', message.type, 'the type of a message')
}

function sizeBy(layout: MessageLayout, message: Message): number {
  return layout.fields.reduce((size, [name, field]) => size + field.sizeOf(valueOf(message, name)), HEADER_BYTES)
}

function valueOf(message: Message, name: string): unknown {
  return (message as unknown as Readonly<Record<string, unknown>>)[name]
}
