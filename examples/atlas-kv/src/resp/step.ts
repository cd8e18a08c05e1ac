// What a connection's command becomes: a write for the log, a read of the state, or an answer that needs neither. A
// batch runs adjacent steps of one kind together (one append, one round of reads) and answers in order. An
// administrative call runs alone.
import type { TypedAnswer } from '../lua/lua-values.js'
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
  /** What comes after it is read when it has run, because it may change the connection. */
  readonly isLastOfBatch?: boolean
  reply(writer: ReplyWriter, result: KvResult): void
}

export interface ReadStep {
  readonly kind: 'read'
  /** The same for the log, in a transaction. Without it the step can't be in one. */
  readonly command?: SimpleCommand | WithinCommand
  /** Runs between two applies. Its result is encoded later, so it must not change. @param now - log time now, ms */
  query(state: KvState, now: number): ReadValue
  /** Takes the place of `query` where the answer may take many turns. */
  readonly survey?: SurveyQuery
  /** An iterable writes a long reply in parts, and the connection sends in between. */
  reply(writer: ReplyWriter, value: ReadValue): Iterable<unknown> | undefined
}

/** Where KEYS looks. */
export interface SurveyQuery {
  readonly database: number
  readonly pattern: ByteString
}

export type ReadValue = QueryValue

interface AnswerStep {
  readonly kind: 'answer'
  /** How many commands in a row are answered with that error. */
  readonly refusals?: { readonly line: string; count: number }
  /** Nothing after it is run: the connection ends with it. */
  readonly isLast?: true
  /** Runs in its turn, because it may change the connection. */
  reply(writer: ReplyWriter): void
}

export interface CallStep {
  readonly kind: 'call'
  /** It may end with `Again`. It is not the command itself, so no transaction queues it. */
  readonly isPreparation?: true
  /** Runs in its turn, and later commands wait for it. Never rejects: a failure is a reply, too. */
  run(client: ClientPresence): Promise<((writer: ReplyWriter) => void) | Again>
}

/**
 * A command can come too early to be made into a step. Then its step is a call that only waits, and ends with this instead of a reply.
 * A call is the last of its batch, so the command goes back into the inbox, and the next batch begins with it as if it had just come.
 * The client sees nothing of it. There are two cases:
 * - The command needs a newer version of the data than is in force, just after a start or during a rolling upgrade. `requireVersion`
 *   throws `NotYet`, and `commandStep` makes the call of that. Once waiting is in vain, it throws `TooOld` instead, which is an error.
 * - EVALSHA names a script that was loaded on another node a moment ago. The call catches up with the log, and looks again.
 */
export interface Again {
  readonly again: Arguments
}

/** Whether somebody still waits for the answer. */
export interface ClientPresence {
  /** The client sends nothing more, or is gone. */
  readonly ended: AbortSignal
  /** The client is gone. */
  readonly closed: AbortSignal
}

export type Step = WriteStep | ReadStep | AnswerStep | CallStep

/** A step that answers with an error. */
export function errorStep(text: string): AnswerStep {
  return { kind: 'answer', reply: (writer) => writer.error(text) }
}

/** Like `errorStep`, for one or more commands. */
export function refusalStep(line: string, count: number): AnswerStep {
  const refusals = { line, count }
  return { kind: 'answer', refusals, reply: (writer) => writer.error(line, refusals.count) }
}

/** What the reply of a value takes, bytes, before it is made. */
export function answerBytes(value: ReadValue | KvResult): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length + HEADER_BYTES
  if (typeof value === 'object' && value !== null && 'form' in value) return answerBytes(value.parts)
  let bytes = HEADER_BYTES
  if (Array.isArray(value)) for (const item of value as readonly (ReadValue | KvResult)[]) bytes += answerBytes(item)
  return bytes
}

/** The type, the length and the ends of lines. */
const HEADER_BYTES = 12

/** Returns the rest of a long reply. */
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

/** @param name - of the command, for errors */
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

function writeTyped(writer: ReplyWriter, { form, parts }: TypedAnswer<KvResult>, name: string): void {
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
