// The payload format of `session` log entries (§8). Everything that decides whether a command runs is either in the
// entry or a constant of this format. If any of it were an option, nodes with different values would run different
// commands.
import { ByteReader, ByteWriter } from '../../codec/binary.js'
import { isCount } from '../../codec/integers.js'
import { SharedChunks } from '../../codec/shared-chunks.js'
import type { LogIndex } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'

/** Format version, stored in the first byte of each session entry. */
const VERSION = 1
/** The format version of an entry with several commands. */
const BATCH_VERSION = 2
/** Header size: one byte each for the version, the kind and the id length. */
const HEAD_BYTES = 3

/** Maximum length of a session id, in bytes of UTF-8. */
export const MAX_SESSION_ID_BYTES = 128

/** Fixed overhead of a session command in the log, in bytes, excluding the command itself and the session id. */
export const SESSION_COMMAND_OVERHEAD_BYTES: number = HEAD_BYTES + 3 * 8

/** Size of the length prefix of each command in a batched entry, in bytes. */
export const BATCHED_COMMAND_OVERHEAD_BYTES = 4

/** A session operation, as stored in the log. */
export type SessionEntry =
  /**
   * Opens a session with `ttlMs`, or resumes the open one with this id. A non-zero `openedAt` resumes only the session
   * opened at that index.
   */
  | { readonly type: 'open'; readonly id: string; readonly openedAt: LogIndex; readonly ttlMs: number }
  | {
      readonly type: 'command'
      readonly id: string
      /** Index of the entry that opened the session; distinguishes it from a later session with the same id. */
      readonly openedAt: LogIndex
      readonly sequence: number
      /** The client no longer needs the results up to this sequence. */
      readonly acknowledged: number
      readonly command: Uint8Array
      /**
       * All commands of a batched entry, in order; `command` holds the first of them. Only `helios-raft/cluster` writes
       * such entries.
       */
      readonly batch?: readonly Uint8Array[]
    }
  | { readonly type: 'close'; readonly id: string; readonly openedAt: LogIndex }

export type SessionCommand = Extract<SessionEntry, { readonly type: 'command' }>

// The array indexes are stored in logs, so never change or reuse one.
const KINDS = ['open', 'command', 'close'] as const

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true })
const chunks = new SharedChunks()
const idScratch = new Uint8Array(MAX_SESSION_ID_BYTES)

/** The last decoded id. Consecutive entries often belong to one session, and an id costs more than all other fields. */
const lastRead = { bytes: new Uint8Array(0xff), length: 0, text: '' }

/**
 * Encodes a session id. The result is valid only until the next id is encoded.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function encodeSessionId(id: string): Uint8Array {
  // A malformed string would decode to a different id, and so would one with a byte order mark.
  if (typeof id === 'string' && id !== '' && id.isWellFormed() && !id.startsWith('\ufeff')) {
    const { read, written } = encoder.encodeInto(id, idScratch)
    if (read === id.length) return idScratch.subarray(0, written)
  }
  throw new RaftError(
    'RAFT_INVALID_OPTION',
    `the id of a session is ${JSON.stringify(id)}: use a string of 1 to ${MAX_SESSION_ID_BYTES} bytes, with no lone surrogate or leading U+FEFF`,
  )
}

/**
 * Validates and encodes the entry. An undecodable entry would stop every node that applies it.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function encodeSessionEntry(entry: SessionEntry): Uint8Array {
  const id = encodeSessionId(entry.id)
  const writer = new ByteWriter(chunks.allocate(HEAD_BYTES + id.length + fieldBytes(entry)), 0)
  const batch = entry.type === 'command' ? entry.batch : undefined
  writer.uint8(batch === undefined ? VERSION : BATCH_VERSION)
  writer.uint8(KINDS.indexOf(entry.type))
  writer.uint8(id.length)
  writer.raw(id)
  writer.integer(requireCount(entry.openedAt))
  if (entry.type === 'open') writer.float64(entry.ttlMs)
  if (entry.type !== 'command') return writer.bytes
  writer.integer(requireCount(entry.sequence))
  writer.integer(requireCount(entry.acknowledged))
  if (batch === undefined) writer.raw(entry.command)
  for (const command of batch ?? []) {
    writer.uint32(command.length)
    writer.raw(command)
  }
  return writer.bytes
}

function requireCount(value: number): number {
  if (isCount(value)) return value
  throw new RaftError('RAFT_INVALID_OPTION', `the numbers of a session are whole, from 0 to 2^53 - 1, not ${value}`)
}

/**
 * Reads the `data` of a log entry whose type is `session`.
 * @throws RaftError RAFT_CORRUPTION, or RAFT_VERSION if a later release wrote it
 */
export function decodeSessionEntry(data: Uint8Array): SessionEntry {
  const reader = new ByteReader(data, 'An entry of a session')
  const version = reader.uint8('version')
  if (version !== VERSION && version !== BATCH_VERSION) {
    throw new RaftError(
      'RAFT_VERSION',
      `an entry of a session has version ${version}, not ${VERSION} or ${BATCH_VERSION}: upgrade this node`,
    )
  }
  const type = KINDS[reader.uint8('kind')]
  if (version === BATCH_VERSION && type !== 'command') reader.fail('its kind is unknown')
  const id = readId(reader)
  const openedAt = reader.integer('openedAt')
  switch (type) {
    case 'open':
      return { type, id, openedAt, ttlMs: reader.float64('ttlMs') }
    case 'close':
      return { type, id, openedAt }
    case 'command': {
      const sequence = reader.integer('sequence')
      const acknowledged = reader.integer('acknowledged')
      if (version === VERSION) return { type, id, openedAt, sequence, acknowledged, command: reader.rest() }
      const batch = readBatch(reader)
      return { type, id, openedAt, sequence, acknowledged, command: batch[0] as Uint8Array, batch }
    }
    default:
      return reader.fail('its kind is unknown')
  }
}

function readBatch(reader: ByteReader): readonly Uint8Array[] {
  const batch: Uint8Array[] = []
  while (reader.remaining > 0 || batch.length < 2) batch.push(reader.view(reader.uint32('length'), 'command'))
  return batch
}

function readId(reader: ByteReader): string {
  const bytes = reader.view(reader.uint8('length of the id'), 'id')
  if (isLastRead(bytes)) return lastRead.text
  try {
    lastRead.text = decoder.decode(bytes)
  } catch {
    return reader.fail('its id is not UTF-8')
  }
  lastRead.bytes.set(bytes)
  lastRead.length = bytes.length
  return lastRead.text
}

/** Compares from the end, where the ids that one node generates differ. */
function isLastRead(bytes: Uint8Array): boolean {
  if (bytes.length !== lastRead.length) return false
  for (let at = bytes.length - 1; at >= 0; at--) if (bytes[at] !== lastRead.bytes[at]) return false
  return true
}

function fieldBytes(entry: SessionEntry): number {
  if (entry.type === 'close') return 8
  if (entry.type === 'open') return 2 * 8
  const commandBytes = entry.batch?.reduce((sum, { length }) => sum + BATCHED_COMMAND_OVERHEAD_BYTES + length, 0)
  return 3 * 8 + (commandBytes ?? entry.command.length)
}

/** Closes a session that can't exist, since none is opened at index 0. It is therefore applied as a no-op. */
export const PROBE: Uint8Array = encodeSessionEntry({ type: 'close', id: 'probe', openedAt: 0 })
