// The clients that call transactions in a simulation, with `through` as an application would. A call with an idempotency
// key is retried on any node while its outcome is unknown.
import { isRaftError } from '../../base/errors.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import type { Caller } from '../../transactions/calls/caller.js'
import { type Outcome, OUTCOMES } from '../../transactions/state/batch-format.js'
import type { TransactionOptions } from '../../transactions/types.js'
import type { CallAction } from '../base/calls.js'
import type { SimulationRandom } from '../base/prng.js'
import type { CallLog } from '../checkers/call-log.js'
import type { CallRecord } from '../checkers/history.js'
import { TransactionChecker } from '../checkers/transaction-checker.js'
import type { Cluster } from '../cluster/cluster.js'
import type { Incarnation } from '../cluster/incarnation.js'
import { print } from '../states/difference.js'
import { refuseUnknownTransaction, transactionsOf } from '../states/transactions.js'

type AnyCluster = Cluster<unknown, unknown, AnyStateMachine>
type Node = Incarnation<unknown, unknown, AnyStateMachine>

interface Through {
  through(node: object): Readonly<Record<string, (input: unknown, options: TransactionOptions) => Promise<unknown>>>
}

/** One step of the workload, with its retries. */
interface Step {
  readonly client: number
  readonly action: CallAction
  readonly attempts: CallRecord[]
}

/** How often a client checks whether to retry, in ms. It polls, because a call on a crashed node never settles. */
const RETRY_INTERVAL_MS = 250
const MAX_ATTEMPTS = 4
/** The client of a retry, which the report doesn't list as a call of its own. */
const RETRY_CLIENT = -1

export class TransactionClients {
  readonly checker: TransactionChecker
  readonly #cluster: AnyCluster
  readonly #timeoutMs: number
  readonly #retryRandom: SimulationRandom
  readonly #runRandom: SimulationRandom
  /** The steps that may still be retried. */
  readonly #unresolved = new Set<Step>()
  /** The attempts that got an outcome from the log. */
  readonly #answered = new Set<CallRecord>()
  /** The attempts of each step, by the first. */
  readonly #attempts = new Map<CallRecord, readonly CallRecord[]>()
  #isRetrying = true

  constructor(cluster: AnyCluster, random: SimulationRandom, timeoutMs: number) {
    this.checker = new TransactionChecker(cluster.invariants)
    this.#cluster = cluster
    this.#timeoutMs = timeoutMs
    this.#retryRandom = random.fork('retries')
    this.#runRandom = random.fork('transactions')
  }

  get isIdle(): boolean {
    return this.#unresolved.size === 0
  }

  /** Call it before each node starts. */
  attach({ node, stateMachine, gate, clock }: Node): void {
    const sources = () => ({ nowMs: clock.wallTime(), random: this.#runRandom })
    this.checker.attach({ id: node.id, gate, machine: stateMachine, sources })
  }

  /** @throws RaftError RAFT_INVALID_OPTION if there is no such transaction */
  call(node: Node | null, client: number, action: CallAction): void {
    this.#attempt(node, { client, action, attempts: [] })
  }

  endRetries(): void {
    this.#isRetrying = false
  }

  /** Returns a call with the outcome of the retry that was answered, if there is one. */
  withRetries(first: CallRecord): CallRecord {
    const answered = this.#attempts.get(first)?.find((attempt) => this.#answered.has(attempt))
    return answered === undefined ? first : { ...answered, client: first.client, invokedMs: first.invokedMs }
  }

  #attempt(node: Node | null, step: Step): void {
    node?.gate.enter('call', () => {
      const { client, action, attempts } = step
      const { history, nowMs } = this.#cluster
      const caller = {
        client: attempts.length === 0 ? client : RETRY_CLIENT,
        node: node.node.id,
        incarnation: node.number,
      }
      const record = history.begin({ ...caller, input: action, commands: [], isRead: false, isOnce: true }, nowMs)
      if (attempts.push(record) === 1) this.#attempts.set(record, attempts)
      this.#trace('invoke', record)
      this.#send(node, action, record)
      if (action.idempotencyKey !== undefined) this.#retryLater(step)
    })
  }

  #send({ node, stateMachine }: Node, { transaction, input, idempotencyKey }: CallAction, record: CallRecord): void {
    const transactions = transactionsOf(stateMachine)
    const { layer, name } =
      transactions.get(transaction) ?? refuseUnknownTransaction(transaction, [...transactions.keys()])
    const caller = layer.replicated.listener as Caller | null
    const lastNumber = caller?.lastNumber
    const call = (layer.stateMachine as Through).through(node)[name]
    const promise = call?.(input, { idempotencyKey, timeoutMs: this.#timeoutMs }) as Promise<unknown>
    const log = this.checker.logOf(layer)
    const sent = { record, text: `${transaction}(${print(input)})`, key: idempotencyKey, isAnswered: false }
    // A call that is refused at once gets no number.
    const id = caller === null || caller.lastNumber === lastNumber ? null : log.sent(caller.id, caller.lastNumber, sent)
    promise.then(
      (result) => this.#onAnswer(record, { log, id }, OUTCOMES.returned, result),
      (error: unknown) => {
        if (id !== null && !isRaftError(error)) this.#onAnswer(record, { log, id }, OUTCOMES.threw, error)
        else if (isRaftError(error, 'RAFT_KEY_REUSED')) this.#onAnswer(record, { log, id }, OUTCOMES.keyReused, error)
        else this.#onFailure(record, error)
      },
    )
  }

  #onAnswer(
    record: CallRecord,
    { log, id }: { log: CallLog; id: string | null },
    outcome: Outcome,
    value: unknown,
  ): void {
    if (record.outcome !== 'open') return
    const { history, nowMs } = this.#cluster
    const index = log.answered(id as string, outcome, value)
    history.called(record, { index, value, hasReturned: outcome === OUTCOMES.returned }, nowMs)
    this.#answered.add(record)
    this.#onEnd(record)
  }

  #onFailure(record: CallRecord, error: unknown): void {
    if (record.outcome !== 'open') return
    const { history, nowMs } = this.#cluster
    // That is how a call is refused before the version `since`.
    if (isRaftError(error, 'RAFT_VERSION') && error.retryable) history.refused(record, error, nowMs)
    else history.failed(record, error, nowMs)
    this.#onEnd(record)
  }

  #onEnd(record: CallRecord): void {
    const { outcome, errorCode } = record
    this.#trace('return', record)
    this.#cluster.coverage.count(`call.transaction.${outcome}${errorCode === null ? '' : `.${errorCode}`}`)
  }

  #retryLater(step: Step): void {
    this.#unresolved.add(step)
    this.#cluster.timeline.after(RETRY_INTERVAL_MS, () => {
      const { attempts } = step
      const last = attempts.at(-1) as CallRecord
      this.#unresolved.delete(step)
      if (!this.#isRetrying || this.#answered.has(last) || attempts[0]?.outcome === 'rejected') return
      const running = this.#cluster.processes.filter(({ isUp, isPaused }) => isUp && !isPaused)
      if (last.outcome === 'open' || running.length === 0) return this.#retryLater(step)
      if (attempts.length === MAX_ATTEMPTS) return
      this.#cluster.coverage.count('call.transaction.retry')
      this.#attempt(this.#retryRandom.pick(running).current, step)
    })
  }

  #trace(kind: string, { node, number, client, outcome, indexes, errorCode }: CallRecord): void {
    const { trace, nowMs } = this.#cluster
    trace.record(nowMs, node, kind, { call: number, client, outcome, index: indexes[0] ?? 0, errorCode })
  }
}
