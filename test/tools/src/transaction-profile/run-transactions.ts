// One run of the `transactions` profile: calls among faults, a recovery, perhaps a damaged member, and then the check of
// every answer against the final state.
import { isDeepStrictEqual } from 'node:util'
import { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { canMakeProgress, isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import { expectAgreement, stopAll } from '../../../../dist/testing/liveness/final-checks.js'
import { expectSettledMembership, healAll } from '../../../../dist/testing/liveness/liveness.js'
import type { LayerRunOptions } from '../cluster-profile/run-layer.js'
import { Nemesis } from '../swarm/nemesis.js'
import { type BankState, NEWEST_VERSION, STAMPS } from './bank.js'
import { type CallRecord, describeCall, type Outcome } from './call-record.js'
import { Clients, LONGEST_TIMEOUT_MS } from './clients.js'
import { damageAndReplace } from './damage.js'
import { countFaultsInFlight } from './fault-coverage.js'
import { Fleet, type Process, sharedPartOf, type TransactionCluster } from './fleet.js'
import { FreeSpace } from './free-space.js'
import { checkHistory } from './history-checker.js'
import { drawTransactionSettings, type TransactionSettings, UNIT_MS } from './transaction-settings.js'

/** The time within which every member must serve once the faults have ended, in ms. */
const RECOVERY_MS = 60 * UNIT_MS

/** Runs one seed, and returns the cluster with the checkers' findings. */
export async function runTransactions(seed: bigint, options: LayerRunOptions): Promise<TransactionCluster> {
  const run = new TransactionRun(new SimulationRandom(seed), options)
  await run.injectFaults()
  await run.recover()
  await run.restartMember()
  await run.damage()
  await run.loseRequest()
  await run.check()
  return run.cluster
}

class TransactionRun {
  readonly cluster: TransactionCluster
  readonly #settings: TransactionSettings
  readonly #random: SimulationRandom
  readonly #fleet: Fleet
  readonly #clients: Clients
  readonly #space = new FreeSpace()
  /** Whether a snapshot has spread a wrong value, after which nothing can be expected. */
  #isExcused = false

  constructor(random: SimulationRandom, options: LayerRunOptions) {
    const settings = drawTransactionSettings(random.fork('transactions'))
    const wrappers = settings.reportsSpace ? this.#space.wrap(options.wrappers) : options.wrappers
    this.#settings = settings
    this.#random = random
    this.#fleet = new Fleet(settings, random, { ...options, wrappers })
    this.#clients = new Clients(this.#fleet, settings, random.fork('clients'))
    this.cluster = this.#fleet.cluster
    countFaultsInFlight(this.#fleet)
    if (settings.isCombined) this.#fleet.count('combined')
  }

  async injectFaults(): Promise<void> {
    const { cluster } = this
    const { links, disk, durationMs, reportsSpace, bank } = this.#settings
    const random = this.#random.fork('operator')
    const nemesis = new Nemesis(cluster, this.#settings.nemesis, this.#random.fork('nemesis'))
    cluster.startAll()
    this.#clients.begin()
    await cluster.untilBootstrapped()
    cluster.setLinks(links)
    cluster.setDisks(disk)
    nemesis.begin()
    // The version of a `combine` counts the upgrades of all its parts.
    const stepCount = this.#fleet.bankNames.length * NEWEST_VERSION
    for (let step = 1; step <= stepCount; step++) {
      await this.#wait(durationMs / stepCount)
      if (bank.apply !== 'none') cluster.inject({ type: 'upgrade', maxVersion: step + 1 })
      if (reportsSpace && random.chance(0.5)) this.#space.change(cluster.ids, random)
    }
    nemesis.end()
    this.#clients.end()
    cluster.changes.end()
  }

  async recover(): Promise<void> {
    this.#space.free()
    healAll(this.cluster)
    await expectSettledMembership(this.cluster, UNIT_MS)
    await this.#expectService('the faults ended')
  }

  /** The first call of a restarted member must be answered, although the same leader has taken its earlier ones. */
  async restartMember(): Promise<void> {
    const { cluster } = this
    if (!this.#isRunning) return
    const process = this.#random.fork('restart').pick(this.#members)
    cluster.inject({ type: 'crash', node: process.id })
    cluster.inject({ type: 'restart', node: process.id })
    await this.#expectService(`${process.id} was restarted`, 'reads')
    await this.#expectAnswer(process, 'its first call after a restart')
  }

  async damage(): Promise<void> {
    const settings = this.#settings
    if (settings.damaged === null || !this.#isRunning) return
    const random = this.#random.fork('damage')
    this.#isExcused = !(await damageAndReplace({ fleet: this.#fleet, clients: this.#clients, settings, random }))
    await this.#expectService('the damaged member was replaced')
  }

  /** A call whose request is lost must be answered, although the request of a later call arrives first. */
  async loseRequest(): Promise<void> {
    const { cluster } = this
    const { leader } = cluster
    const process = this.#members.find((member) => member !== leader)
    if (!this.#isRunning || leader === null || process === undefined) return
    cluster.inject({ type: 'cut', from: process.id, to: leader.id })
    cluster.timeline.after(1, () => {
      cluster.inject({ type: 'heal' })
      void this.#transfer(process)
    })
    await this.#expectAnswer(process, 'a call whose request was lost')
  }

  async check(): Promise<void> {
    const { cluster } = this
    const fleet = this.#fleet
    if (this.#isExcused) return
    this.#clients.repeatLatest()
    await cluster.run(cluster.nowMs + 2 * LONGEST_TIMEOUT_MS, () => fleet.openCalls.length === 0)
    const [open] = fleet.openCalls
    if (open !== undefined) cluster.invariants.fail('call-settles', `${describeCall(open)} never settled`)
    await expectAgreement(cluster, { withinMs: RECOVERY_MS, query: () => null })
    if (this.#isRunning) for (const name of fleet.bankNames) this.#checkBank(name)
    await stopAll(cluster)
  }

  /** False after a violation or an excuse, and if the faults have left the members without a quorum. */
  get #isRunning(): boolean {
    const { cluster } = this
    return cluster.invariants.violation === null && !this.#isExcused && canMakeProgress(cluster, cluster.soundIds)
  }

  get #members(): readonly Process[] {
    return this.cluster.processes.filter(({ id }) => isMember(this.cluster, id))
  }

  /** Runs until each member has answered a read of each bank, and by default a transaction. */
  async #expectService(when: string, kinds: 'reads' | 'all' = 'all'): Promise<void> {
    const { cluster } = this
    const fleet = this.#fleet
    const endMs = cluster.nowMs + RECOVERY_MS
    const served = new Set<Process>()
    const waiting = (): readonly Process[] => this.#members.filter((process) => !served.has(process))
    const probe = async (process: Process): Promise<void> => {
      const plans = fleet.bankNames.flatMap((bank) => {
        const operations = kinds === 'all' ? [null, this.#clients.createOperation(bank, 'transfer')] : [null]
        return operations.map((operation) => ({ bank, operation, timeoutMs: 2 * UNIT_MS }))
      })
      const outcomes = await Promise.all(plans.map((plan) => fleet.call(process, plan)))
      if (outcomes.every((outcome) => outcome !== null && !('code' in outcome))) served.add(process)
    }
    while (this.#isRunning && waiting().length > 0 && cluster.nowMs < endMs) {
      for (const process of waiting()) void probe(process)
      await this.#wait(2 * UNIT_MS, () => waiting().length === 0)
    }
    const [stuck] = waiting()
    if (!this.#isRunning || stuck === undefined) return
    const lastCalls = fleet.calls.filter(({ node }) => node === stuck.id).slice(-2)
    const problem = `${stuck.id} doesn't serve ${RECOVERY_MS} ms after ${when}`
    cluster.invariants.fail('liveness', `no liveness: ${problem}: ${lastCalls.map(describeCall).join(', and ')}`)
  }

  /** Makes a call, whose outcome must not be unknown unless the leader changes. */
  async #expectAnswer(process: Process, what: string): Promise<void> {
    const { invariants } = this.cluster
    const { leaderChanges } = invariants
    let outcome = null as Outcome | null
    void this.#transfer(process).then((given) => {
      outcome = given
    })
    await this.#wait(RECOVERY_MS, () => outcome !== null)
    if (outcome?.type === 'unknown' && invariants.leaderChanges === leaderChanges) {
      invariants.fail('known-outcome', `${process.id}: ${what} ended with ${outcome.code}`)
    }
  }

  #transfer(process: Process): Promise<Outcome | null> {
    const operation = this.#clients.createOperation(this.#fleet.bankNames[0] as string, 'transfer')
    return this.#fleet.call(process, { bank: operation.bank, operation, timeoutMs: 10 * UNIT_MS })
  }

  #checkBank(name: string): void {
    const { invariants } = this.cluster
    const fleet = this.#fleet
    const states = this.#members.map((process) => fleet.banksOf(process).get(name)?.state as BankState)
    const state = states.reduce((one, other) => (Object.keys(other).length > Object.keys(one).length ? other : one))
    // A field that no transaction has changed may still have each member's own initial value.
    const used = STAMPS.filter((stamp) => states.some((each) => each[stamp]?.count !== each[stamp]?.initial))
    const comparedOf = (each: BankState): unknown => [sharedPartOf(each), used.map((stamp) => each[stamp])]
    if (!states.every((each) => isDeepStrictEqual(comparedOf(each), comparedOf(state)))) {
      return invariants.fail('agreement', `the members hold different states of ${name} at the end`)
    }
    // The final state keeps a skip only if the healthy members have skipped, and so the damaged one has led.
    const hasDamagedLed = this.#members.some((process) => fleet.hasSkipped(process))
    const own = fleet.calls.filter(({ bank }) => bank === name)
    const calls = hasDamagedLed ? own.map(withoutDamagedAnswer) : own
    const { ttlMs } = this.#settings.bank.idempotencyKeys
    checkHistory(
      { calls, state, ttlMs, runTimes: fleet.runTimes },
      { fail: (check, problem) => invariants.fail(check, `${name}: ${problem}`), count: (each) => fleet.count(each) },
    )
  }

  /** Lets time pass, even if no node has a timer left. */
  async #wait(ms: number, isDone?: () => boolean): Promise<void> {
    this.cluster.timeline.after(ms, () => undefined)
    await this.cluster.run(this.cluster.nowMs + ms, isDone)
  }
}

/** What a damaged leader has answered before its verdict may be lost, as the failure model says. */
function withoutDamagedAnswer(call: CallRecord): CallRecord {
  if (!call.isFromDamaged || call.outcome === null || 'code' in call.outcome) return call
  return { ...call, outcome: null, returnedAt: Infinity }
}
