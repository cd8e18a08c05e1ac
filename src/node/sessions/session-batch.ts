// Calls of one session that share a log entry. A batch is one step of the session's queue, so it keeps its place among
// other calls and is retried as a whole. Each call has its own deadline, result and error.
import type { RaftError } from '../../errors.js'
import { PendingCall } from '../calls/pending-call.js'
import type { ResolvedCallOptions } from '../options/call-options.js'
import type { Span } from '../options/spans.js'
import { BATCHED_COMMAND_OVERHEAD_BYTES } from '../replicated/session-entry.js'
import type { SessionReply } from '../replicated/session-table.js'
import type { EndReason } from '../rules/node-rules.js'
import type { SessionQueue } from './session-queue.js'
import { SessionStep, type SessionStepPlan } from './session-step.js'

/** Maximum number of calls in one entry. */
const MAX_BATCH_CALLS = 256
/** Maximum size of an entry with several calls, in bytes. `limits.commandBytes` may allow less. */
const MAX_BATCH_BYTES: number = 64 * 1024

/** A batch has no deadline of its own: it ends with its last call. */
const NO_DEADLINE = { timeoutMs: Number.POSITIVE_INFINITY, signal: undefined }

/** What a batch needs from its session. */
interface BatchOwner {
  readonly queue: SessionQueue
  /** Names a call in errors. */
  readonly what: string
  /** The size of an entry without its commands, in bytes. */
  readonly headerBytes: number
  /** Whether calls may share an entry at all. */
  readonly canShare: boolean
  /** Returns the highest sequence that an entry with this sequence may acknowledge. */
  acknowledgedBefore(sequence: number): number
  entryOf(sequence: number, attempt: number, commands: readonly Uint8Array[]): Uint8Array
  /** Returns the result in a reply: a list if the entry had several commands. */
  resultOf(reply: SessionReply): unknown
  /** Called when the calls with these sequences no longer need their results. */
  settle(first: number, count: number): void
}

/** Adds each call to the batch at the end of the session's queue, or begins a new one. */
export class Batcher {
  readonly owner: BatchOwner
  #last: SessionBatch | null = null

  constructor(owner: BatchOwner) {
    this.owner = owner
  }

  /** Call `checkCapacity` of the queue first, in the same turn. */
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

  /** Forgets a batch that has ended, so that an idle session doesn't keep its commands. */
  release(batch: SessionBatch): void {
    if (this.#last === batch) this.#last = null
  }
}

class BatchedCall extends PendingCall<unknown> {
  readonly command: Uint8Array
  batch: SessionBatch

  constructor(batch: SessionBatch, command: Uint8Array, options: ResolvedCallOptions) {
    const { calls, spans } = batch.owner.queue
    super(calls, options, spans?.begin('raft.session', { 'raft.commands': 1 }) ?? null)
    this.batch = batch
    this.command = command
  }

  override endError(reason: EndReason, cause: unknown): RaftError {
    return this.batch.step.endError(reason, cause)
  }

  override end(reason: EndReason, cause: unknown): void {
    if (this.isSettled) return
    const error = this.endError(reason, cause)
    this.reject(error)
    this.batch.onCallEnded(error)
  }
}

class SessionBatch implements SessionStepPlan {
  readonly owner: BatchOwner
  readonly step: SessionStep
  /** The entry's sequence. Each further call takes one more, which it needs only if the batch is split. */
  readonly sequence: number
  readonly mayHaveRun = false
  readonly isForgotten = true
  readonly count = 1
  sizeBytes: number
  readonly #batcher: Batcher
  readonly #calls: BatchedCall[] = []
  /** The calls in the entry that was encoded last; null until then. */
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

  /** Whether the call with this sequence may join. No other call of the session may lie in between. */
  accepts(sequence: number, command: Uint8Array, maxBytes: number): boolean {
    const { length } = this.#calls
    if (this.#sent !== null || this.step.isSettled || length >= MAX_BATCH_CALLS) return false
    return sequence === this.sequence + length && this.sizeBytes + bytesInBatch(command) <= maxBytes
  }

  add(call: BatchedCall): void {
    this.#calls.push(call)
    this.sizeBytes += bytesInBatch(call.command)
  }

  /** Handles a call that ended early. If it was told `rejected`, no leader may ever see its command. */
  onCallEnded(error: RaftError): void {
    this.#endedCount += 1
    if (this.#endedCount === this.#calls.length) this.step.reject(error)
    else if (error.outcome === 'rejected') this.owner.queue.withdraw(this.step)
  }

  span(): Span | null {
    return (this.#calls.find(({ span }) => span?.carrier !== undefined) ?? this.#calls[0])?.span ?? null
  }

  entries(attempt: number, isInDoubt: boolean): readonly Uint8Array[] {
    // If an earlier attempt may have been applied, its results are kept by position, so the calls must stay the same.
    if (this.#sent === null || !isInDoubt) this.#sent = this.#calls.filter((call) => !call.isSettled)
    this.#sentAcknowledged = this.owner.acknowledgedBefore(this.sequence)
    const commands = this.#sent.map(({ command }) => command)
    return [this.owner.entryOf(this.sequence, attempt, commands)]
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
