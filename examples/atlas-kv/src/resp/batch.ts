// One processing round of a connection. Takes the commands waiting in the inbox, runs adjacent writes as one append and
// adjacent reads as one node read, and writes the replies to the outbox in command order. Starts nothing new while the
// client isn't reading (H93), and replies to a command only after the node has completed it.
import type { Socket } from 'node:net'
import type { Proposed, RaftNode } from 'helios-raft'
import { endpointOf } from '../node/addresses.js'
import { overloaded } from '../node/admission.js'
import { growthOf } from '../node/growth.js'
import type { TurnBudget } from '../node/turn-budget.js'
import type { Writer } from '../node/writer.js'
import { returnsValue } from '../state-machine/result-limits.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import { commandSize } from '../state-machine/command-codec.js'
import type { Backlog } from './backlog.js'
import { ACCOUNTED_BYTES } from './client-memory.js'
import { hashSlot } from './hash-slot.js'
import type { Inbox, ParsedBatch } from './inbox.js'
import { ANSWERS_BYTES, REPLY_BYTES } from './limits.js'
import type { Outbox } from './outbox.js'
import { LOADING, NO_LEADER, NO_MEMORY, raftErrorLine } from './raft-errors.js'
import type { Reader } from './reader.js'
import type { RespHost, Session } from './session.js'
import { replySize, type CallStep, type ReadStep, type ReadValue, type Step, type WriteStep } from './step.js'

/** Same error text as Redis. */
const ABORTED_BY_MEMORY = `EXECABORT Transaction discarded because of: ${NO_MEMORY}`

/** The shared components that execute the commands of all clients. */
export interface Backend {
  readonly node: Pick<RaftNode, 'isLeader' | 'leader'>
  readonly writer: Pick<Writer, 'write' | 'endsAppend' | 'room' | 'share'>
  readonly reader: Reader
  readonly turns: TurnBudget
}

/** Per-connection state that outlives individual batches. */
export interface Client {
  readonly socket: Socket
  readonly session: Session
  readonly backlog: Backlog
  readonly inbox: Inbox
  readonly outbox: Outbox
  /** Called when the batch's memory use has grown. */
  readonly onGrown: () => void
}

type Outcome =
  { readonly ok: true; readonly value: KvResult | ReadValue } | { readonly ok: false; readonly line: string }

/** Adjacent steps that execute together: either reads or writes, plus any `answer` steps between them. */
interface Run {
  readonly steps: readonly Step[]
  /** The outcome of each step. Undefined for `answer` steps. */
  readonly outcomes: (Outcome | undefined)[]
  /** Indexes in `steps` of the reads or writes that are executed. */
  readonly positions: readonly number[]
  readonly reads: readonly ReadStep[]
  readonly writes: readonly KvCommand[]
}

export class Batch {
  readonly #client: Client
  readonly #backend: Backend
  readonly #parsed: ParsedBatch
  /** Size of the results that have not been written to the outbox yet. */
  #answersBytes = 0

  constructor(client: Client, backend: Backend) {
    this.#client = client
    this.#backend = backend
    this.#parsed = client.inbox.takeBatch(backend.writer.share)
  }

  /** Approximate memory used by the batch's commands and results. */
  get heldBytes(): number {
    return this.#parsed.bytes + this.#answersBytes
  }

  /**
   * Resolves when all replies are in the outbox. If the input stream is malformed, runs the commands before the error
   * and then rejects.
   */
  async run(): Promise<void> {
    const { session, outbox } = this.#client
    const { reader, turns } = this.#backend
    const { steps, error } = this.#parsed
    if (steps.length > 1 && turns.isSpent) await turns.next()
    for (let from = 0; from < steps.length;) {
      const first = steps[from]
      if (first?.kind === 'call') {
        await outbox.send()
        await this.#call(first)
        from += 1
        continue
      }
      const end = this.#endOfRun(from)
      const run = this.#runOf(from === 0 && end === steps.length ? steps : steps.slice(from, end))
      try {
        if (run.reads.length > 0) this.#fill(run, await reader.read(run.reads, session))
        else if (run.writes.length > 0) this.#fill(run, this.#written(await this.#write(run.writes)))
      } catch (error) {
        this.#fillWith(run, error)
      }
      for (let i = 0; i < run.outcomes.length; i++) {
        const pause = this.#reply(run.steps[i], run.outcomes[i])
        if (pause !== undefined) await pause
        if (session.isClosing) return
      }
      from += run.outcomes.length
      this.#answersBytes = 0
      if (from < steps.length && outbox.isLate) await outbox.send()
    }
    if (error !== null) throw error
  }

  async #call(step: CallStep): Promise<void> {
    const { socket, inbox, outbox } = this.#client
    const ended = new AbortController()
    const closed = new AbortController()
    const onEnd = (): void => ended.abort()
    const onClose = (): void => {
      ended.abort()
      closed.abort()
    }
    socket.on('end', onEnd)
    socket.on('close', onClose)
    if (socket.destroyed) onClose()
    else if (socket.readableEnded) onEnd()
    const reply = await step.run({ ended: ended.signal, closed: closed.signal })
    socket.off('end', onEnd)
    socket.off('close', onClose)
    if ('again' in reply) inbox.putBack(reply.again)
    else reply(outbox.writer)
  }

  /** Returns the end of the run of steps that starts at `from`. A run of writes ends early if its replies are large. */
  #endOfRun(from: number): number {
    const { steps } = this.#parsed
    const { writer } = this.#backend
    let kind: Step['kind'] = 'answer'
    let bytes = 0
    let writesLeft = writer.share
    for (let at = from; at < steps.length; at++) {
      const step = steps[at]
      if (step === undefined || step.kind === 'answer') continue
      if (step.kind === 'call' || (kind !== 'answer' && step.kind !== kind)) return at
      kind = step.kind
      // The last step ends the run anyway, so it needs no checks.
      if (step.kind !== 'write' || at === steps.length - 1) continue
      bytes += expectedBytes(step.command, this.#client.session.host)
      writesLeft -= 1
      // When memory is full, run writes one at a time, because a write may free memory for the next.
      if (writesLeft <= 0 || bytes > ANSWERS_BYTES || writer.room.isFull || writer.endsAppend(step.command)) {
        return at + 1
      }
    }
    return steps.length
  }

  /** Groups the steps of a run into reads and writes. Steps that can't run now get their error outcome immediately. */
  #runOf(steps: readonly Step[]): Run {
    const outcomes: (Outcome | undefined)[] = []
    const positions: number[] = []
    const reads: ReadStep[] = []
    const writes: KvCommand[] = []
    for (const step of steps) {
      const at = outcomes.push(undefined) - 1
      if (step.kind === 'answer' || step.kind === 'call') continue
      const line = this.#refusalOf(step)
      if (line !== null) {
        outcomes[at] = { ok: false, line }
        continue
      }
      positions.push(at)
      if (step.kind === 'read') reads.push(step)
      else writes.push(step.command)
    }
    return { steps, outcomes, positions, reads, writes }
  }

  /** Returns the error line if the step can't run on this node now, or null if it can. */
  #refusalOf(step: ReadStep | WriteStep): string | null {
    const { host } = this.#client.session
    const { node } = this.#backend
    if (host.isLoading) return LOADING
    if (step.kind === 'read') return null
    const { followerWrites } = host.settings
    if (followerWrites === 'forward' || node.isLeader) return limitError(step.command, host)
    if (followerWrites === 'reject') return "READONLY You can't write against a read only replica."
    const { leader } = node
    if (leader === null) return NO_LEADER
    const address = endpointOf(leader)
    if (address === null) return `CLUSTERDOWN the RESP address of leader ${leader.id} is not known yet`
    return `MOVED ${hashSlot(firstKey(step.command))} ${address.host}:${address.port}`
  }

  #write(commands: readonly KvCommand[]): Promise<readonly Proposed<KvResult>[]> {
    const { ageMs, isTooLate } = this.#client.backlog
    if (isTooLate) throw overloaded()
    return this.#backend.writer.write(commands, ageMs)
  }

  #written(proposed: readonly Proposed<KvResult>[]): readonly KvResult[] {
    const { session } = this.#client
    session.lastWriteIndex = Math.max(session.lastWriteIndex, proposed.at(-1)?.index ?? 0)
    return proposed.map(({ result }) => result)
  }

  /**
   * Stores the results of the run's first reads or writes. Those without a result, and the steps after them, are left
   * for the next run.
   */
  #fill({ outcomes, positions }: Run, values: readonly (KvResult | ReadValue)[]): void {
    for (let i = 0; i < values.length; i++) outcomes[positions[i] ?? 0] = this.#outcome(values[i] ?? null)
    if (this.#answersBytes > ACCOUNTED_BYTES) this.#client.onGrown()
    const next = positions[values.length]
    if (next !== undefined) outcomes.length = next
  }

  #fillWith({ outcomes, positions }: Run, error: unknown): void {
    const line = raftErrorLine(error)
    if (line.startsWith('ERR internal')) this.#client.session.host.report(error)
    for (const at of positions) outcomes[at] = { ok: false, line }
  }

  /** Accounts for a reply's size, and checks it against the limit, before the reply is encoded. */
  #outcome(value: KvResult | ReadValue): Outcome {
    const bytes = replySize(value)
    if (bytes > REPLY_BYTES) {
      return { ok: false, line: `ERR the answer has ${bytes} bytes and the limit is ${REPLY_BYTES}: ask for less` }
    }
    this.#answersBytes += bytes
    return { ok: true, value }
  }

  /** Writes one reply. Returns a promise if the next reply must wait. */
  #reply(step: Step | undefined, outcome: Outcome | undefined): Promise<void> | undefined {
    const { outbox } = this.#client
    const { writer } = outbox
    let parts: Iterable<unknown> | undefined
    if (step === undefined || step.kind === 'call') return
    if (step.kind === 'answer') step.reply(writer)
    else if (outcome === undefined) writer.error('ERR internal error; see the log of this node')
    else if (!outcome.ok) writer.error(outcome.line)
    else if (step.kind === 'read') parts = step.reply(writer, outcome.value as ReadValue)
    else step.reply(writer, outcome.value as KvResult)
    if (parts !== undefined) return this.#replyInParts(parts)
    if (outbox.isFull || this.#backend.turns.isSpent) return this.#pause()
  }

  async #replyInParts(parts: Iterable<unknown>): Promise<void> {
    const { socket, outbox } = this.#client
    for (const _ of parts) {
      if (socket.destroyed) return
      if (outbox.isFull || this.#backend.turns.isSpent) await this.#pause()
    }
  }

  /** Waits for the client to read the buffered replies, and yields to other clients. */
  async #pause(): Promise<void> {
    const { outbox } = this.#client
    const { turns } = this.#backend
    if (outbox.isFull) await outbox.send()
    if (turns.isSpent) await turns.next()
  }
}

/** Estimates the size of a write's reply, in bytes, from the current state. */
function expectedBytes(command: KvCommand, host: RespHost): number {
  if (!returnsValue(command)) return 0
  const bytesAt = (key: string): number => host.machine.state.get(key)?.value.length ?? 0
  // Most scripts return a number or the value of one of their keys.
  if (command.type === 'script') return command.keys.reduce((sum, key) => sum + bytesAt(key), ANSWERS_BYTES / 1024)
  // Transactions are not inspected. The fixed estimate allows only a few per run, as their replies may be large.
  return 'key' in command ? bytesAt(command.key) : ANSWERS_BYTES / 16
}

/**
 * Returns the error line for a write that exceeds the memory or size limit, or null. Checked up front, so that a
 * command that the log would reject doesn't fail the rest of its batch.
 */
function limitError(command: KvCommand, { room, settings: { commandBytes } }: RespHost): string | null {
  if (room.isFull && growthOf(command) > 0) return command.type === 'transaction' ? ABORTED_BY_MEMORY : NO_MEMORY
  const size = commandSize(command)
  return size > commandBytes ? `ERR command of ${size} bytes is larger than the limit of ${commandBytes}` : null
}

/**
 * Returns the key whose hash slot is used to redirect a cluster client, or an empty string if the command has no key.
 */
function firstKey(command: KvCommand): string {
  if (command.type === 'within') return firstKey(command.command)
  if (command.type === 'transaction') return command.commands.map(firstKey).find((key) => key !== '') ?? ''
  if ('key' in command) return command.key
  if (command.type === 'delete' || command.type === 'script') return command.keys[0] ?? ''
  return command.type === 'setMany' || command.type === 'setManyAbsent' ? (command.pairs[0]?.[0] ?? '') : ''
}
