// The client's side of a session. Gives each command its sequence, and knows which results no longer need to be kept. The queue gets the
// commands into the log. Whether one runs is decided by the session table when it is applied (§8).
import type { LogIndex } from '../../core/types.js'
import { isRaftError, RaftError } from '../../base/errors.js'
import type { Clock } from '../../interfaces/clock.js'
import type { Codec } from '../../interfaces/codec.js'
import {
  type CallOptions,
  type Proposed,
  type ResolvedCallOptions,
  type ResolvedSessionProposeOptions,
  resolveCallOptions,
  resolveSessionProposeOptions,
  type SessionProposeOptions,
  DEFAULT_CALL_TIMEOUT_MS,
} from '../options/call-options.js'
import { refuse, show } from '../../base/option-checks.js'
import { withArticle } from '../../base/values.js'
import { throwIfAborted } from '../calls/pending-call.js'
import { rejectThrottled } from '../platform/retry-throttle.js'
import { ExpectedRetries } from './expected-retries.js'
import { Batcher } from './session-batch.js'
import { encodeSessionEntry, encodeSessionId, SESSION_COMMAND_OVERHEAD_BYTES } from '../replicated/session-entry.js'
import type { SessionQueue } from './session-queue.js'
import { OWN_ID_ADVICE } from './session-step.js'
import type { SessionAnswer } from '../replicated/session-record.js'
import { MAX_ANSWERS, type SessionReply } from '../replicated/session-table.js'

/**
 * Maximum number of finished sequence numbers remembered while they can't be acknowledged, because the outcome of a
 * lower one is still unknown.
 */
const MAX_SETTLED_SEQUENCES = 65_536

/**
 * Exactly-once writes. Each command has a sequence number. If you propose it again with the same number, from any node and after any
 * restart, it isn't applied again and you get its original result. `propose` retries automatically until its deadline. If it then rejects
 * with `outcome: 'unknown'`, call it again with the `sequence` of the error. If you never retry, open the session with
 * `forgetAbandonedCalls`.
 *
 * A session is a single queue: commands take effect in sequence order. RAFT_SESSION_EXPIRED means that the session has ended, the
 * sequence was acknowledged, or another client uses the session; the command did not run a second time. When you pass `sequence`
 * yourself, even a call that the node refuses has the outcome `unknown`, because an earlier attempt may have run.
 */
export interface Session<Command, Result> {
  /** Identifies the session across the cluster. */
  readonly id: string
  /**
   * Index of the entry that opened the session. It distinguishes this session from a later one with the same id. To retry commands after a
   * client restart, store it with the id, and pass both to `openSession`.
   */
  readonly openedAt: LogIndex
  /**
   * Resolves once the command is applied, with its original result, `index` and `term`.
   * @throws RaftError RAFT_SESSION_EXPIRED, RAFT_OVERLOADED, RAFT_TIMEOUT, RAFT_NO_LEADER, RAFT_ABORTED, RAFT_TOO_LARGE, RAFT_NO_SPACE,
   *   RAFT_LEADERSHIP_LOST (the term isn't `ifTerm`), RAFT_STOPPED, RAFT_NOT_MEMBER, RAFT_INVALID_OPTION; if the outcome is
   *   unknown, the error has the `sequence` for a retry
   */
  propose(command: Command, options?: SessionProposeOptions): Promise<Proposed<Result>>
  /** Proposes all commands with one append and consecutive sequences; results are in order. @throws RaftError as `propose` */
  proposeMany(commands: readonly Command[], options?: SessionProposeOptions): Promise<readonly Proposed<Result>[]>
  /** The highest sequence used so far; 0 for none. */
  readonly lastSequence: number
  /**
   * Declares that the results up to this sequence are no longer needed; the cluster is notified with the next command. This object does so
   * automatically for its own answered calls, up to the first sequence that has no answer or that another object used. Call it after
   * resuming a session, or if a session moves from node to node. The cluster keeps at most 1,024 results or 1 MiB per session.
   */
  acknowledge(upTo: number): void
  /** Closes the session once all earlier calls have finished. @throws RaftError as `propose` */
  close(options?: CallOptions): Promise<void>
}

/**
 * A session that can batch commands into one log entry. Internal, because the state machine must be written for
 * batching.
 */
export interface BatchingSession<Command, Result> extends Session<Command, Result> {
  /**
   * Like `propose`, but the command may share a log entry, and so an index, with the commands of adjacent calls. Every
   * member must be able to read batched entries. The call can't be resumed, and its command must not be for a state on
   * disk. `apply` must copy any bytes of the command that it keeps, and must never change a result that it has
   * returned.
   * @throws RaftError as `propose`, synchronously if the call isn't admitted
   */
  proposeBatched(command: Command, options: CallOptions): Promise<Result>
}

type Method = 'propose' | 'proposeMany'
type AdmittedOptions = ResolvedCallOptions & { readonly sequence?: number | undefined }

interface AdmittedCall<Command> {
  readonly commands: readonly Command[]
  readonly call: ResolvedSessionProposeOptions
  /** The sequence of the first command. */
  readonly first: number
  readonly what: Method
}

interface ClientSessionParts<Command, Result> {
  readonly id: string
  readonly opened: Extract<SessionReply, { readonly type: 'opened' }>
  readonly clock: Clock
  readonly queue: SessionQueue
  readonly encode: (commands: readonly Command[], timeoutMs: number, isRetry?: boolean) => Uint8Array[]
  readonly codec: Codec<Command>
  readonly resultCodec: Codec<Result>
  readonly forgetAbandonedCalls: boolean
}

export class ClientSession<Command, Result> implements BatchingSession<Command, Result> {
  readonly id: string
  readonly openedAt: LogIndex
  readonly #parts: ClientSessionParts<Command, Result>
  /** What an entry of this session takes in the log beside its command. */
  readonly #headerBytes: number
  /** Sequences above `#acknowledged` that have a result, will never run, or were abandoned. */
  readonly #settled = new Set<number>()
  /** Null until a call ends with an unknown outcome. */
  #expectedRetries: ExpectedRetries<Command> | null = null
  #lastSequence: number
  #acknowledged: number
  #isClosed = false
  /** Whether another client has used a sequence that this object chose. */
  #isShared = false
  #batcher: Batcher | null = null

  constructor(parts: ClientSessionParts<Command, Result>) {
    const { openedAt, lastSequence, acknowledged } = parts.opened
    this.id = parts.id
    this.#parts = parts
    this.#headerBytes = SESSION_COMMAND_OVERHEAD_BYTES + encodeSessionId(parts.id).length
    this.openedAt = openedAt
    this.#lastSequence = lastSequence
    this.#acknowledged = acknowledged
  }

  get lastSequence(): number {
    return this.#lastSequence
  }

  propose(command: Command, options: SessionProposeOptions = {}): Promise<Proposed<Result>> {
    return this.#propose([command], options, 'propose') as Promise<Proposed<Result>>
  }

  async proposeMany(
    commands: readonly Command[],
    options: SessionProposeOptions = {},
  ): Promise<readonly Proposed<Result>[]> {
    if (!Array.isArray(commands)) refuse(`proposeMany takes an array of commands, not ${show(commands)}`)
    return (await this.#propose(commands as readonly Command[], options, 'proposeMany')) as readonly Proposed<Result>[]
  }

  proposeBatched(command: Command, options: CallOptions): Promise<Result> {
    const call = resolveCallOptions(options)
    const encoded = this.#parts.encode([command], call.timeoutMs)
    const sequence = this.#admit(encoded, call)
    this.#batcher ??= this.#createBatcher()
    return this.#batcher.add(sequence, encoded[0] as Uint8Array, call) as Promise<Result>
  }

  acknowledge(upTo: number): void {
    if (!Number.isSafeInteger(upTo) || upTo < 0 || upTo > this.#lastSequence) {
      refuse(`acknowledge is given ${show(upTo)}: use a sequence from 0 to the last one, ${this.#lastSequence}`)
    }
    this.#acknowledged = Math.max(this.#acknowledged, upTo)
    for (const sequence of this.#settled) if (sequence <= upTo) this.#settled.delete(sequence)
    this.#advanceAcknowledged()
  }

  close(options: CallOptions = {}): Promise<void> {
    return this.#close(options).catch((error: unknown) => rejectThrottled(this.#parts.clock, error))
  }

  async #close(options: CallOptions): Promise<void> {
    const call = resolveCallOptions(options, DEFAULT_CALL_TIMEOUT_MS)
    throwIfAborted(call)
    this.#parts.queue.checkCapacity(SESSION_COMMAND_OVERHEAD_BYTES, call.timeoutMs)
    this.#isClosed = true
    this.#parts.queue.hurry()
    const entry = { type: 'close', id: this.id, openedAt: this.openedAt } as const
    await this.#parts.queue.add(
      {
        what: 'the request to close the session',
        sequence: null,
        mayHaveRun: false,
        count: 1,
        sizeBytes: SESSION_COMMAND_OVERHEAD_BYTES,
        entries: () => [encodeSessionEntry(entry)],
        hasNewAcknowledgement: () => false,
        resultOf: () => undefined,
        onEnd: (end) => {
          if (end === 'rejected') this.#isClosed = false
        },
      },
      call,
    )
  }

  /** Resolves with what the public method of this name returns. */
  async #propose(commands: readonly Command[], options: SessionProposeOptions, what: Method): Promise<unknown> {
    const call = resolveSessionProposeOptions(options)
    try {
      const encoded = this.#encode(commands, call)
      if (encoded.length === 0) return []
      if (encoded.length > MAX_ANSWERS) {
        const text = `these are ${encoded.length} commands, and a session keeps at most ${MAX_ANSWERS} answers: split them`
        throw new RaftError('RAFT_TOO_LARGE', text)
      }
      const first = this.#admit(encoded, call)
      return await this.#add(encoded, { commands, call, first, what })
    } catch (error) {
      return rejectThrottled(this.#parts.clock, error)
    }
  }

  #encode(commands: readonly Command[], call: ResolvedSessionProposeOptions): readonly Uint8Array[] {
    const { sequence } = call
    try {
      return this.#parts.encode(
        commands,
        call.timeoutMs,
        sequence !== undefined && sequence + commands.length - 1 <= this.#lastSequence,
      )
    } catch (error) {
      // A full node refuses a large command while it is encoded, which must not hide an error that no retry can fix.
      if (isRaftError(error, 'RAFT_OVERLOADED')) this.#requireOpen(call)
      // Report the outcome as unknown: an earlier attempt may have been applied, even though this one got a temporary
      // refusal, as on a lagging node or a full disk.
      throw isRaftError(error) && (error.retryable || error.code === 'RAFT_NO_SPACE') ? inDoubt(error, sequence) : error
    }
  }

  /** Checks the call, and returns the sequence of its first command. @throws RaftError */
  #admit(encoded: readonly Uint8Array[], call: AdmittedOptions): number {
    this.#requireOpen(call)
    try {
      this.#parts.queue.checkCapacity(sizeOf(encoded, this.#headerBytes), call.timeoutMs)
      return this.#number(encoded.length, call.sequence)
    } catch (error) {
      throw isRaftError(error) ? inDoubt(error, call.sequence) : error
    }
  }

  /** @throws RaftError RAFT_ABORTED, RAFT_SESSION_EXPIRED */
  #requireOpen(call: AdmittedOptions): void {
    try {
      throwIfAborted(call)
      if (this.#isClosed) throw new RaftError('RAFT_SESSION_EXPIRED', 'the session was closed: open another one')
    } catch (error) {
      throw inDoubt(error as RaftError, call.sequence)
    }
  }

  #add(encoded: readonly Uint8Array[], { commands, call, first, what }: AdmittedCall<Command>): Promise<unknown> {
    const { queue, forgetAbandonedCalls } = this.#parts
    const isNew = call.sequence === undefined
    const earlier = isNew ? undefined : this.#expectedRetries?.onRetry(first, commands, encoded)
    const numberedAt = isNew ? queue.appliedIndex : (earlier?.numberedAt ?? 0)
    let sentAcknowledged = 0
    const encodeAt = (command: Uint8Array, at: number): Uint8Array => {
      const sequence = first + at
      const openedAt = this.openedAt
      // Acknowledge only sequence numbers below this command's own. Otherwise a retry would make the cluster discard
      // the very result that it asks for.
      const acknowledged = Math.min(this.#acknowledged, sequence - 1)
      sentAcknowledged = acknowledged
      return encodeSessionEntry({ type: 'command', id: this.id, openedAt, sequence, acknowledged, command })
    }
    return queue.add(
      {
        what: `${what} of session '${this.id}'`,
        sequence: first,
        mayHaveRun: !isNew,
        numberedAt,
        commands: isNew || earlier?.haveSameBytes ? encoded : undefined,
        count: encoded.length,
        sizeBytes: sizeOf(encoded, this.#headerBytes),
        ifTerm: call.ifTerm,
        isForgotten: forgetAbandonedCalls,
        entries: () => encoded.map(encodeAt),
        hasNewAcknowledgement: () => Math.min(this.#acknowledged, first - 1) > sentAcknowledged,
        resultOf: (replies) =>
          what === 'propose'
            ? this.#proposedOf(replies[0] as SessionReply)
            : replies.map((reply) => this.#proposedOf(reply)),
        onEnd: (end) => {
          // A sequence that collided stays unacknowledged, because the other client may still need its result.
          if (end === 'collided') this.#isShared = true
          else if (end !== 'unknown' || forgetAbandonedCalls) this.#settle(first, encoded.length)
          else if (isNew) this.#expectRetry(first, numberedAt, encoded)
        },
      },
      call,
    )
  }

  #expectRetry(sequence: number, numberedAt: LogIndex, encoded: readonly Uint8Array[]): void {
    this.#expectedRetries ??= new ExpectedRetries(this.#parts.codec)
    this.#expectedRetries.add(sequence, numberedAt, encoded)
  }

  #createBatcher(): Batcher {
    const { id, openedAt } = this
    const { queue, resultCodec } = this.#parts
    const acknowledgedBefore = (sequence: number): number => Math.min(this.#acknowledged, sequence - 1)
    return new Batcher({
      queue,
      what: `propose of session '${id}'`,
      headerBytes: this.#headerBytes,
      canShare: carriesLists(resultCodec as Codec<unknown>),
      acknowledgedBefore,
      entryOf: (sequence, batch) => {
        const acknowledged = acknowledgedBefore(sequence)
        const command = batch[0] as Uint8Array
        const entry = { type: 'command', id, openedAt, sequence, acknowledged, command } as const
        return encodeSessionEntry(batch.length === 1 ? entry : { ...entry, batch })
      },
      resultOf: (reply) => this.#proposedOf(reply).result,
      settle: (first, count) => this.#settle(first, count),
    })
  }

  /** Records that the results for `count` sequence numbers from `first` no longer need to be cached. */
  #settle(first: number, count: number): void {
    const last = first + count - 1
    if (first === this.#acknowledged + 1 && this.#settled.size === 0) this.#acknowledged = last
    // Skip already acknowledged sequences, which a retry may use, because they would never be removed from the set.
    for (let sequence = Math.max(first, this.#acknowledged + 1); sequence <= last; sequence++) {
      this.#settled.add(sequence)
    }
    this.#advanceAcknowledged()
  }

  /** Takes `count` consecutive sequences, and returns the first. @throws RaftError RAFT_OVERLOADED, RAFT_SESSION_EXPIRED */
  #number(count: number, wanted: number | undefined): number {
    // Further numbers would take those of the other client, and not every collision can be noticed.
    if (this.#isShared && wanted === undefined) {
      throw new RaftError('RAFT_SESSION_EXPIRED', `another client uses the session '${this.id}': ${OWN_ID_ADVICE}`)
    }
    const isRepeated = wanted !== undefined && wanted <= this.#lastSequence
    if (this.#settled.size + count > MAX_SETTLED_SEQUENCES && !isRepeated) {
      const text = `the outcome of sequence ${this.#acknowledged + 1} of this session is not known here`
      throw new RaftError('RAFT_OVERLOADED', `${text}: retry it, or acknowledge it, before you propose more`)
    }
    const first = wanted ?? this.#lastSequence + 1
    if (!Number.isSafeInteger(first + count - 1)) refuse(`${count} sequences from ${first} on would exceed 2^53 - 1`)
    this.#lastSequence = Math.max(this.#lastSequence, first + count - 1)
    return first
  }

  /** Acknowledges all consecutive sequence numbers whose calls have finished, stopping at the first one that hasn't. */
  #advanceAcknowledged(): void {
    while (this.#settled.delete(this.#acknowledged + 1)) this.#acknowledged += 1
  }

  #proposedOf(reply: SessionReply): Proposed<Result> {
    if (reply.type !== 'answered') {
      throw new RaftError('RAFT_INVARIANT', `a session's command got the reply '${reply.type}' instead of an answer`)
    }
    const { answer } = reply
    const { index, term } = answer
    return { index, term, result: 'result' in reply ? (reply.result as Result) : this.#resultOf(answer) }
  }

  #resultOf({ type, data, convertedType, sequence, index }: SessionAnswer): Result {
    if (type === 'value') return this.#parts.resultCodec.decode(data)
    if (type === 'none') return undefined as Result
    const reason =
      convertedType === undefined
        ? new TextDecoder().decode(data).trim() || 'it is not a plain value; return plain values from apply'
        : `it has ${withArticle(convertedType)}; return plain values from apply`
    throw new RaftError(
      'RAFT_INVALID_OPTION',
      `the command was applied at index ${index}, but its result was not kept, because the resultCodec can't encode it: ${reason}`,
      { outcome: 'unknown', sequence },
    )
  }
}

/** Whether the result codec can encode a list, which a batch needs for its results. A custom codec may not. */
function carriesLists(codec: Codec<unknown>): boolean {
  try {
    return Array.isArray(codec.decode(codec.encode([{ type: 'none' }])))
  } catch {
    return false
  }
}

/** Returns the approximate size of the commands in the log, in bytes. */
function sizeOf(commands: readonly Uint8Array[], headerBytes: number): number {
  return commands.reduce((sum, { length }) => sum + length + headerBytes, 0)
}

/**
 * Marks the error of a retry as outcome `unknown`. Even if the retry was never sent, the command may have run on an
 * earlier attempt.
 */
function inDoubt(error: RaftError, sequence: number | undefined): RaftError {
  if (sequence === undefined || isRaftError(error, 'RAFT_INVALID_OPTION')) return error
  return new RaftError(error.code, error.message, { outcome: 'unknown', cause: error.cause, sequence })
}
