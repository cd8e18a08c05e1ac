// Reapplies a log to fresh state machines and puts them through the scenarios that nodes face: two apply the same
// commands, one is restored from a snapshot midway, and a lagging one installs a snapshot. A difference is reported by
// its name in the user's program.
import { inspect, isDeepStrictEqual } from 'node:util'
import { textOf } from '../../base/errors.js'
import { copyResult } from '../../node/application/copy-result.js'
import { isThenable } from '../../base/promises.js'
import { isSet } from '../../base/values.js'
import type { AnyStateMachine } from '../../interfaces/state-machine-types.js'
import {
  type Contrast,
  differenceOf,
  digestDifferenceOf,
  type Pair,
  Printed,
  print,
  printPair,
  printSorted,
} from './difference.js'
import {
  adviceFor,
  describeCallers,
  detectImpurity,
  inOtherTimeZone,
  type Reads,
  SKEW_MS,
} from './impurity-detector.js'
import { isAlike, isNothing, ownStateOf, partsOf, textOfState } from './own-state.js'
import { ContractViolation, type LoggedCommand, Replica, UntestableError } from './replica.js'
import { adviceOnBytes, hasSameBytes, snapshotDifferenceOf } from './snapshot-difference.js'
import { expectIntactSnapshots } from './torn-snapshots.js'

/**
 * Maximum number of commands to reapply. Cutting a longer log short is safe, because any prefix of a log is also a
 * valid log.
 */
const MAX_COMMANDS = 300

export const ON_TWO_NODES: Contrast = (one, other) => `is ${one} on one node and ${other} on another`
const BEFORE_AND_AFTER: Contrast = (one, other) => `was ${one} and is ${other}`
const WITHOUT_AND_WITH: Contrast = (one, other) => `is ${one} without the restore and ${other} with it`
const WITH_PAUSES_AND_WITHOUT: Contrast = (one, other) =>
  `is ${one} with a pause after each command and ${other} without`

/** Hint added to the error message when a field differs but the snapshots don't. */
const UNSEEN = ' (if this field is not state, use the `digest` option to define what is)'

const MERGED = '. Does `restore` replace the whole state, instead of adding to it, and read every chunk?'
const STALE_CACHE = '. Does something of the older state survive the restore, such as a cache?'

/**
 * Explains a state machine's own digest that differs although no other difference was found. The digest may be right,
 * and be the only thing that shows what a restore has lost.
 */
export const DIGEST_ADVICE: string =
  ', although nothing else shows a difference, so nodes would report a divergence: either `snapshot` and `restore` ' +
  "lose a part of the state, or `digest` depends on something that isn't state, such as the order of insertion"

export interface MachineUnderTest {
  /** Creates a new state machine on each call. */
  readonly create: () => AnyStateMachine
  readonly log: readonly LoggedCommand[]
  /**
   * Returns the value by which state machines are compared. If this is null, their fields and snapshots are compared.
   */
  readonly digest: ((stateMachine: AnyStateMachine) => unknown) | null
  /** Whether nodes take snapshots, in which case `snapshot` and `restore` are tested too. @defaultValue true */
  readonly takesSnapshots?: boolean
  /** The method in which the user applies commands, for messages. @defaultValue 'apply' */
  readonly method?: 'apply' | 'execute'
  /** The user's queries, keyed by name. */
  readonly questions?: ReadonlyMap<string, (stateMachine: AnyStateMachine) => unknown>
}

/**
 * The state machine that `findFault` examines. Its factory may be asynchronous, and its instances may hold resources.
 */
export interface TriedMachine extends Omit<MachineUnderTest, 'create'> {
  readonly create: () => AnyStateMachine | Promise<AnyStateMachine>
  /** Releases an instance early, so that few are in use at a time. The caller releases the remaining instances. */
  readonly release?: (stateMachine: AnyStateMachine) => Promise<void>
}

/** The result of the checks: a one-sentence description of any bug, and warnings about possible ones. */
export interface StateCheckResult {
  readonly fault: string | null
  /** Text to append to `fault`, such as the remedy in case the state machine is correct. */
  readonly advice?: string | undefined
  readonly warnings: readonly string[]
  /** Whether `restore` could not be tested at all. */
  readonly isUntried?: boolean
}

export async function findFault(tried: TriedMachine): Promise<StateCheckResult> {
  const trial = new Trial({ ...tried, log: tried.log.slice(0, MAX_COMMANDS) })
  try {
    const fault = await trial.compareTwins()
    if (fault === null && tried.takesSnapshots === false) {
      throw new UntestableError('`restore` was not tried, because `cluster.options.snapshot` turns snapshots off')
    }
    return trial.resultOf(fault ?? (await trial.compareRestored()))
  } catch (error) {
    if (error instanceof ContractViolation) return trial.resultOf(error.message)
    if (!(error instanceof UntestableError)) throw error
    return { fault: null, warnings: [...trial.warnings, error.message], isUntried: true }
  }
}

/**
 * Detects a result that later commands mutated, which makes results differ between nodes with equal states. Returns
 * null if there is none.
 */
export async function findMutatedResult({
  create,
  log,
}: Pick<MachineUnderTest, 'create' | 'log'>): Promise<string | null> {
  const replica = new Replica(create())
  const given: {
    readonly command: LoggedCommand
    readonly answer: unknown
    readonly first: Printed
    readonly text: string
  }[] = []
  for (const command of log.slice(0, MAX_COMMANDS)) {
    const answer = await replica.apply(command)
    given.push({ command, answer, first: new Printed(answer), text: printSorted(answer) })
  }
  const changed = given.find(({ answer, text }) => printSorted(answer) !== text)
  if (changed === undefined) return null
  const change = BEFORE_AND_AFTER(...printPair([changed.first, changed.answer]))
  const advice = 'only plain data is copied, so `apply` must not return a class instance that it mutates later'
  return `the answer to ${print(changed.command.decode())} ${change} after later commands: ${advice}`
}

/**
 * Describes how a replica restored from a snapshot (second) differs from the original (first), or returns null if they
 * match.
 */
export async function compareStates(tried: MachineUnderTest, replicas: Pair<Replica>): Promise<string | null> {
  replicas[1].moveTo(replicas[0])
  const trial = new Trial(tried)
  return messageOf(trial.resultOf(await trial.stateThatDiffers(replicas, BEFORE_AND_AFTER)))
}

/** Returns the fault with its advice, or null if there is no fault. */
export function messageOf({ fault, advice = '' }: StateCheckResult): string | null {
  return fault && fault + advice
}

class Trial {
  readonly warnings = new Set<string>()
  readonly #tried: TriedMachine
  #advice: string | undefined

  constructor(tried: TriedMachine) {
    this.#tried = tried
  }

  resultOf(fault: string | null): StateCheckResult {
    return { fault, advice: this.#advice, warnings: [...this.warnings] }
  }

  /** Applies the log to two state machines on different machines, and compares them. */
  async compareTwins(): Promise<string | null> {
    const { log, digest, takesSnapshots, method = 'apply' } = this.#tried
    const one = await this.#create()
    const other = await this.#create()
    const read: Reads = new Map()
    const answers = await detectImpurity(read, () => resultsOf(one, log))
    const elsewhere = (): Promise<unknown[]> => detectImpurity(null, () => resultsOf(other, log), SKEW_MS)
    // Changing the time zone is slow and affects the whole process, so it needs a reason.
    const others = await (read.size > 0 ? inOtherTimeZone(elsewhere) : elsewhere())
    const error = answers.at(-1)
    if (error instanceof Thrown) {
      return `\`${method}\` threw '${error.message}', which stops the node: to refuse a command, return a value. The command was ${describe(log[answers.length - 1])}`
    }
    let difference = resultThatDiffers(log, [answers, others], ON_TWO_NODES)
    // This comes before the states are compared, which runs the queries.
    if (difference === null) await this.#expectPureQueries([one, other])
    difference ??= await this.stateThatDiffers([one, other], ON_TWO_NODES)
    const mayBeHidden = difference === null && digest !== null && read.size > 0 && takesSnapshots !== false
    if (mayBeHidden && (await differentSnapshotsOf([one, other])) !== null) {
      this.warnings.add(
        `\`${method}\` reads ${[...read.keys()].join(' and ')}, and the snapshots of two nodes differ although their digests are equal: include all of the state in the option \`digest\``,
      )
    }
    await this.#release(one, other)
    if (difference === null) return await this.#lateChange(answers)
    if (read.size === 0) {
      return `two state machines that applied the same commands differ: ${difference}. Do they share something, such as a module-level variable, or does the factory read a clock or random numbers?`
    }
    this.#advice = `${this.#advice ?? ''}. ${describeCallers(read.values())}`
    return `\`${method}\` reads ${[...read.keys()].join(' and ')}, so nodes that applied the same commands differ: ${difference}. Instead, ${adviceFor(read.keys())}`
  }

  /**
   * Runs the queries on the first replica. Its twin keeps the earlier state, because `digest` may return a view.
   * @throws ContractViolation if a query changes the state
   */
  async #expectPureQueries([replica, twin]: Pair<Replica>): Promise<void> {
    const { digest, questions = new Map(), takesSnapshots } = this.#tried
    if (questions.size === 0 || takesSnapshots === false) return
    const before = await replica.snapshot()
    // A snapshot may hold the time, or a counter.
    if (!isDeepStrictEqual(before, await laterSnapshot(replica))) return
    const findChange = async (): Promise<string | null> =>
      digest === null
        ? this.#bytesThatDiffer('the snapshot', [before, await replica.snapshot()], BEFORE_AND_AFTER)
        : this.#contentThatDiffers([twin, replica], BEFORE_AND_AFTER)
    // If the twins differ already, no query is to blame.
    if (digest !== null && (await findChange()) !== null) return
    for (const [name, ask] of questions) {
      ask(replica.stateMachine)
      const change = await findChange()
      if (change !== null) {
        throw new ContractViolation(`\`${name}\` changes the state, but runs on one node only: ${change}`)
      }
    }
  }

  /** Applies the log without pauses, as a node applies a batch, and reports a result that differs from `answers`. */
  async #lateChange(answers: readonly unknown[]): Promise<string | null> {
    const { log } = this.#tried
    const replica = await this.#create()
    const results: unknown[] = []
    for (const { context, decode } of log) {
      const result = replica.applyIn(context, decode())
      results.push(copyResult(isThenable(result) ? await result : result))
    }
    await this.#release(replica)
    const difference = resultThatDiffers(log, [answers, results], WITH_PAUSES_AND_WITHOUT)
    return (
      difference &&
      `${difference}: does \`apply\` change the state after it has returned, because an \`await\` is missing?`
    )
  }

  /** Tests `restore` as on a restarting node, and as on a lagging node that installs a snapshot. */
  async compareRestored(): Promise<string | null> {
    const { log } = this.#tried
    const quarter = Math.floor(log.length / 4)
    const middle = Math.ceil(log.length / 2)
    const original = await this.#create()
    const restarted = await this.#create()
    const lagging = await this.#create()
    await original.applyAll(log.slice(0, middle))
    await lagging.applyAll(log.slice(0, quarter))
    const restartFault = await this.#restore(restarted, original, 'after `restore`')
    // This comes first, because a reference outside the state also goes stale in a restore, and explains that fault.
    if (original.concurrentStates.size > 0) await this.#expectConcurrentSnapshots()
    const fault =
      restartFault ??
      (await this.#restore(lagging, original, 'after `restore` over an older state, in smaller chunks,', MERGED)) ??
      (await this.#continueAndCompare(original, log.slice(middle), [
        { replica: restarted, when: 'after `restore`' },
        { replica: lagging, when: 'after `restore` over an older state,', hint: STALE_CACHE },
      ]))
    if (fault !== null) return fault
    await this.#release(lagging)
    return (
      (await this.#restore(await this.#create(), original, 'after `restore`')) ??
      // Apply the same commands a second time, because state that the snapshot omitted may only affect a repeated
      // command.
      (await this.#continueAndCompare(original, continued(log), [{ replica: restarted, when: 'after `restore`' }]))
    )
  }

  /** @throws ContractViolation if the state machine breaks the rule of `concurrentSnapshots` */
  async #expectConcurrentSnapshots(): Promise<void> {
    const replicas = [await this.#create(), await this.#create()] as const
    for (const warning of await expectIntactSnapshots(replicas, this.#tried.log)) this.warnings.add(warning)
    await this.#release(...replicas)
  }

  async #create(): Promise<Replica> {
    return new Replica(await this.#tried.create())
  }

  async #release(...replicas: readonly Replica[]): Promise<void> {
    for (const { stateMachine } of replicas) await this.#tried.release?.(stateMachine)
  }

  async #restore(replica: Replica, original: Replica, when: string, hint = ''): Promise<string | null> {
    const bytes = await original.snapshot()
    const isLagging = replica.changed().size > 0
    const problem = await replica.restore(bytes, original, isLagging ? Math.ceil(bytes.length / 7) : bytes.length)
    if (problem !== null) return `\`restore\` failed on the output of \`snapshot\`: ${problem}`
    const difference = await this.stateThatDiffers([original, replica], BEFORE_AND_AFTER)
    return difference === null ? null : `${when} the state differs: ${difference}${hint}`
  }

  async #continueAndCompare(
    original: Replica,
    log: readonly LoggedCommand[],
    restored: readonly { readonly replica: Replica; readonly when: string; readonly hint?: string }[],
  ): Promise<string | null> {
    const answers = await resultsOf(original, log)
    for (const { replica, when, hint = '' } of restored) {
      const difference =
        resultThatDiffers(log, [answers, await resultsOf(replica, log)], WITHOUT_AND_WITH) ??
        (await this.stateThatDiffers([original, replica], WITHOUT_AND_WITH))
      if (difference !== null) return `${when} and further commands the state machine differs: ${difference}${hint}`
    }
    return null
  }

  async stateThatDiffers([one, other]: readonly [Replica, Replica], contrast: Contrast): Promise<string | null> {
    const difference = await this.#contentThatDiffers([one, other], contrast)
    if (difference !== null) return difference
    const digests = [await one.digest(), await other.digest()] as const
    if (isDeepStrictEqual(...digests)) return null
    return `the state machine's \`digest\` ${contrast(...printPair(digests))}${DIGEST_ADVICE}`
  }

  async #contentThatDiffers([one, other]: readonly [Replica, Replica], contrast: Contrast): Promise<string | null> {
    const { digest, questions = new Map() } = this.#tried
    // Behind a wrapper, a snapshot runs the migrations that are due, so it may have run them on only one of the two.
    if (one.hasMigrations || other.hasMigrations) for (const replica of [one, other]) await replica.snapshot()
    if (digest !== null) {
      return digestDifferenceOf([await digest(one.stateMachine), await digest(other.stateMachine)], contrast)
    }
    // Fields that differ but may be harmless caches, each with a description of its difference. Such a field is
    // reported as a bug only if query results or snapshots differ too.
    const suspects = new Map<string, string>()
    const others = ownStateOf(other.stateMachine)
    for (const [name, value] of one.changed()) {
      const values = [value, others.get(name)] as const
      const difference = differenceOf(name, values, contrast)
      if (difference === null) continue
      if (!mayBeCaches(...values) || (await this.#isState(name))) {
        const isSeen = contrast === ON_TWO_NODES || (await differentSnapshotsOf([one, other])) !== null
        return isSeen ? difference : difference + UNSEEN
      }
      suspects.set(name, difference)
    }
    const [suspect = null] = suspects.values()
    for (const [name, ask] of questions) {
      const difference = differenceOf(name, [ask(one.stateMachine), ask(other.stateMachine)], contrast)
      if (difference !== null) return suspect ?? difference
    }
    const snapshots = await differentSnapshotsOf([one, other])
    if (snapshots !== null) {
      return suspect ?? (await this.#bytesThatDiffer('what `snapshot` gives', snapshots, contrast))
    }
    for (const name of suspects.keys()) this.warnings.add(cacheWarningOf(name))
    return null
  }

  async #bytesThatDiffer(name: string, snapshots: Pair<Uint8Array>, contrast: Contrast): Promise<string | null> {
    const difference = await snapshotDifferenceOf(name, snapshots, contrast)
    if (difference !== null) this.#advice = await adviceOnBytes(snapshots)
    return difference
  }

  /**
   * Returns whether a field that differs between replicas is real state rather than a cache. It counts as state if it
   * is a set or array, or if applying the log ever overwrites one of its values; a cache only adds and evicts values.
   */
  async #isState(name: string): Promise<boolean> {
    const replica = await this.#create()
    const isState = await this.#isOverwritten(replica, name)
    await this.#release(replica)
    return isState
  }

  async #isOverwritten(replica: Replica, name: string): Promise<boolean> {
    let before: ReadonlyMap<unknown, string> = new Map()
    for (const command of this.#tried.log) {
      await replica.apply(command)
      const value = ownStateOf(replica.stateMachine).get(name)
      if (isSet(value) || Array.isArray(value)) return true
      const held = [...(partsOf(value) ?? new Map([['', value]]))].filter(([, part]) => !isNothing(part))
      const now = new Map(held.map(([key, part]) => [key, textOfState(part)]))
      if ([...now].some(([key, text]) => (before.get(key) ?? text) !== text)) return true
      before = now
    }
    return false
  }
}

/**
 * Returns the warning for a field that changed after `restore` but may be a cache. The text omits the field's values,
 * so that repeated warnings are identical and are emitted only once.
 */
function cacheWarningOf(name: string): string {
  const other = `after \`restore\` the field \`${name}\` doesn't hold what it held before`
  return `${other}: this is fine for a cache, which refills, but a bug for anything else. The option \`digest\` says what counts`
}

/** Stands in for the result of an `apply` that threw. */
class Thrown extends Error {
  [inspect.custom](): string {
    return `the error ${print(this.message)}`
  }
}

/** Applies the log and returns the results. If `apply` throws, its error is the last item. */
async function resultsOf(replica: Replica, log: readonly LoggedCommand[]): Promise<unknown[]> {
  const answers: unknown[] = []
  for (const command of log) {
    try {
      answers.push(await replica.apply(command))
    } catch (error) {
      return [...answers, new Thrown(textOf(error))]
    }
  }
  return answers
}

function resultThatDiffers(
  log: readonly LoggedCommand[],
  [answers, others]: readonly [readonly unknown[], readonly unknown[]],
  contrast: Contrast,
): string | null {
  const at = answers.findIndex((answer, number) => !isDeepStrictEqual(answer, others[number]))
  if (at < 0) return null
  return `the answer to ${describe(log[at])} ${contrast(...printPair([answers[at], others[at]]))}`
}

function describe(command: LoggedCommand | undefined): string {
  const version = command?.context.version ?? 1
  return print(command?.decode()) + (version > 1 ? ` at version ${version}` : '')
}

/**
 * Returns whether both values could be caches: they agree on every key that both hold, whichever keys each has evicted.
 */
function mayBeCaches(one: unknown, other: unknown): boolean {
  if (isNothing(other)) return true
  const parts = partsOf(one)
  const others = partsOf(other)
  if (parts === null || others === null) return false
  return [...others].every(([key, part]) => {
    const known = parts.get(key)
    return isNothing(part) || isNothing(known) || isAlike(known, part)
  })
}

/** Returns a copy of the log's commands with indexes and timestamps that continue after its last entry, and its version. */
function continued(log: readonly LoggedCommand[]): readonly LoggedCommand[] {
  const { index = 0, timestamp = 0, term = 0, version = 1 } = log.at(-1)?.context ?? {}
  return log.map(({ decode }, at) => {
    return { decode, context: { term, version, index: index + at + 1, timestamp: timestamp + at + 1 } }
  })
}

/** Returns the replicas' snapshots if they suggest different states, and otherwise null. */
async function differentSnapshotsOf([one, other]: Pair<Replica>): Promise<Pair<Uint8Array> | null> {
  const first = await one.snapshot()
  const again = await laterSnapshot(one)
  const second = await other.snapshot()
  // Report no difference if two snapshots of the same replica already differ (they may embed a timestamp or counter),
  // or if the replicas' snapshots hold the same bytes in another order.
  return !hasSameBytes(first, again) || hasSameBytes(first, second) ? null : [first, second]
}

function laterSnapshot(replica: Replica): Promise<Uint8Array> {
  return detectImpurity(null, () => replica.snapshot(), SKEW_MS)
}
