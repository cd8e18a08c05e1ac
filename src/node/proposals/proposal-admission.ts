// Admission control for proposals. Rejects anything that could never be appended or forwarded, and anything beyond
// `limits.uncommittedBytes` in total, or beyond the overload limit. A rejected proposal has no effect.
import { entryOverheadBytes } from '../../codec/entries-field.js'
import { messageOverheadBytes } from '../../codec/message-codec.js'
import { MAX_COMMANDS_PER_MESSAGE } from '../../codec/field.js'
import { RaftError } from '../../base/errors.js'
import type { LogBudget } from '../log/log-budget.js'
import type { OverloadLimit } from './overload-limit.js'
import { tooLarge } from './proposal-errors.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Maximum number of pending calls, regardless of their size. */
export const MAX_PENDING_PROPOSALS = 262_144

export class Admission {
  readonly #runtime: NodeRuntime
  readonly #budget: LogBudget
  readonly #overload: OverloadLimit

  constructor(runtime: NodeRuntime, budget: LogBudget, overload: OverloadLimit) {
    this.#runtime = runtime
    this.#budget = budget
    this.#overload = overload
  }

  /** Checks one call, and returns its payload in bytes. @throws RaftError RAFT_TOO_LARGE, RAFT_OVERLOADED */
  admit(commands: readonly Uint8Array[], pendingCount: number, timeoutMs: number): number {
    const { settings, state } = this.#runtime
    const { commandBytes } = settings.limits
    let sizeBytes = 0
    for (const { length } of commands) {
      if (length > commandBytes) {
        throw tooLarge(`a command has ${length} bytes and limits.commandBytes is ${commandBytes}`)
      }
      sizeBytes += length
    }
    if (state.role !== 'leader' && commands.length > 1) this.#checkForward(commands.length, sizeBytes)
    this.requireCapacity(sizeBytes, pendingCount, timeoutMs)
    return sizeBytes
  }

  /** Checks that a proposal of `sizeBytes` fits within the limits. @throws RaftError RAFT_OVERLOADED, RAFT_TOO_LARGE */
  requireCapacity(sizeBytes: number, pendingCount: number, timeoutMs: number): void {
    const { state, settings } = this.#runtime
    const { limits } = settings
    const budget = this.#budget
    const isLeader = state.role === 'leader'
    if (sizeBytes > limits.uncommittedBytes) {
      throw tooLarge(`the commands have ${sizeBytes} bytes and limits.uncommittedBytes is ${limits.uncommittedBytes}`)
    }
    const fits = sizeBytes <= budget.proposableBytes(isLeader) && pendingCount < MAX_PENDING_PROPOSALS
    // Every write passes here, so spare it the call while there is no overload limit.
    const { limitBytes } = this.#overload
    const isLimited = limitBytes !== null
    if (fits && (!isLimited || sizeBytes <= this.#overload.capacityBytes(timeoutMs))) return
    this.#overload.refused(!fits)
    const limit = isLimited
      ? `, and at the current speed only ${limitBytes} are admitted with a timeout of ${Math.round(this.#overload.limitTimeoutMs)} ms`
      : ''
    const stall = this.#runtime.applyDelay
    throw new RaftError(
      'RAFT_OVERLOADED',
      `${stall === null ? '' : `${stall}; `}${pendingCount} proposals wait, ${budget.unappliedEntries} entries are not applied, and ` +
        `${budget.usedBytes(isLeader)} bytes of limits.uncommittedBytes, ${limits.uncommittedBytes}, are in use${limit}: ` +
        'propose again when writable() resolves',
    )
  }

  #checkForward(count: number, sizeBytes: number): void {
    const { maxMessageBytes } = this.#runtime.options.transport
    const neededBytes = forwardBytes(count, sizeBytes)
    if (count <= MAX_COMMANDS_PER_MESSAGE && neededBytes <= maxMessageBytes) return
    throw tooLarge(
      `this node passes commands on to the leader in one message of at most ${MAX_COMMANDS_PER_MESSAGE} commands and ` +
        `${maxMessageBytes} bytes, and these ${count} need ${neededBytes} bytes`,
    )
  }
}

/** Size of a message that sends `count` commands with that total payload to the leader, in bytes. */
export function forwardBytes(count: number, sizeBytes: number): number {
  return messageOverheadBytes + count * entryOverheadBytes + sizeBytes
}
