// A connection's state between MULTI and EXEC, and its watched keys. Commands are parsed, and therefore queued, before
// earlier ones have completed, so the versions of watched keys are filled in later and read when EXEC runs.
import type {
  KvCommand,
  SimpleCommand,
  TransactionCommand,
  WatchedKey,
  WithinCommand,
} from '../state-machine/command.js'
import { isFailure, type KvResult } from '../state-machine/command.js'
import { kvCommandCodec } from '../state-machine/command-codec.js'
import { COMMAND_BYTES } from './limits.js'
import type { ReplyWriter } from './reply-writer.js'
import type { ReadStep, ReadValue, Step, WriteStep } from './step.js'
import { errorStep, writeResult } from './step.js'

const ABORTED = 'EXECABORT Transaction discarded because of previous errors.'
/** Same error text as Redis. */
const NOT_ALLOWED = 'ERR Command not allowed inside a transaction'
/** Bytes counted for a queued command that accesses no data. */
const ANSWER_COST = 64
/** A modification index that no key ever has, so a transaction that watches it is always aborted. */
const NEVER_MATCHES = Number.MAX_SAFE_INTEGER

/** The part of the connection's state that SELECT and the end of a transaction modify. */
interface Selection {
  database: number
}

interface Queue {
  /** The database that was selected at MULTI. */
  readonly database: number
  readonly steps: Step[]
  /** Total encoded size of the queued commands. */
  bytes: number
  /** Error with which all further commands are rejected, or null. If it is set, EXEC runs nothing. */
  refusal: string | null
  isSpoilt: boolean
}

export class Transaction {
  readonly #maxBytes: number
  #queue: Queue | null = null
  #watched: { -readonly [Name in keyof WatchedKey]: WatchedKey[Name] }[] = []

  /** @param maxBytes - maximum total size of the transaction's commands */
  constructor(maxBytes: number = COMMAND_BYTES) {
    this.#maxBytes = maxBytes
  }

  get isOpen(): boolean {
    return this.#queue !== null
  }

  /** Approximate memory used by the queued commands. */
  get heldBytes(): number {
    return this.#queue?.bytes ?? 0
  }

  /** Whether MULTI was rejected, in which case the commands that follow must not run. */
  get isRefused(): boolean {
    return this.#queue !== null && this.#queue.refusal !== null
  }

  /**
   * Opens a transaction.
   * @param refusal - the error for every command up to EXEC, or null to queue them
   */
  begin({ database }: Selection, refusal: string | null): void {
    this.#queue = { database, steps: [], bytes: 0, refusal, isSpoilt: refusal !== null }
  }

  /** Marks the transaction as failed because a command couldn't be queued. EXEC then runs nothing. */
  markFailed(): void {
    if (this.#queue !== null) this.#queue.isSpoilt = true
  }

  /** Queues a step, and returns the step that replies to the client now. */
  add(step: Step): Step {
    const queue = this.#queue
    if (queue === null) return step
    if (queue.refusal !== null) return errorStep(queue.refusal)
    if (step.kind === 'call' || (step.kind === 'read' && step.command === undefined)) {
      queue.isSpoilt = true
      return errorStep(NOT_ALLOWED)
    }
    // Copied: the bytes from the socket may be a small slice of a much larger buffer.
    const encoded = step.kind === 'answer' ? null : kvCommandCodec.encode(step.command as KvCommand)
    queue.bytes += encoded?.length ?? ANSWER_COST
    if (queue.bytes > this.#maxBytes) {
      queue.isSpoilt = true
      queue.steps.length = 0
      return errorStep(`ERR the commands of this transaction are larger than the limit of ${this.#maxBytes} bytes`)
    }
    queue.steps.push(encoded === null ? step : ({ ...step, command: kvCommandCodec.decode(encoded) } as Step))
    return { kind: 'answer', reply: (writer) => writer.simple('QUEUED') }
  }

  /** Ends the transaction, clears the watches, and returns the step for EXEC. */
  run(session: Selection): Step {
    const queue = this.#queue
    const watched = this.#watched
    if (queue === null) return errorStep('ERR EXEC without MULTI')
    const selected = session.database
    this.discard(session)
    if (queue.isSpoilt) return errorStep(ABORTED)
    const { steps } = queue
    const commands = steps.flatMap((step) => (isData(step) ? [step.command as SimpleCommand | WithinCommand] : []))
    const reply = (writer: ReplyWriter, result: KvResult): void => {
      if (!Array.isArray(result)) return writer.nullArray()
      session.database = selected
      writeAll(writer, steps, result)
    }
    if (commands.length === 0 && watched.length === 0) {
      session.database = selected
      return { kind: 'answer', reply: (writer) => writeAll(writer, steps, []) }
    }
    let command: TransactionCommand | null = null
    return {
      kind: 'write',
      // Later commands can't be parsed until it is known whether the queued SELECT ran.
      isLastOfBatch: selected !== session.database,
      get command() {
        command ??= { type: 'transaction', watched, commands }
        return command
      },
      reply,
    }
  }

  /** Discards the queued commands and the watches. */
  discard(session: Selection): void {
    if (this.#queue !== null) session.database = this.#queue.database
    this.#queue = null
    this.#watched = []
  }

  /** Clears the watches. */
  unwatch(): void {
    this.#watched = []
  }

  /** Returns a step that watches the keys, recording their versions when it runs. */
  watch(keys: readonly string[], { database }: Selection): ReadStep {
    const watched = keys.map((key) => ({ database, key, index: NEVER_MATCHES }))
    this.#watched.push(...watched)
    return {
      kind: 'read',
      query: (state) => keys.map((key) => state.database(database).get(key)?.index ?? 0),
      reply: (writer, indexes) => {
        for (const [i, key] of watched.entries()) {
          key.index = Array.isArray(indexes) ? Number(indexes[i]) : NEVER_MATCHES
        }
        writer.simple('OK')
        return undefined
      },
    }
  }
}

function isData(step: Step): step is ReadStep | WriteStep {
  return step.kind === 'read' || step.kind === 'write'
}

function writeAll(writer: ReplyWriter, steps: readonly Step[], results: readonly KvResult[]): void {
  writer.array(steps.length)
  let at = 0
  for (const step of steps) {
    if (step.kind === 'answer') step.reply(writer)
    if (!isData(step)) continue
    const result = results[at++] ?? null
    if (step.kind === 'write') step.reply(writer, result)
    else if (isFailure(result)) writeResult(writer, result, '')
    // A transaction's replies are small enough in total to be written without pausing.
    else for (const _ of step.reply(writer, result as ReadValue) ?? []);
  }
}
