// The clients of the `transactions` profile. They make bursts of calls on any process without awaiting them, and repeat
// operations that have a key, above all those whose outcome they don't know.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import { ACCOUNTS, STAMPS } from './bank.js'
import type { Operation } from './call-record.js'
import type { CallPlan, Fleet, Process } from './fleet.js'
import { type TransactionSettings, UNIT_MS } from './transaction-settings.js'

/** The longest time limit of a call, in ms. It outlasts most faults, so that a call can meet several leaders. */
export const LONGEST_TIMEOUT_MS = 30 * UNIT_MS

const READ_RATIO = 0.2
/** Each command voids the batch behind it, so more of them would starve the transactions. */
const COMMAND_RATIO = 0.08
const MAX_BURST = 4
const MAX_RETRIES = 3
const REPEATED_COUNT = 30

export class Clients {
  readonly #fleet: Fleet
  readonly #settings: TransactionSettings
  readonly #random: SimulationRandom
  readonly #keyed: Operation[] = []
  #operationCount = 0
  /** Counts the calls of `end`, after which the timers that were set before it do nothing. */
  #endCount = 0

  constructor(fleet: Fleet, settings: TransactionSettings, random: SimulationRandom) {
    this.#fleet = fleet
    this.#settings = settings
    this.#random = random
  }

  begin(): void {
    this.#later(this.#random.between(0, 2 * this.#settings.burstIntervalMs), () => {
      const process = this.#pickProcess()
      for (let left = this.#random.integer(1, MAX_BURST); left > 0; left--) this.#act(process)
      this.begin()
    })
  }

  end(): void {
    this.#endCount += 1
  }

  /** Makes a call that has a key and no effects, and so fits any state. */
  inquire(process: Process, bank: string): void {
    const operation = this.createOperation(bank, 'inquire')
    const keyed = { ...operation, key: `key-${operation.input.operation}` }
    this.#keyed.push(keyed)
    this.#callWithRetries(process, keyed, 0)
  }

  /** Repeats the latest operations that have a key, which reveals the outcomes that the cluster has kept for them. */
  repeatLatest(): void {
    for (const operation of this.#keyed.slice(-REPEATED_COUNT)) this.#callWithRetries(this.#pickProcess(), operation, 0)
  }

  /** Returns a new operation without a key. */
  createOperation(bank: string, name: Operation['name']): Operation {
    const random = this.#random
    const [from = 'ann', to = 'bob'] = random.shuffle(ACCOUNTS)
    const input = { operation: ++this.#operationCount, from, to, cents: random.integer(1, 60) }
    return { bank, name, input, key: null }
  }

  #act(process: Process): void {
    const random = this.#random
    const fleet = this.#fleet
    const bank = random.pick(fleet.bankNames)
    if (random.chance(READ_RATIO)) return void fleet.call(process, this.#planOf(bank, null))
    const isCommand = this.#settings.bank.apply !== 'none' && random.chance(COMMAND_RATIO)
    const name = random.pick(['transfer', 'transfer', 'transfer', 'transfer', 'inquire', random.pick(STAMPS)] as const)
    const operation = this.createOperation(bank, isCommand ? 'deposit' : name)
    if (isCommand || !random.chance(this.#settings.keyRatio)) {
      return void fleet.call(process, this.#planOf(bank, operation))
    }
    // A few operations wrongly take the key of a recent one.
    const recent = this.#keyed.at(-random.integer(1, 5))
    const key = recent !== undefined && random.chance(0.05) ? recent.key : `key-${operation.input.operation}`
    const keyed = { ...operation, key }
    this.#keyed.push(keyed)
    this.#callWithRetries(process, keyed, MAX_RETRIES)
    // A concurrent duplicate may share a batch with the original.
    if (random.chance(0.15)) this.#callWithRetries(random.pick([process, this.#pickProcess()]), keyed, 0)
  }

  #callWithRetries(process: Process, operation: Operation, retryCount: number): void {
    const random = this.#random
    let isAnswered = false
    void this.#fleet.call(process, this.#planOf(operation.bank, operation)).then((outcome) => {
      isAnswered = outcome !== null && !('code' in outcome)
    })
    if (retryCount === 0) return
    // The client doesn't wait for the call to end, because a crashed process never tells it. It may also lose an answer.
    this.#later(UNIT_MS * random.between(0.2, random.pick([2, 10])), () => {
      if (!isAnswered || random.chance(0.2)) this.#callWithRetries(this.#pickProcess(), operation, retryCount - 1)
    })
  }

  #planOf(bank: string, operation: Operation | null): CallPlan {
    const random = this.#random
    const drawShortMs = (): number => UNIT_MS * random.between(0.01, random.pick([0.1, 1]))
    return {
      bank,
      operation,
      timeoutMs: random.chance(0.1) ? drawShortMs() : random.pick([3 * UNIT_MS, LONGEST_TIMEOUT_MS]),
      abortMs: random.chance(0.08) ? drawShortMs() : undefined,
      isReversed: random.chance(0.5),
    }
  }

  /** Mostly picks a member, but a client may also reach a process that has been removed, or not yet added. */
  #pickProcess(): Process {
    const { cluster } = this.#fleet
    const members = cluster.processes.filter(({ id, isUp }) => isUp && isMember(cluster, id))
    return this.#random.pick(members.length > 0 && this.#random.chance(0.9) ? members : cluster.processes)
  }

  #later(delayMs: number, act: () => void): void {
    const endCount = this.#endCount
    this.#fleet.cluster.timeline.after(delayMs, () => {
      if (this.#endCount === endCount) act()
    })
  }
}
