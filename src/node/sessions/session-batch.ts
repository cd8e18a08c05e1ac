// Calls of one session that share a log entry. A batch is a single item (a step) in the session's queue, so it stays in
// order with other calls and is retried as a whole. Each call has its own deadline, result and error.
import type { RaftError } from '../../base/errors.js'
import { PendingCall } from '../calls/pending-call.js'
import type { ResolvedCallOptions } from '../options/call-options.js'
import type { Span } from '../options/spans.js'
import { BATCHED_COMMAND_OVERHEAD_BYTES } from '../replicated/session-entry.js'
import type { SessionReply } from '../replicated/session-table.js'
import type { EndReason } from '../rules/node-rules.js'
import type { SessionQueue } from './session-queue.js'
import { SessionStep, type SessionStepPlan } from './session-step.js'

/** Maximum number of session calls that are batched into one log entry. */
const MAX_BATCH_CALLS = 256
/** Maximum size of an entry with several calls, in bytes. `limits.commandBytes` may allow less. */
const MAX_BATCH_BYTES: number = 64 * 1024

/** A batch has no deadline of its own, because it ends when its last call does. */
const NO_DEADLINE = { timeoutMs: Number.POSITIVE_INFINITY, signal: undefined }

/** What a batch needs from its session. */
interface BatchOwner {
  readonly queue: SessionQueue
  /** How error messages refer to a call. */
  readonly what: string
  /** The size of a session's log entry without its commands, in bytes. */
  readonly headerBytes: number
  /** Whether the session may put several calls into one log entry. */
  readonly canShare: boolean
  /**
   * Returns the highest sequence number whose result the entry with `sequence` may acknowledge as received, so that the
   * cluster can stop caching it.
   */
  acknowledgedBefore(sequence: number): number
  entryOf(sequence: number, commands: readonly Uint8Array[]): Uint8Array
  /** Extracts the result from a session reply: a list if the entry had several commands. */
  resultOf(reply: SessionReply): unknown
  /** Called when the results for these sequence numbers no longer need to be cached. */
  settle(first: number, count: number): void
}

/** Adds each call to the batch at the end of the session's queue, or begins a new one. */
export class Batcher {
  readonly owner: BatchOwner
  #last: SessionBatch | null = null

  constructor(owner: BatchOwner) {
    this.owner = owner
  }

  /**
   * Adds a command to a batch, and resolves with its result. The queue's `checkCapacity` must be called first, with no
   * `await` in between.
   */
  add(sequence: number, command: Uint8Array, options: ResolvedCallOptions): Promise<unknown> {
    const { queue, canShare } = this.owner
    const last = this.#last
    const joins =
      canShare && last?.accepts(sequence, command, Math.min(MAX_BATCH_BYTES, queue.sharedEntryBytes)) === true
    const batch = joins ? last : new SessionBatch(this, sequence)
    const call = new BatchedCall(batch, command, options)
    batch.add(call)
    this.#last = batch
    if (joins) queue.joined(bytesInBatch(command))
    else queue.enqueue(batch.step)
    return call.promise
  }

  /** Drops the reference to a finished batch, so that an idle session doesn't keep its commands in memory. */
  release(batch: SessionBatch): void {
    if (this.#last === batch) this.#last = null
  }
}

class BatchedCall extends PendingCall<unknown> {
  readonly command: Uint8Array
  readonly timeoutMs: number
  batch: SessionBatch

  constructor(batch: SessionBatch, command: Uint8Array, options: ResolvedCallOptions) {
    const { calls, spans } = batch.owner.queue
    super(calls, options, spans?.begin('raft.session', { 'raft.commands': 1 }) ?? null)
    this.batch = batch
    this.command = command
    this.timeoutMs = options.timeoutMs
  }

  override endError(reason: EndReason, cause: unknown): RaftError {
    return this.batch.step.endError(reason, cause)
  }

  override end(reason: EndReason, cause: unknown): void {
    if (this.isSettled) return
    if (reason === 'timeout') this.batch.owner.queue.timedOut(this.timeoutMs)
    const error = this.endError(reason, cause)
    this.reject(error)
    this.batch.onCallEnded(error)
  }
}

class SessionBatch implements SessionStepPlan {
  readonly owner: BatchOwner
  readonly step: SessionStep
  /**
   * The sequence number of the batch's entry. Each call after the first reserves one more number, which it needs if the
   * batch is split into separate entries.
   */
  readonly sequence: number
  readonly mayHaveRun = false
  readonly isForgotten = true
  readonly count = 1
  sizeBytes: number
  timeoutMs = 0
  readonly #batcher: Batcher
  readonly #calls: BatchedCall[] = []
  /** The calls in the most recently encoded entry; null until the batch is first encoded. */
  #sent: readonly BatchedCall[] | null = null
  #endedCount = 0
  #sentAcknowledged = 0

  constructor(batcher: Batcher, sequence: number) {
    const { owner } = batcher
    this.#batcher = batcher
    this.owner = owner
    this.sequence = sequence
    this.sizeBytes = owner.headerBytes
    this.step = new SessionStep(owner.queue, NO_DEADLINE, this)
    this.step.promise.catch((error: unknown) => {
      for (const call of this.#calls) call.reject(error)
    })
  }

  get what(): string {
    return this.owner.what
  }

  get callCount(): number {
    return this.#calls.length
  }

  /** Whether a call may join this batch. Its sequence number must directly follow that of the batch's last call. */
  accepts(sequence: number, command: Uint8Array, maxBytes: number): boolean {
    const { length } = this.#calls
    if (this.#sent !== null || this.step.isSettled || length >= MAX_BATCH_CALLS) return false
    return sequence === this.sequence + length && this.sizeBytes + bytesInBatch(command) <= maxBytes
  }

  add(call: BatchedCall): void {
    this.#calls.push(call)
    this.sizeBytes += bytesInBatch(call.command)
    this.timeoutMs = Math.max(this.timeoutMs, call.timeoutMs)
  }

  /**
   * Handles a call that ended before its batch did. If the caller was told `rejected`, the call's command must never
   * reach a leader.
   */
  onCallEnded(error: RaftError): void {
    this.#endedCount += 1
    if (this.#endedCount === this.#calls.length) this.step.reject(error)
    else if (error.outcome === 'rejected') this.owner.queue.withdraw(this.step)
  }

  span(): Span | null {
    return (this.#calls.find(({ span }) => span?.carrier !== undefined) ?? this.#calls[0])?.span ?? null
  }

  entries(isInDoubt: boolean): readonly Uint8Array[] {
    // Drop the calls that have ended, unless an earlier attempt may have been applied: that attempt's results are
    // cached by position in the batch, so the positions must not change.
    if (this.#sent === null || !isInDoubt) this.#sent = this.#calls.filter((call) => !call.isSettled)
    this.#sentAcknowledged = this.owner.acknowledgedBefore(this.sequence)
    const commands = this.#sent.map(({ command }) => command)
    return [this.owner.entryOf(this.sequence, commands)]
  }

  split(): readonly SessionStep[] | null {
    if ((this.#sent ?? this.#calls).length === 1) return null
    const steps = this.#calls.flatMap((call, at) => {
      if (call.isSettled) {
        this.owner.settle(this.sequence + at, 1)
        return []
      }
      call.batch = new SessionBatch(this.#batcher, this.sequence + at)
      call.batch.add(call)
      return call.batch.step
    })
    this.step.resolve(undefined)
    return steps
  }

  hasNewAcknowledgement(): boolean {
    return this.owner.acknowledgedBefore(this.sequence) > this.#sentAcknowledged
  }

  resultOf([reply]: readonly SessionReply[]): undefined {
    const calls = this.#sent ?? []
    const result = this.owner.resultOf(reply as SessionReply)
    if (calls.length === 1) calls[0]?.resolve(result)
    else calls.forEach((call, at) => call.resolve((result as readonly unknown[])[at]))
  }

  onEnd(): void {
    this.owner.settle(this.sequence, this.#calls.length)
    this.#batcher.release(this)
  }
}

function bytesInBatch(command: Uint8Array): number {
  return command.length + BATCHED_COMMAND_OVERHEAD_BYTES
}
