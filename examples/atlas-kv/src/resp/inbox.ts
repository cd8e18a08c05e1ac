// The input side of one client: it buffers incoming bytes and turns them into steps, a batch at a time. It doesn't run them.
// The socket is paused when the client sends faster than it is served (H93), unless the client doesn't read until it has
// sent everything.
import type { Socket } from 'node:net'
import type { TurnBudget } from '../node/turn-budget.js'
import type { Arguments } from './arguments.js'
import type { Backlog } from './backlog.js'
import { commandStep, flagsOf, NOT_LOGGED_IN } from './command-table.js'
import { InputQueue } from './input-queue.js'
import { ARGUMENT_COST, BATCH_BYTES, BATCH_COMMANDS, INPUT_BYTES } from './limits.js'
import { parserLimits, RefusedCommand, RespParser, UNAUTHENTICATED_LIMITS } from './parser.js'
import { BUSY, NO_MEMORY } from './raft-errors.js'
import type { Session } from './session.js'
import { refusalStep, type Step } from './step.js'

/** Maximum bytes of commands rejected in one pass, which takes under a millisecond. */
const REFUSED_BYTES: number = 128 * 1024
/** Weight of a rejected command towards the batch limit, relative to a normal command. */
const REFUSAL_COST = 1 / 16

interface InboxOptions {
  readonly socket: Socket
  readonly session: Session
  readonly backlog: Backlog
  readonly turns: TurnBudget
}

/** The commands of one batch. */
export interface ParsedBatch {
  readonly steps: readonly Step[]
  /** Memory used by the commands. */
  readonly bytes: number
  /** The error that broke the stream after these commands, or null. */
  readonly error: unknown
}

export class Inbox {
  readonly #options: InboxOptions
  readonly #parser: RespParser
  /** The input that follows the parser's, once the parser holds INPUT_BYTES. */
  readonly #overflow = new InputQueue()
  #isReadingAhead = false
  #hasInput = false
  #again: Arguments | null = null
  /** Whether the batch being parsed contains a write. */
  #hasWrites = false
  /** Whether the batch being parsed has waited too long. */
  #isLate = false

  constructor(options: InboxOptions) {
    this.#options = options
    const { session } = options
    const refusalOf = (name: Buffer): string | null => this.#refusalOf(name)
    const usual = { ...parserLimits(session.host.settings.commandBytes), refusalOf }
    this.#parser = new RespParser(() => (session.identity === null ? UNAUTHENTICATED_LIMITS : usual))
  }

  /** Whether `takeBatch` may find a command. */
  get hasInput(): boolean {
    return this.#hasInput || this.#overflow.sizeBytes > 0
  }

  get isWithinCommand(): boolean {
    return this.#parser.isWithinCommand
  }

  /** Approximate memory used by input that hasn't been parsed yet. */
  get heldBytes(): number {
    return this.#parser.heldBytes + this.#overflow.sizeBytes
  }

  get #waitingBytes(): number {
    return this.#parser.waitingBytes + this.#overflow.sizeBytes
  }

  get #isFull(): boolean {
    return this.#waitingBytes > INPUT_BYTES && !this.#isReadingAhead
  }

  /**
   * Buffers incoming bytes, and pauses the socket if too many are unparsed.
   * @param now - monotonic time, in ms
   */
  receive(chunk: Buffer, now: number): void {
    const { socket, backlog } = this.#options
    if (this.#isReadingAhead) backlog.markBulkLoad()
    backlog.add(chunk.length, now)
    if (this.#overflow.sizeBytes > 0 || this.#waitingBytes > INPUT_BYTES) this.#overflow.push(chunk)
    else this.#parser.push(chunk)
    this.#hasInput = true
    if (this.#isFull) socket.pause()
  }

  /** Lifts the limit on unparsed input until `stopReadingAhead`. The memory limit of all clients still applies. */
  readAhead(): void {
    this.#isReadingAhead = true
    // The input is waiting for the client to read its replies, which is no sign of overload.
    this.#options.backlog.markBulkLoad()
    this.resume()
  }

  stopReadingAhead(): void {
    this.#isReadingAhead = false
    if (this.#isFull) this.#options.socket.pause()
  }

  /** Resumes a paused socket if the unparsed input is within the limit. */
  resume(): void {
    const { socket, backlog } = this.#options
    if (this.#isFull || !socket.isPaused()) return
    backlog.resume()
    socket.resume()
  }

  /** Requeues the last command of the previous batch as the first command of the next. */
  putBack(command: Arguments): void {
    this.#again = command
    this.#hasInput = true
  }

  /**
   * Parses the next batch of commands.
   * @param writeShare - maximum number of writes. The rest stay unparsed, which makes them cheaper to reject if it
   * comes to that.
   */
  takeBatch(writeShare: number): ParsedBatch {
    const { session, backlog, turns } = this.#options
    const steps: Step[] = []
    let bytes = 0
    let writesLeft = writeShare
    this.#refillParser()
    this.#hasWrites = false
    this.#isLate = backlog.beginBatch(this.#waitingBytes)
    try {
      for (let taken = 0; taken < BATCH_COMMANDS && bytes < BATCH_BYTES;) {
        const command = this.#again ?? this.#parser.next()
        this.#again = null
        if (command === null) break
        session.host.counters.commandsProcessed += 1
        if (command instanceof RefusedCommand) {
          taken += REFUSAL_COST * this.#refuse(command, steps)
          if (turns.isSpent) break
          continue
        }
        taken += 1
        for (const arg of command) bytes += arg.length + ARGUMENT_COST
        const step = commandStep(command, session)
        steps.push(step)
        this.#hasWrites ||= step.kind === 'write'
        // Commands after a call are parsed with the limits in force by then.
        if (step.kind === 'call' || (step.kind === 'answer' && step.isLast === true)) break
        if (step.kind === 'write' && (step.isLastOfBatch === true || --writesLeft <= 0)) break
        // End the batch here: commands that arrived later may be on time even if this batch is late.
        if (backlog.isLater(this.#waitingBytes)) break
      }
      return { steps, bytes, error: null }
    } catch (error) {
      return { steps, bytes, error }
    } finally {
      this.#hasInput = this.#parser.hasRest || (steps.length > 0 && this.#waitingBytes > 0)
    }
  }

  #refillParser(): void {
    while (this.#parser.waitingBytes < BATCH_BYTES) {
      const block = this.#overflow.shift()
      if (block === undefined) return
      this.#parser.push(block)
    }
  }

  /** Rejects a command, and the following commands that fail for the same reason. Returns how many were rejected. */
  #refuse({ line }: RefusedCommand, steps: Step[]): number {
    const { session, backlog } = this.#options
    session.transaction.markFailed()
    const lateBytes = this.#isLate && line === BUSY ? backlog.lateBytes(this.#waitingBytes) : 0
    const more = lateBytes > 0 ? this.#parser.skipSimilar(Math.min(lateBytes, REFUSED_BYTES)) : 0
    session.host.counters.commandsProcessed += more
    addRefusals(steps, session.identity === null ? NOT_LOGGED_IN : line, 1 + more)
    // Check again, because commands that arrived later may still be on time.
    if (this.#isLate) this.#isLate = backlog.beginBatch(this.#waitingBytes)
    return 1 + more
  }

  /**
   * Returns the error for a command that is certain to be rejected, or null. Such commands aren't parsed, or an
   * overloaded server would spend all its time on rejections. When memory is full, an earlier write in the batch may
   * still free some.
   */
  #refusalOf(name: Buffer): string | null {
    if (this.#isLate && flagsOf(name).includes('write')) return BUSY
    const isFull = !this.#hasWrites && this.#options.session.host.room.isFull
    return isFull && flagsOf(name).includes('denyoom') ? NO_MEMORY : null
  }
}

/** Adds rejections to the batch, merging consecutive identical ones into one step. */
function addRefusals(steps: Step[], line: string, count: number): void {
  const last = steps.at(-1)
  if (last?.kind === 'answer' && last.refusals?.line === line) last.refusals.count += count
  else steps.push(refusalStep(line, count))
}
