// The processes of one run of the `transactions` profile. It starts each with a random release, makes calls on them,
// and records what they answer. It makes no decisions itself.
import { isRaftError } from '../../../../dist/base/errors.js'
import { decodeMessage, encodeMessage } from '../../../../dist/codec/message-codec.js'
import type { NodeId } from '../../../../dist/core/types.js'
import type { ApplyContext, StateMachine } from '../../../../dist/interfaces/state-machine.js'
import { ORIGIN, type Origin } from '../../../../dist/node/application/machine-tree.js'
import { combine } from '../../../../dist/state-machines/combine.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { Incarnation } from '../../../../dist/testing/cluster/incarnation.js'
import type { SimulatedProcess } from '../../../../dist/testing/cluster/simulated-process.js'
import type { MachineHost } from '../../../../dist/testing/world/machine-host.js'
import { TransactionError } from '../../../../dist/transactions/transaction-error.js'
import type { LayerRunOptions } from '../cluster-profile/run-layer.js'
import { type Answer, type Bank, type BankState, createBank, RUN_PATTERN, STAMPS } from './bank.js'
import { type CallRecord, describeCall, type Operation, type Outcome } from './call-record.js'
import type { TransactionSettings } from './transaction-settings.js'

type Machine = StateMachine<unknown, unknown>
export type TransactionCluster = Cluster<unknown, unknown, Machine>
export type Process = SimulatedProcess<unknown, unknown, Machine>
type Running = Incarnation<unknown, unknown, Machine>

export interface CallPlan {
  readonly bank: string
  /** Null for a linearizable read. */
  readonly operation: Operation | null
  readonly timeoutMs: number
  /** Aborts the call after this time. @defaultValue never */
  readonly abortMs?: number | undefined
  /** Lists the fields of the input in reverse, which doesn't make it another input. @defaultValue false */
  readonly isReversed?: boolean
}

/** No fault of this profile explains these. */
const UNEXPECTED_CODES = ['RAFT_INVALID_OPTION', 'RAFT_INVARIANT', 'RAFT_STATE_MACHINE', 'RAFT_TOO_LARGE']
/** How late a call may settle after its deadline, in ms. Nodes check deadlines at intervals. */
const DEADLINE_SLACK_MS = 50

export class Fleet {
  readonly cluster: TransactionCluster
  readonly bankNames: readonly string[]
  /** In call order. */
  readonly calls: CallRecord[] = []
  /** The log time of the first committed batch that holds each run of a transaction. */
  readonly runTimes: Map<string, number> = new Map()
  /** The member whose state has been changed behind its back, until its disk is wiped. */
  damagedId: NodeId | null = null
  /** Whether any member has been damaged. Until then, no member may skip effects or refuse a call as diverged. */
  wasDamaged = false
  /** Called after a member has applied an entry. */
  onApplied: ((process: Process) => void) | null = null
  readonly #settings: TransactionSettings
  readonly #banks = new WeakMap<Machine, ReadonlyMap<string, Bank>>()
  readonly #open = new Map<CallRecord, Running>()
  /** The number of fields in each member's last release. */
  readonly #fieldCounts = new Map<NodeId, number>()
  #momentCount = 0

  constructor(settings: TransactionSettings, random: SimulationRandom, options: LayerRunOptions) {
    const { shape, isCombined, bank } = settings
    this.#settings = settings
    this.bankNames = isCombined ? ['north', 'south'] : ['north']
    this.cluster = new Cluster<unknown, unknown, Machine>({
      shape,
      random,
      internals: options.internals,
      wrappers: options.wrappers,
      stateMachine: (host, { id }) => this.#createMachine(host, id),
      onCommand: (command, context) => this.#recordRuns(command, context),
      invariant: (machine, context) => this.#onApplied(machine, context),
      // Beside `apply`, a snapshot holds a release's new fields before the log does.
      digest: bank.apply === 'none' ? null : (machine) => this.#statesOf(machine).map(sharedPartOf),
      carry: (message) => decodeMessage(encodeMessage(message)),
      onIncarnation: ({ node }) => {
        node.on('fatal', ({ code, message }) => {
          if (code !== 'RAFT_DIVERGED' || node.id === this.damagedId) return
          this.cluster.invariants.fail('unexpected-end', `${node.id} has stopped with a healthy state: ${message}`)
        })
        return () => undefined
      },
      traceWriter: options.writerOf(shape),
    })
  }

  count(bucket: string): void {
    this.cluster.coverage.count(`transactions.${bucket}`)
  }

  /** Returns the banks of a process, by name; none while it is down. */
  banksOf({ current }: Process): ReadonlyMap<string, Bank> {
    return (current && this.#banks.get(current.stateMachine)) ?? new Map()
  }

  /** Returns whether a process has skipped effects, or has restored the snapshot of one that has. */
  hasSkipped(process: Process): boolean {
    const origins = this.banksOf(process)
      .values()
      .map((bank) => Reflect.get(bank, ORIGIN) as Origin)
    return origins.some(({ transactions }) => transactions?.skippedAt !== 0)
  }

  /** The calls for which a living process still waits. */
  get openCalls(): readonly CallRecord[] {
    for (const [call, { gate }] of this.#open) if (gate.isDead) this.#open.delete(call)
    return [...this.#open.keys()]
  }

  /** Makes a call if the process is up. Resolves with its outcome, or never if the process crashes first. */
  call(process: Process, plan: CallPlan): Promise<Outcome | null> {
    const { current } = process
    if (current === null || !process.isUp) return Promise.resolve(null)
    return new Promise((resolve) => {
      current.gate.enter('call', () => resolve(this.#invoke(current, plan)))
    })
  }

  async #invoke(running: Running, plan: CallPlan): Promise<Outcome | null> {
    const { cluster } = this
    const { node, number: incarnation, gate, pauseCount } = running
    const { bank, operation, timeoutMs } = plan
    const call: CallRecord = {
      bank,
      operation,
      node: node.id,
      incarnation,
      invokedAt: ++this.#momentCount,
      returnedAt: Infinity,
      outcome: null,
      isFromDamaged: false,
    }
    this.calls.push(call)
    this.#open.set(call, running)
    const latestMs = cluster.nowMs + timeoutMs / cluster.clockRates.slowest + DEADLINE_SLACK_MS
    const outcome = await this.#send(running, plan).catch((error: unknown) => this.#outcomeOfError(call, error))
    // A process that crashed during this event has told no client.
    if (gate.isDead) return null
    this.#open.delete(call)
    call.outcome = outcome
    call.returnedAt = ++this.#momentCount
    call.isFromDamaged = node.id === this.damagedId
    cluster.trace.record(cluster.nowMs, node.id, 'outcome', { call: describeCall(call) })
    for (const bucket of bucketsOf(operation, outcome)) this.count(bucket)
    if (cluster.nowMs > latestMs && running.pauseCount === pauseCount) {
      cluster.invariants.fail('call-deadline', `${describeCall(call)} settled after its deadline`)
    }
    return outcome
  }

  async #send({ node, stateMachine, gate }: Running, plan: CallPlan): Promise<Outcome> {
    const { operation, timeoutMs, abortMs, isReversed = false } = plan
    const bank = this.#banks.get(stateMachine)?.get(plan.bank) as Bank
    const abort = new AbortController()
    if (abortMs !== undefined) this.cluster.timeline.after(abortMs, () => gate.enter('call', () => abort.abort()))
    const options = { timeoutMs, signal: abort.signal }
    if (operation === null) {
      const query = (): Outcome => {
        const { books, journal } = bank.state
        const accounts = structuredClone(books.accounts)
        return { type: 'read', reading: { position: journal.length, openingCents: books.openingCents, accounts } }
      }
      return (await node.read(query, options)).value
    }
    const { name, key } = operation
    const fields = Object.entries(operation.input)
    const input = Object.fromEntries(isReversed ? fields.toReversed() : fields) as Operation['input']
    if (name === 'deposit') {
      const command = this.#settings.isCombined ? { part: plan.bank, command: input } : input
      return { type: 'returned', answer: (await node.propose(command, options)).result as Answer }
    }
    const transaction = bank.through(node)[name]
    if (transaction === undefined) return { type: 'rejected', code: 'notInRelease' }
    return { type: 'returned', answer: await transaction(input, { ...options, idempotencyKey: key ?? undefined }) }
  }

  #outcomeOfError(call: CallRecord, error: unknown): Outcome {
    if (error instanceof TransactionError && 'answer' in error) {
      return { type: 'threw', name: error.name, answer: error['answer'] as Answer }
    }
    if (isRaftError(error, 'RAFT_KEY_REUSED')) return { type: 'keyReused' }
    const isExpected = isRaftError(error) && !UNEXPECTED_CODES.includes(error.code)
    if (isExpected && (error.code !== 'RAFT_DIVERGED' || this.wasDamaged)) {
      return { type: error.outcome === 'unknown' ? 'unknown' : 'rejected', code: error.code }
    }
    this.cluster.invariants.fail('call-error', `${describeCall(call)} rejected with ${String(error)}`)
    return { type: 'unknown', code: 'unexpected' }
  }

  #createMachine(host: MachineHost, id: NodeId): Machine {
    const banks = new Map(this.bankNames.map((name) => [name, createBank(host, name, this.#settings.bank)]))
    const [first] = [...banks.values()] as [Bank]
    const machine = (this.#settings.isCombined ? combine(Object.fromEntries(banks)) : first) as Machine
    this.#banks.set(machine, banks)
    const fieldCount = STAMPS.filter((stamp) => stamp in first.state).length
    if (fieldCount < (this.#fieldCounts.get(id) ?? 0)) this.count('rollback')
    this.#fieldCounts.set(id, fieldCount)
    return machine
  }

  #statesOf(machine: Machine): readonly BankState[] {
    return [...(this.#banks.get(machine)?.values() ?? [])].map(({ state }) => state)
  }

  #recordRuns(command: unknown, { timestamp }: ApplyContext): void {
    for (const [run] of JSON.stringify(command).matchAll(RUN_PATTERN)) this.runTimes.getOrInsert(run, timestamp)
  }

  #onApplied(machine: Machine, { index }: ApplyContext): void {
    if (this.cluster.invariants.resultAt(index)?.result === false) this.count('voidBatch')
    const process = this.cluster.processes.find(({ current }) => current?.stateMachine === machine) as Process
    if (!this.wasDamaged && this.hasSkipped(process)) {
      this.cluster.invariants.fail('same-states', `${process.id} has skipped effects, although no state was damaged`)
    }
    this.onApplied?.(process)
  }
}

function bucketsOf(operation: Operation | null, outcome: Outcome): readonly string[] {
  if (!('code' in outcome)) return [`answered.${operation?.name === 'deposit' ? 'command' : outcome.type}`]
  // Only the failures of transactions count, and not a call of one that the caller's release lacks.
  const isTransaction = operation !== null && operation.name !== 'deposit' && outcome.code.startsWith('RAFT_')
  return isTransaction ? [outcome.type, `${outcome.type}.${outcome.code}`] : []
}

/** Returns the fields that every release has. */
export function sharedPartOf({ books, journal }: BankState): BankState {
  return { books, journal }
}
