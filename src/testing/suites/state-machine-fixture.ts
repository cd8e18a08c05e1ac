// Helpers for testStateMachine: replicas of the user's state machine, driven as a node drives them, and property checks
// over them. A failure reports the contract, the observed behaviour, and the smallest input that reproduces it.
import { isDeepStrictEqual } from 'node:util'
import { textOf } from '../../base/errors.js'
import { oneLine } from '../../base/values.js'
import { withArrayChecks } from '../states/array-checks.js'
import type { NamedArbitraries } from '../base/calls.js'
import { type Arbitrary, type FastCheck, runProperty } from '../base/fast-check.js'
import { type Contrast, digestDifferenceOf, type Pair, printPair } from '../states/difference.js'
import { DIGEST_ADVICE, type TriedMachine } from '../states/find-fault.js'
import { harnessSignal } from '../states/harness-signal.js'
import { withPatchedSources } from '../states/impurity-detector.js'
import { LevelStateWatch } from '../states/level-state-watch.js'
import { ContractViolation, type LoggedCommand } from '../states/replica.js'
import { adviceOnBytes, snapshotDifferenceOf } from '../states/snapshot-difference.js'
import { warnOnce } from '../states/warn-once.js'
import { checkCalls } from './state-machine-calls.js'
import {
  arbStepMs,
  arbUpgrades,
  DEFAULT_STEP_MS,
  describeUpgrades,
  History,
  movedTo,
  type Position,
  type Upgrade,
} from './state-machine-history.js'
import {
  findTraits,
  Instance,
  type InstanceOptions,
  type Machine,
  runAll,
  type Traits,
} from './state-machine-instances.js'
import type { Proposer } from './state-machine-proposals.js'
import { type Observation, Replica } from './state-machine-replica.js'
import { Shrinker } from './state-machine-shrinker.js'

/** The default number of inputs for each case (`numRuns`). */
const DEFAULT_RUNS = 100

/** Default of `numRuns` for a state machine that uses files, where each run opens several databases. */
const DEFAULT_RUNS_WITH_FILES = 20

/**
 * The log index before the first command of a replica that keeps its state on disk. It is just below 100, so that the
 * indexes gain a digit, which exposes code that compares them as text. A lagging replica starts at 0 instead, because a
 * node restores only a snapshot that is ahead of its state.
 */
const DISK_BASE_INDEX = 96

/** The default number of commands between two commits of a state on disk. */
const COMMIT_EVERY = 5

/** The most commands in a long log. */
export const LONG_LOG = 80

/**
 * Index of the first command passed to `findFault`. It is high enough that an index can't be mistaken for one of the
 * state machine's own counters.
 */
const FIRST_INDEX = 1_001

/** Saved, because the user's test may install fake timers. */
const realSetTimeout = setTimeout

const AWAITS_ALL = 'the transaction ends when `execute` returns, or when its promise settles'

const NOT_REPEATABLE =
  "  possible cause: the same input passed when it ran again, so the cause may be a clock or random numbers, even outside JavaScript, such as SQL's CURRENT_TIMESTAMP"

const CUT_SHORT = '  shrinking stopped at its limit, so a smaller input may fail too'

const MUST_BE: Contrast = (actual, expected) => `is ${actual}, it must be ${expected}`

export interface FixtureOptions extends InstanceOptions {
  readonly fc: FastCheck
  /** Generates the commands, and the calls of transactions. */
  readonly command: Arbitrary<unknown>
  /** The option `calls`; null if it wasn't given. */
  readonly calls: NamedArbitraries | null
  /**
   * Returns the value by which state machines are compared. If this is null, their snapshots are compared byte by byte.
   */
  readonly digest: ((stateMachine: Machine) => unknown) | null
  /** Creates the state machine of the previous release; null if none was given. */
  readonly previous: InstanceOptions['create'] | null
  readonly proposer: Proposer
  readonly seed: number
  /** The number of inputs for each case; null for the default. */
  readonly numRuns: number | null
}

export interface CheckOptions<Input> {
  /** The guarantee of the StateMachine interface that this case tests, for the failure message. */
  readonly contract: string
  /** Limits `numRuns` for a case whose outcome hardly depends on its input. */
  readonly maxRuns?: number
  /** @defaultValue true */
  readonly hasUpgrades?: boolean
  /**
   * Returns after how many commands most upgrades take place. A late one must follow the input, or it would keep the
   * log from shrinking. @defaultValue after a few
   */
  readonly upgradeAfter?: (input: Input) => number
}

/** What fast-check generates for one run of a case. */
interface Run<Input> {
  readonly value: Input
  readonly upgrades: readonly Upgrade[]
  readonly stepMs: number
}

/** Options for creating a replica. */
interface CreateOptions {
  /**
   * Whether the replica's log indexes and version don't get ahead of those of the other replicas, so that it can
   * restore their snapshots.
   */
  readonly isLagging?: boolean
  /** The log index before the first command, in place of the default. */
  readonly baseIndex?: number
  /** The state machine version of the replica's whole log, in place of the run's upgrades. */
  readonly version?: number
  /** With `version`: an older version, at which the log begins. */
  readonly upgrade?: Upgrade
  /** The replica commits its states on disk after each index that is a multiple of this number. */
  readonly commitEvery?: number
  /** Whether the replica runs the previous release. */
  readonly isPrevious?: boolean
}

/** Creates replicas and checks properties over them. Each case has its own fixture. */
export class StateMachineFixture {
  readonly fc: FastCheck
  readonly command: Arbitrary<unknown>
  readonly #options: FixtureOptions
  readonly #shrinker: Shrinker
  /** The replicas of the current run that haven't been released. */
  readonly #replicas = new Set<Replica>()
  #traits: Promise<Traits> | null = null
  #previousTraits: Promise<Traits> | null = null
  /** Whether this release has migrations. Found only where it matters, because that takes a snapshot. */
  #hasMigrations: Promise<boolean> | null = null
  /** The logs of the current run. */
  #history: History
  #watch = new LevelStateWatch()

  constructor(options: FixtureOptions) {
    this.#options = options
    this.fc = options.fc
    this.#shrinker = new Shrinker(options.fc, options.command)
    this.command = this.#shrinker.command
    this.#history = new History(options.proposer, [], DEFAULT_STEP_MS)
  }

  traits(): Promise<Traits> {
    this.#traits ??= findTraits(this.#options).then((traits) => {
      checkCalls(this.#options.calls, traits.transactions)
      return traits
    })
    return this.#traits
  }

  /** Returns the traits of the previous release, or null if none was given. */
  async previousTraits(): Promise<Traits | null> {
    const { previous } = this.#options
    if (previous === null) return null
    this.#previousTraits ??= findTraits({ ...this.#options, create: previous })
    return await this.#previousTraits
  }

  /** Whether a release has a state with `migrations`. Its snapshot shows that, even behind a wrapper. */
  async hasMigrations({ isPrevious = false }: Pick<CreateOptions, 'isPrevious'> = {}): Promise<boolean> {
    const replica = await this.#construct({ isPrevious }, false)
    let hasMigrations = false
    try {
      await replica.open()
      await replica.snapshot(harnessSignal({ onMigrations: () => void (hasMigrations = true) }))
    } catch {
      // The cases report a state machine that can't be opened, or take a snapshot.
    }
    await this.release(replica)
    return hasMigrations
  }

  /** Returns an arbitrary for logs of up to `maxLength` commands. */
  log(maxLength = 12, minLength = 0): Arbitrary<unknown[]> {
    return this.fc.array(this.command, { minLength, maxLength })
  }

  /**
   * Returns an arbitrary for logs of which most are long enough to reach a rule that needs several particular commands
   * first. The others stay near the initial state. Use it where a command costs no snapshot or instance.
   */
  longLog(): Arbitrary<unknown[]> {
    const long = this.fc.array(this.command, { maxLength: LONG_LOG, size: 'max' })
    return this.fc.oneof(this.log(6), { arbitrary: long, weight: 2 })
  }

  /** Proposes the commands, and bundles the accepted ones with the state machine factory, as `findFault` takes them. */
  async underTest(commands: readonly unknown[]): Promise<TriedMachine> {
    const proposer = await this.create({ baseIndex: FIRST_INDEX - 1 })
    const log: LoggedCommand[] = []
    for (const command of commands) {
      const { index, version } = proposer.position
      const { decode } = proposer.propose(command)
      if (decode !== null) log.push({ decode, context: this.#history.contextOf({ index: index + 1, version }) })
      await proposer.apply(command)
    }
    await this.release(proposer)
    const replicas = new Map<Machine, Replica>()
    const { digest } = this.#options
    return {
      log,
      method: (await this.traits()).method,
      create: async () => {
        const replica = await this.create()
        // The caller applies the log itself, which the history doesn't see.
        this.#history.commandCount += log.length
        const machine = replica.instance.hasDisk ? replica.withoutFields() : replica.instance.stateMachine
        replicas.set(machine, replica)
        return machine
      },
      release: (machine) => this.release(replicas.get(machine) as Replica),
      digest: digest === null ? null : (machine) => digest((replicas.get(machine) as Replica).instance.stateMachine),
    }
  }

  /** Returns a new replica. It is released at the end of the run. */
  async create(options?: CreateOptions): Promise<Replica> {
    const replica = await this.createClosed(options)
    await replica.open()
    return replica
  }

  /** Returns a new replica whose on-disk states aren't open yet. It is released at the end of the run. */
  async createClosed(options: CreateOptions = {}): Promise<Replica> {
    const mayNeedMigrations = this.#options.digest !== null && (await this.traits()).olderVersions.length > 0
    return await this.#construct(options, mayNeedMigrations && (await (this.#hasMigrations ??= this.hasMigrations())))
  }

  async #construct(options: CreateOptions, hasMigrations: boolean): Promise<Replica> {
    const traits = await this.traits()
    const { hasDisk } = traits
    const previous = options.isPrevious === true ? this.#options.previous : null
    const { readsFolder, method } = (previous === null ? null : await this.previousTraits()) ?? traits
    const instanceOptions = { ...this.#options, create: previous ?? this.#options.create }
    const { isLagging = false, commitEvery = COMMIT_EVERY, version, upgrade } = options
    const { baseIndex = hasDisk && !isLagging ? DISK_BASE_INDEX : 0 } = options
    const replica = new Replica(new Instance(instanceOptions, readsFolder, this.#watch), {
      history: this.#history,
      baseIndex,
      isLagging,
      version,
      upgrade,
      commitEvery,
      method,
      digest: this.#options.digest,
      hasMigrations,
    })
    this.#replicas.add(replica)
    await replica.instance.construct()
    return replica
  }

  /** Returns a new replica that has applied `log`. */
  async applied(log: readonly unknown[], options?: CreateOptions): Promise<Replica> {
    const replica = await this.create(options)
    await replica.applyAll(log)
    return replica
  }

  /** Applies the commands in `log` to a new replica, and returns its snapshot. */
  async snapshotOf(log: readonly unknown[]): Promise<{ readonly chunks: Uint8Array[]; readonly position: Position }> {
    const source = await this.applied(log)
    const chunks = await source.snapshot()
    await this.release(source)
    return { chunks, position: source.position }
  }

  async release(replica: Replica): Promise<void> {
    if (this.#replicas.delete(replica)) await replica.release()
  }

  /** Throws unless `body` resolves for every value of `input`. */
  async check<Input>(
    { contract, maxRuns = Number.POSITIVE_INFINITY, hasUpgrades = true, upgradeAfter }: CheckOptions<Input>,
    input: Arbitrary<Input>,
    body: (input: Input) => Promise<void>,
  ): Promise<void> {
    const { fc } = this
    const { seed, proposer } = this.#options
    const traits = await this.traits()
    const { hasDisk, readsFolder, ignoredDisks } = traits
    const olderVersions = hasUpgrades ? traits.olderVersions : []
    const defaultRuns = hasDisk || readsFolder ? DEFAULT_RUNS_WITH_FILES : DEFAULT_RUNS
    const numRuns = Math.min(this.#options.numRuns ?? defaultRuns, maxRuns)
    const runs = fc
      .tuple(input, arbUpgrades(fc, { ...traits, olderVersions }), arbStepMs(fc))
      .map(([value, drawn, stepMs]) => {
        const upgrades = upgradeAfter === undefined ? drawn : movedTo(upgradeAfter(value), drawn)
        return { value, upgrades, stepMs }
      })
    const run = ({ value, upgrades, stepMs }: Run<Input>): Promise<void> =>
      withArrayChecks(() => this.#run(() => body(value), new History(proposer, upgrades, stepMs)))
    // oxlint-disable-next-line typescript/no-deprecated -- `property` doesn't await in fast-check 4
    const newProperty = () => fc.asyncProperty(runs, run)
    const property = newProperty()
    this.#shrinker.control(property, defaultRuns, () => this.#history.commandCount)
    const details = await withPatchedSources(() => runProperty(fc, property, { seed, numRuns }))
    warnOnce(proposer.takeWarnings())
    if (!details.failed) return
    const { counterexample, errorInstance, numShrinks } = details
    const { value, upgrades = [], stepMs } = counterexample?.[0] ?? {}
    // A clock that can't be patched fails whichever case is running when it ticks.
    const examples = counterexample === null ? [] : [counterexample]
    const repeated = await withPatchedSources(() =>
      runProperty(fc, newProperty(), { examples, numRuns: 1, endOnFailure: true }),
    )
    const lines = [
      textOf(errorInstance),
      ...(repeated.failed ? [] : [NOT_REPEATABLE]),
      ...ignoredDisks.map(({ text }) => `  possible cause: ${text}`),
      `  contract: ${errorInstance instanceof MissingAwait ? AWAITS_ALL : contract}`,
      `  counterexample, shrunk ${numShrinks} times: ${oneLine(fc.stringify(value))}`,
      ...(this.#shrinker.isCutShort || details.interrupted ? [CUT_SHORT] : []),
      ...(olderVersions.length > 0 ? [`  members support: ${describeUpgrades(upgrades, traits)}`] : []),
      ...(stepMs === DEFAULT_STEP_MS ? [] : [`  log time between commands: ${stepMs} ms`]),
      `  replay: testStateMachine(factory, { …the same, seed: ${seed} })`,
    ]
    // Runners print each cause with its stack, and that of a diagnosis shows none of the user's code.
    const cause: unknown = errorInstance instanceof ContractViolation ? errorInstance.cause : errorInstance
    throw new Error(lines.join('\n'), cause === undefined ? {} : { cause })
  }

  /** Throws unless both replicas have the same state and return the same results for further commands. */
  async expectSame(
    what: string,
    actual: Replica,
    expected: { readonly replica: Replica; readonly next?: readonly unknown[] },
  ): Promise<void> {
    const { replica, next = [] } = expected
    await this.expectObserved(what, [await actual.observe(), await replica.observe()])
    for (const [at, command] of next.entries()) {
      const results = [await actual.apply(command), await replica.apply(command)] as const
      this.expectEqual(`${what}: the result of the command ${at + 1} that followed`, ...results)
    }
    if (next.length > 0) {
      await this.expectObserved(`${what}, after what followed`, [await actual.observe(), await replica.observe()])
    }
  }

  /** Throws unless the actual observation (first) equals the expected one. */
  async expectObserved(what: string, [actual, expected]: Pair<Observation>): Promise<void> {
    const difference = await this.stateDifference([actual.state, expected.state])
    if (difference !== null) throw new Error(`${what}: ${difference}`)
    if (!isDeepStrictEqual(actual.digest, expected.digest)) {
      const digests = MUST_BE(...printPair([actual.digest, expected.digest]))
      throw new Error(`${what}: the state machine's \`digest\` ${digests}${DIGEST_ADVICE}`)
    }
    if (actual.wantedVersion === expected.wantedVersion) return
    const versions = MUST_BE(String(actual.wantedVersion), String(expected.wantedVersion))
    throw new Error(`${what}: \`wantedVersion\` ${versions}: compute it only from what a snapshot holds`)
  }

  /** Describes how two results of `Replica.state` differ, or returns null if they are equal. */
  async stateDifference(states: Pair, contrast: Contrast = MUST_BE): Promise<string | null> {
    if (this.#options.digest === null) {
      const snapshots = states as Pair<Uint8Array>
      const difference = await snapshotDifferenceOf('the state', snapshots, contrast)
      return difference && difference + (await adviceOnBytes(snapshots))
    }
    const difference = digestDifferenceOf(states, contrast)
    return difference && `the state's ${difference}`
  }

  expectEqual(what: string, actual: unknown, expected: unknown): void {
    if (!isDeepStrictEqual(actual, expected)) throw new Error(`${what} ${MUST_BE(...printPair([actual, expected]))}`)
  }

  /** Runs a case on one input, and releases its replicas. */
  async #run(body: () => Promise<void>, history: History): Promise<void> {
    const watch = new LevelStateWatch()
    this.#watch = watch
    this.#history = history
    const releaseAll = (): Promise<void> => runAll([...this.#replicas].map((replica) => () => this.release(replica)))
    // A LevelState in memory never yields to the event loop, where work without an `await` may be waiting.
    const yieldOnce = async (): Promise<void> => {
      if (watch.isWatching) await new Promise((resolve) => realSetTimeout(resolve, 0))
    }
    const [outcome] = await Promise.allSettled([runAll([body, yieldOnce, releaseAll])])
    watch.end()
    // Any other failure may be a consequence of the missing `await`.
    if (watch.missingAwait !== null) throw new MissingAwait(watch.missingAwait)
    if (outcome.status === 'fulfilled') return
    const causes = watch.changedFields().map((text) => `\n  possible cause: ${text}`)
    throw causes.length === 0
      ? outcome.reason
      : new Error(textOf(outcome.reason) + causes.join(''), { cause: outcome.reason })
  }
}

class MissingAwait extends Error {}
