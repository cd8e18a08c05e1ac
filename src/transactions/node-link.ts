// Connects a state machine with transactions to one node: checks that it can run there, and owns its caller and, while
// the node leads, its executor.
import type { NodeId, Term } from '../core/types.js'
import { isRaftError, RaftError, textOf } from '../base/errors.js'
import { refuse } from '../base/option-checks.js'
import { type RunningHost, throwIfAborted, type TransactionHost, type TransactionLayer } from '../node/layer-access.js'
import { rejectThrottled } from '../node/platform/retry-throttle.js'
import { Caller } from './calls/caller.js'
import { channelOf, decodeMessage } from './calls/messages.js'
import { encodeArguments, refuseOptionsAsInput, resolveOptions } from './calls/request.js'
import type { KeySettings } from './executor/batch-builder.js'
import { Executor } from './executor/executor.js'
import { refuseNestedCall, type TransactionTable } from './executor/transaction-table.js'
import { maxCallBytes, sizeLimitText } from './limits.js'
import { SAMPLE_BATCH } from './state/batch-format.js'
import { excessOfFields } from './state/top-level-fields.js'
import type { TransactionState } from './state/transaction-state.js'
import type { TransactionOptions } from './types.js'

/** The parts of a state machine with transactions. */
export interface Machine {
  readonly replicated: TransactionState
  readonly table: TransactionTable
  readonly keys: KeySettings
}

interface Running {
  readonly host: RunningHost
  readonly caller: Caller
}

export class NodeLink implements TransactionLayer {
  readonly #node: TransactionHost
  readonly #machine: Machine
  #running: Running | null = null
  #executor: Executor | null = null
  /** The channel's messages since the last turn. A receiver must neither send nor run the application's code. */
  #inbox: (readonly [from: NodeId, bytes: Uint8Array])[] = []

  constructor(node: TransactionHost, machine: Machine) {
    this.#node = node
    this.#machine = machine
  }

  /** @throws TypeError inside a transaction */
  call(transaction: string, input: unknown, options: TransactionOptions | undefined): Promise<unknown> {
    refuseNestedCall(transaction)
    const node = this.#node
    // Not async, like `propose`.
    try {
      if (options === undefined && !this.#machine.table.takesInput(transaction)) {
        refuseOptionsAsInput(transaction, input)
      }
      const resolved = resolveOptions(options)
      throwIfAborted(resolved)
      const encoded = encodeArguments(transaction, input, options?.idempotencyKey, maxCallBytes(node))
      // Last, because a getter in the arguments may have stopped the node.
      node.admit()
      return (this.#running as Running).caller.call(encoded, resolved)
    } catch (error) {
      // The node has counted a refusal for lack of space.
      if (!isRaftError(error, 'RAFT_NO_SPACE')) node.onFailed(error)
      return rejectThrottled(node.clock, error)
    }
  }

  check(): void {
    if (this.#machine.replicated.isMigratedByRun) {
      refuse('`run` has migrated this state outside the log: give the node a new state machine')
    }
    this.#checkCodec()
    this.#checkInitialState()
  }

  start(host: RunningHost): void {
    const caller = new Caller(this.#node, host, this.#machine.replicated)
    this.#running = { host, caller }
    this.#machine.replicated.listener = caller
    host.channels.listen(channelOf(this.#node.path), {
      take: (from, items) => {
        for (const bytes of items) this.#inbox.push([from, bytes])
        host.wake()
      },
      end: () => this.close(),
    })
  }

  endTurn(leaderTerm: Term | null): void {
    if (this.#running === null) return
    const { host, caller } = this.#running
    if (leaderTerm !== (this.#executor?.term ?? null)) {
      this.#executor?.close()
      const refuseLocal = caller.onRefusal.bind(caller)
      const context = { ...this.#machine, node: this.#node, host, refuseLocal }
      this.#executor = leaderTerm === null ? null : new Executor(leaderTerm, context)
    }
    if (this.#inbox.length > 0) this.#receive(this.#running)
    caller.endTurn(this.#executor)
    this.#executor?.endTurn()
  }

  close(): void {
    if (this.#running === null) return
    this.#running.caller.close()
    this.#running = null
    this.#executor?.close()
    this.#executor = null
    this.#inbox = []
    this.#machine.replicated.listener = null
  }

  #receive({ host, caller }: Running): void {
    const now = this.#node.clock.now()
    for (const [from, bytes] of this.#inbox.splice(0)) {
      const message = decodeMessage(bytes, now)
      if (message === null) host.warn('Unreadable message about transactions dropped', { peer: from }, 'bad request')
      else if (message.type === 'requests') {
        // The caller sends them again: to this leader, or after the first batch of a later term.
        if (message.term === this.#executor?.term) this.#executor.addRemote(from, message)
      } else if (message.caller === caller.id) {
        for (const number of message.numbers) caller.onRefusal(number, message.term, message.refusal)
      }
    }
  }

  /** A batch that the codec changes would stop every member, or silently lose its calls. */
  #checkCodec(): void {
    const advice =
      'remove the option codec, or use one that carries any plain object, such as msgpackCodec or jsonCodec'
    let decoded: Record<string, unknown> | null | undefined
    try {
      decoded = this.#node.roundTrip(SAMPLE_BATCH) as typeof decoded
    } catch (error) {
      const text = `the codec can't carry a batch of transactions (${textOf(error)}): ${advice}`
      throw new RaftError('RAFT_INVALID_OPTION', text, { cause: error })
    }
    if (Object.entries(SAMPLE_BATCH).every(([field, value]) => decoded?.[field] === value)) return
    refuse(`the codec changes a batch of transactions: ${advice}`)
  }

  #checkInitialState(): void {
    const { fields, record } = this.#machine.replicated
    const maxBytes = maxCallBytes(this.#node)
    if (fields.unset.size === 0) return
    let text: string
    try {
      text = fields.encodeNew(record.fields, maxBytes)
    } catch (error) {
      throw new RaftError('RAFT_INVALID_OPTION', `initialState can't enter the log: ${textOf(error)}`, { cause: error })
    }
    const bytes = excessOfFields(text, maxBytes)
    if (bytes === null) return
    const advice = 'start with empty collections, and fill them by transactions'
    refuse(`initialState takes ${bytes} bytes in the log, and ${sizeLimitText(maxBytes)}: ${advice}`)
  }
}
