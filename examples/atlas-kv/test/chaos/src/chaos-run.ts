// Orchestrates a chaos run: starts the cluster and its clients, injects rounds of faults, and checks the client
// histories.
import { appendFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { SimulationRandom } from '../../../../../dist/testing/base/prng.js'
import { writeHistory } from '../../../../../test/tools/dist/sim/history-file.js'
import { ChaosCluster } from './cluster/chaos-cluster.js'
import type { Member } from './cluster/member.js'
import type { RunResources } from './cluster/run-resources.js'
import { FaultInjector } from './faults/fault-injector.js'
import type { Step } from './faults/maintenance.js'
import { type FaultKind, planRound } from './faults/plan.js'
import { dataOf, differences, finalDataOf } from './checker/final-data.js'
import { readHistory } from './checker/history.js'
import { type FinalData, type Verdict, withFinalReads } from './checker/check-history.js'
import { checkOnThread } from './checker/checker-thread.js'
import { Load } from './load/load.js'
import { RespCaller } from './load/resp-caller.js'
import type { Round } from './load/round.js'
import { type LoadSummary, Tally } from './load/tally.js'

/** Seeded bugs, used to verify that a run detects them. */
export const SEEDED_BUGS = ['local-reads', 'repeated-writes', 'forgetful-disks'] as const
export type SeededBug = (typeof SEEDED_BUGS)[number]

export interface ChaosOptions {
  readonly seed: bigint
  readonly forMs: number
  readonly kinds: readonly FaultKind[]
  /** Seeded bug to enable, or null for none. */
  readonly breakage: SeededBug | null
  readonly stage: RunResources
  /** Path of the server program to upgrade from, or null for no upgrade. */
  readonly earlierProgram: string | null
  /** Directory for a copy of each history; null for none. */
  readonly historiesTo: string | null
  /** Called with each line of progress output. */
  readonly onLine: (line: string) => void
}

export interface ChaosResult {
  readonly load: LoadSummary
  readonly faults: ReadonlyMap<FaultKind, number>
  readonly steps: ReadonlyMap<Step, number>
  /** State machine version at the start of the run, followed by the final version if it increased. */
  readonly stateVersions: readonly number[]
  readonly illegal: number
  readonly undecided: number
  /** Number of keys whose final value contradicts the acknowledged writes. */
  readonly lost: number
  /** Descriptions of other violations, and the smallest failing window of each non-linearizable history. */
  readonly problems: readonly string[]
}

/** Time allowed for all nodes to become ready again after the last fault is healed. */
const RECOVERY_MS = 60_000
/** Window of acknowledged writes that a crash loses with the `forgetful-disks` seeded bug. */
const LOST_WRITES_MS = 500
const MAX_PROBLEMS = 20
/** A run at least this long spends its first fifth as a mixed-version cluster. */
const LONG_RUN_MS = 5 * 60_000

export async function runChaos(options: ChaosOptions): Promise<ChaosResult> {
  return await new ChaosRun(options).result()
}

class ChaosRun {
  readonly #options: ChaosOptions
  readonly #cluster: ChaosCluster
  readonly #random: SimulationRandom
  readonly #problems: string[] = []
  readonly #rounds: Round[] = []
  /** Final data of each node, keyed by the path of the round's history. */
  readonly #finals = new Map<string, readonly FinalData[]>()
  readonly #verdicts: Promise<void>[] = []
  readonly #totals = { illegal: 0, undecided: 0, lost: 0 }

  constructor(options: ChaosOptions) {
    const { seed, stage, breakage, earlierProgram } = options
    this.#options = options
    this.#random = new SimulationRandom(seed)
    const flags = [...stage.flags, ...(breakage === 'local-reads' ? ['--read-consistency=local'] : [])]
    this.#cluster = new ChaosCluster({
      ...stage,
      flags,
      earlierProgram,
      login: stage.logins[0] ?? null,
      forgetsMs: breakage === 'forgetful-disks' ? LOST_WRITES_MS : 0,
      onProblem: (text) => this.#reportProblem(text),
    })
    stage.onClose(() => this.#cluster.close())
  }

  async result(): Promise<ChaosResult> {
    const { stage, breakage } = this.#options
    for (const member of this.#cluster.members) this.#cluster.start(member)
    await this.#recover()
    await Promise.all(this.#cluster.members.map((member) => this.#waitForTransactions(member)))
    if (this.#problems.length > 0) throw new Error('the cluster does not start: read the logs of the nodes')
    const firstVersion = await this.#stateVersion()
    const load = new Load({
      members: stage.nodes,
      logins: stage.logins,
      random: this.#random.fork('load'),
      directory: stage.histories,
      repeatsUnknown: breakage === 'repeated-writes',
    })
    const injector = await this.#createInjector(load)
    const { endMs } = injector
    for (let number = 1; performance.now() < endMs && this.#problems.length === 0; number++) {
      await this.#round(number, load, injector)
    }
    const summary = load.tally.summary()
    this.#checkRound(await load.end())
    await Promise.all(this.#verdicts)
    if (this.#totals.illegal === 0 && !this.#cluster.hasLostNode) {
      await this.#compareData().catch((error: unknown) => this.#reportProblem(String(error)))
    }
    await this.#copyHistories()
    for (const text of load.tally.unexpected) this.#reportProblem(text)
    const { faults, steps } = injector
    const stateVersions = [...new Set([firstVersion, await this.#stateVersion()])].filter((version) => version > 0)
    return { load: summary, faults, steps, stateVersions, ...this.#totals, problems: this.#problems }
  }

  /**
   * Creates the fault injector. A short run upgrades before its timer starts; otherwise the upgrade could take the
   * whole run, and the current code would see no faults.
   */
  async #createInjector(load: Load): Promise<FaultInjector> {
    const { kinds, forMs } = this.#options
    const isLong = forMs >= LONG_RUN_MS
    const injector = new FaultInjector({
      cluster: this.#cluster,
      kinds,
      pauses: load.tally.pauses,
      mixedUntilMs: isLong ? performance.now() + forMs / 5 : 0,
      onLine: (text) => this.#log(text),
      onProblem: (text) => this.#reportProblem(text),
    })
    const first = isLong ? [] : kinds.filter((kind) => kind === 'upgrade')
    for (const fault of planRound(this.#random.fork('upgrade'), first)) await injector.inject(fault)
    injector.endMs = performance.now() + forMs
    return injector
  }

  /** Returns the highest state machine version that any node reports, or 0 if no node responds. */
  async #stateVersion(): Promise<number> {
    const all = await Promise.all(this.#cluster.members.map((member) => this.#cluster.status(member)))
    return Math.max(...all.map((status) => (status === null ? 0 : (status.configuration.stateVersion ?? 1))))
  }

  /**
   * Waits until the member accepts MULTI. A new cluster rejects transactions until every member has reported support
   * for them.
   */
  async #waitForTransactions(member: Member): Promise<void> {
    const endMs = performance.now() + RECOVERY_MS
    while (performance.now() < endMs && !this.#cluster.hasLostNode) {
      const caller = await RespCaller.connect(member, this.#options.stage.logins[0] ?? null, new Tally())
      const answer = await caller?.send('MULTI')
      caller?.close()
      if (answer?.outcome === 'ok') return
    }
    if (!this.#cluster.hasLostNode) {
      this.#reportProblem(`${member.id} takes no transactions ${RECOVERY_MS / 1_000} s after the start`)
    }
  }

  /** Injects each kind of fault once, then waits for recovery so that the history can be split at a quiet point. */
  async #round(number: number, load: Load, injector: FaultInjector): Promise<void> {
    const { endMs } = injector
    const { kinds } = this.#options
    const random = this.#random.fork(`round ${number}`)
    const inProgress: Promise<void>[] = []
    for (const fault of planRound(random, kinds)) {
      await sleepUntil(Math.min(performance.now() + fault.afterMs, endMs))
      if (performance.now() >= endMs) break
      inProgress.push(injector.inject(fault))
    }
    await Promise.all(inProgress)
    await this.#recover()
    if (performance.now() < endMs) this.#checkRound(await load.nextRound())
    const { operations, acknowledgedWrites } = load.tally
    this.#log(`round ${number} is over: ${operations} operations, ${acknowledgedWrites} acknowledged writes so far`)
  }

  async #recover(): Promise<void> {
    if ((await this.#cluster.isReadyWithin(RECOVERY_MS)) || this.#cluster.hasLostNode) return
    this.#reportProblem(`not every node serves again ${RECOVERY_MS / 1_000} s after the last fault`)
  }

  /** Checks a finished round's history in the background while the next round runs. */
  #checkRound(round: Round): void {
    this.#rounds.push(round)
    this.#verdicts.push(checkOnThread(round.history.path).then((verdict) => this.#recordVerdict(verdict)))
  }

  #recordVerdict({ illegal, undecided, lost, failures }: Verdict): void {
    this.#totals.illegal += illegal
    this.#totals.undecided += undecided
    this.#totals.lost += lost
    for (const text of failures) this.#reportProblem(text)
  }

  /** Checks that all nodes hold the same data and that it is consistent with each history. */
  async #compareData(): Promise<void> {
    await this.#recover()
    const { members } = this.#cluster
    const all = await Promise.all(
      members.map(async (member) => ({ member, data: await dataOf(this.#cluster, member) })),
    )
    const [first, ...others] = all
    for (const { member, data } of others) {
      const found = first === undefined ? [] : differences(first.data, data)
      if (found.length > 0) {
        this.#reportProblem(`${first?.member.id} and ${member.id} differ: ${found.slice(0, 3).join('; ')}`)
      }
    }
    const atMs = performance.now()
    for (const { keys, history } of this.#rounds) {
      const finals = all.map(({ member, data }) => finalDataOf(member.id, data, { prefix: keys.prefix, atMs }))
      this.#finals.set(history.path, finals)
      this.#recordVerdict(await checkOnThread(history.path, finals))
    }
  }

  /** Exports the histories with the final reads appended, so that an external checker can also detect lost writes. */
  async #copyHistories(): Promise<void> {
    const { historiesTo, seed } = this.#options
    if (historiesTo === null) return
    for (const { path } of this.#rounds.map(({ history }) => history)) {
      const history = withFinalReads(await readHistory(path), this.#finals.get(path) ?? [])
      writeHistory(join(historiesTo, `chaos-${seed}-${basename(path)}`), history)
    }
  }

  #reportProblem(text: string): void {
    this.#log(`FAULT: ${text}`)
    if (this.#problems.length < MAX_PROBLEMS) this.#problems.push(text)
  }

  /** Logs a line prefixed with the time of day, to match the nodes' logs. */
  #log(text: string): void {
    const line = `${new Date().toLocaleTimeString('en-GB')} ${text}`
    appendFileSync(join(this.#options.stage.directory, 'run.log'), `${line}\n`)
    this.#options.onLine(line)
  }
}

async function sleepUntil(ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms - performance.now()))
}
