// Steps are parsed commands: a write for the log, a read of the state, or an immediate reply (`answer`) that needs
// neither. A batch runs adjacent steps of the same kind together (one append, one read round) and replies in order. An
// administrative call runs on its own.
import type { TypedReply } from '../lua/lua-values.js'
import { byteString } from '../state-machine/bytes.js'
import type { ByteString } from '../state-machine/byte-string.js'
import {
  isFailure,
  isOnceResult,
  isText,
  isTyped,
  type KvCommand,
  type KvResult,
  type SimpleCommand,
  type WithinCommand,
} from '../state-machine/command.js'
import type { KvState } from '../state-machine/kv-state.js'
import type { QueryValue } from '../state-machine/queries.js'
import { failureText } from '../state-machine/redis/failure-text.js'
import type { Arguments } from './arguments.js'
import type { ReplyWriter } from './reply-writer.js'

export interface WriteStep {
  readonly kind: 'write'
  readonly command: KvCommand
  /** Whether later commands are parsed only after this write has run, because it may change the connection's state. */
  readonly isLastOfBatch?: boolean
  reply(writer: ReplyWriter, result: KvResult): void
}

export interface ReadStep {
  readonly kind: 'read'
  /** The read as a log command, for use in a transaction. Without it, the step is not allowed in a transaction. */
  readonly command?: SimpleCommand | WithinCommand
  /**
   * Reads the state between two applies. The result is encoded later, so it must be immutable.
   * @param now - the current log time, in ms
   */
  query(state: KvState, now: number): ReadValue
  /** Used instead of `query` for KEYS, which may take many event loop turns. */
  readonly survey?: KeysQuery
  /**
   * Writes the reply. A long reply returns an iterable that writes it in parts, so that the connection can flush in
   * between.
   */
  reply(writer: ReplyWriter, value: ReadValue): Iterable<unknown> | undefined
}

/** The database and pattern of a KEYS command. */
export interface KeysQuery {
  readonly database: number
  readonly pattern: ByteString
}

export type ReadValue = QueryValue

interface AnswerStep {
  readonly kind: 'answer'
  /** An error line, and the number of consecutive commands that are rejected with it. */
  readonly refusals?: { readonly line: string; count: number }
  /** Whether the connection closes after this step, so that no later command runs. */
  readonly isLast?: true
  /** Writes the reply. Called in command order, because it may change the connection's state. */
  reply(writer: ReplyWriter): void
}

export interface CallStep {
  readonly kind: 'call'
  /**
   * Marks a step that only prepares for the command, and may resolve to `Again`. It is never queued in a transaction.
   */
  readonly isPreparation?: true
  /** Runs in command order, and later commands wait for it. Never rejects: a failure becomes an error reply. */
  run(client: ClientPresence): Promise<((writer: ReplyWriter) => void) | Again>
}

/**
 * A request to retry a command that arrived too early to be parsed into a step. Such a command becomes a call that only
 * waits, and resolves to this instead of a reply. A call always ends its batch, so the command is put back in the inbox
 * and starts the next batch as if it had just arrived. This is invisible to the client. There are two cases:
 * - The command needs a newer data version than the one in effect, just after startup or during a rolling upgrade.
 *   `requireVersion` throws `VersionPending`, which `commandStep` turns into the call. Once waiting is pointless, it throws
 *   `VersionUnsupported` instead, which becomes an error reply.
 * - EVALSHA refers to a script that was just loaded through another node. The call catches up with the log and looks
 *   the script up again.
 */
export interface Again {
  readonly again: Arguments
}

/** Signals that indicate whether the client is still waiting for the reply. */
export interface ClientPresence {
  /** Aborted when the client has finished sending or has disconnected. */
  readonly ended: AbortSignal
  /** Aborted when the client has disconnected. */
  readonly closed: AbortSignal
}

export type Step = WriteStep | ReadStep | AnswerStep | CallStep

/** Creates a step that replies with an error. */
export function errorStep(text: string): AnswerStep {
  return { kind: 'answer', reply: (writer) => writer.error(text) }
}

/** Like `errorStep`, but for one or more consecutive commands. */
export function refusalStep(line: string, count: number): AnswerStep {
  const refusals = { line, count }
  return { kind: 'answer', refusals, reply: (writer) => writer.error(line, refusals.count) }
}

/** Estimates the size of a value's reply, in bytes, without encoding it. */
export function replySize(value: ReadValue | KvResult): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length + HEADER_BYTES
  if (typeof value === 'object' && value !== null && 'form' in value) return replySize(value.parts)
  let bytes = HEADER_BYTES
  if (Array.isArray(value)) for (const item of value as readonly (ReadValue | KvResult)[]) bytes += replySize(item)
  return bytes
}

/** Framing overhead of one value: the type byte, the length and the line endings. */
const HEADER_BYTES = 12

/** Writes a value. For an array, returns an iterable that writes the reply in parts. */
export function writeValue(writer: ReplyWriter, value: ReadValue): Iterable<unknown> | undefined {
  if (value === null) writer.null()
  else if (typeof value === 'number') writer.integer(value)
  else if (typeof value === 'string' || value instanceof Uint8Array) writer.bulk(value)
  else return writeItems(writer, value)
  return undefined
}

function* writeItems(writer: ReplyWriter, items: readonly ReadValue[]): Iterable<unknown> {
  writer.array(items.length)
  for (const item of items) {
    const rest = writeValue(writer, item)
    if (rest !== undefined) yield* rest
    yield
  }
}

/**
 * Writes the result of a command.
 * @param name - the command name, for error messages
 */
export function writeResult(writer: ReplyWriter, result: KvResult, name: string): void {
  if (result === 'OK') writer.ok()
  else if (typeof result === 'bigint') writer.integer(result)
  else if (typeof result === 'number' || result === null || result instanceof Uint8Array) writeValue(writer, result)
  else if (isOnceResult(result)) writeResult(writer, result.result, name)
  else if (isTyped(result)) writeTyped(writer, result, name)
  else if (isText(result)) {
    if ('status' in result) writer.simple(result.status)
    else writer.error(result.error)
  } else if (isFailure(result)) writer.error(failureText(result.failure, name))
  else {
    writer.array(result.length)
    for (const item of result) writeResult(writer, item, name)
  }
}

function writeTyped(writer: ReplyWriter, { form, parts }: TypedReply<KvResult>, name: string): void {
  if (form === 'map' || form === 'set') {
    if (form === 'map') writer.map(parts.length / 2)
    else writer.set(parts.length)
    for (const part of parts) writeResult(writer, part, name)
    return
  }
  const [first = '', second = ''] = parts.map((part) => (part instanceof Uint8Array ? byteString(part) : ''))
  if (form === 'verbatim') writer.formatted({ format: first, text: second })
  else writer[form](first)
}
