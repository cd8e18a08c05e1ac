// Helpers for testStateMachine: replicas of the user's state machine, driven as a node drives them, and property checks
// over them. A failure reports the contract, the observed behaviour, and the smallest input that reproduces it.
import { isDeepStrictEqual } from 'node:util'
import type { LogIndex } from '../../core/types.js'
import { RaftError, textOf } from '../../errors.js'
import type { Codec } from '../../interfaces/codec.js'
import type { TriedMachine } from '../states/find-fault.js'
import { withPatchedSources } from '../states/impurity-detector.js'
import type { Arbitrary, FastCheck } from '../base/fast-check.js'
import { isBytes } from '../../values.js'
import {
  findTraits,
  Instance,
  type InstanceOptions,
  type Machine,
  runAll,
  type Traits,
} from './state-machine-instances.js'
import { contextOf, Replica } from './state-machine-replica.js'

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

/**
 * Index of the first command passed to `findFault`. It is high enough that an index can't be mistaken for one of the
 * state machine's own counters.
 */
const FIRST_INDEX = 1_001

/** Maximum number of characters of a state printed in an error message. */
const MAX_PRINTED = 500

export interface FixtureOptions extends InstanceOptions {
  readonly fc: FastCheck
  readonly command: Arbitrary<unknown>
  /**
   * Returns the value by which state machines are compared. If this is null, their snapshots are compared byte by byte.
   */
  readonly digest: ((stateMachine: Machine) => unknown) | null
  readonly codec: Codec<unknown> | null
  readonly seed: number
  /** The number of inputs for each case; null for the default. */
  readonly numRuns: number | null
}

/** Options for creating a replica. They affect only a state machine that keeps its state on disk. */
interface CreateOptions {
  /**
   * Whether the replica's log indexes stay below those of the other replicas, so that it can restore their snapshots.
   */
  readonly isLagging?: boolean
  /** The replica commits its states on disk after each index that is a multiple of this number. */
  readonly commitEvery?: number
}

/** Creates replicas and checks properties over them. Each case has its own fixture. */
export class StateMachineFixture {
  readonly fc: FastCheck
  readonly #options: FixtureOptions
  /** The replicas of the current run that haven't been released. */
  readonly #replicas = new Set<Replica>()
  #traits: Promise<Traits> | null = null

  constructor(options: FixtureOptions) {
    this.#options = options
    this.fc = options.fc
  }

  traits(): Promise<Traits> {
    this.#traits ??= findTraits(this.#options)
    return this.#traits
  }

  /** Returns an arbitrary for logs of up to `maxLength` commands. */
  log(maxLength = 12, minLength = 0): Arbitrary<unknown[]> {
    return this.fc.array(this.#options.command, { minLength, maxLength })
  }

  /** Bundles a list of commands with the state machine factory, in the form that `findFault` takes. */
  underTest(log: readonly unknown[]): TriedMachine {
    const replicas = new Map<Machine, Replica>()
    return {
      log: log.map((command, at) => ({ decode: () => this.decode(command), context: contextOf(FIRST_INDEX + at) })),
      create: async () => {
        const replica = await this.create()
        const machine = replica.instance.hasDisk ? replica.withoutFields() : replica.instance.stateMachine
        replicas.set(machine, replica)
        return machine
      },
      release: (machine) => this.release(replicas.get(machine) as Replica),
      digest: this.#options.digest === null ? null : (machine) => replicas.get(machine)?.digest(),
    }
  }

  /** Returns a copy of the command, as if decoded from the log. */
  decode(command: unknown): unknown {
    const { codec } = this.#options
    try {
      return codec === null ? structuredClone(command) : codec.decode(codec.encode(command))
    } catch (error) {
      const message = `the command ${this.print(command)} can't be copied: give the \`codec\` of the commands`
      throw new RaftError('RAFT_INVALID_OPTION', message, { cause: error })
    }
  }

  /** Returns a new replica. It is released at the end of the run. */
  async create(options?: CreateOptions): Promise<Replica> {
    const replica = await this.createClosed(options)
    await replica.open()
    return replica
  }

  /** Returns a new replica whose on-disk states aren't open yet. It is released at the end of the run. */
  async createClosed({ isLagging = false, commitEvery = COMMIT_EVERY }: CreateOptions = {}): Promise<Replica> {
    const { hasDisk, readsFolder } = await this.traits()
    const replica = new Replica(new Instance(this.#options, readsFolder), {
      baseIndex: hasDisk && !isLagging ? DISK_BASE_INDEX : 0,
      commitEvery,
      decode: (command) => this.decode(command),
      digest: this.#options.digest,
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
  async snapshotOf(log: readonly unknown[]): Promise<{ readonly chunks: Uint8Array[]; readonly index: LogIndex }> {
    const source = await this.applied(log)
    const chunks = await source.snapshot()
    await this.release(source)
    return { chunks, index: source.lastApplied }
  }

  async release(replica: Replica): Promise<void> {
    if (this.#replicas.delete(replica)) await replica.release()
  }

  /** Throws unless `body` resolves for every value of `input`. */
  async check<Input>(
    { contract, maxRuns = Number.POSITIVE_INFINITY }: { readonly contract: string; readonly maxRuns?: number },
    input: Arbitrary<Input>,
    body: (input: Input) => Promise<void>,
  ): Promise<void> {
    const { fc } = this
    const { seed } = this.#options
    const { hasDisk, readsFolder, ignoredDisks } = await this.traits()
    const wantedRuns = this.#options.numRuns ?? (hasDisk || readsFolder ? DEFAULT_RUNS_WITH_FILES : DEFAULT_RUNS)
    const releaseAll = (): Promise<void> => runAll([...this.#replicas].map((replica) => () => this.release(replica)))
    const property = fc.asyncProperty(input, (value) => runAll([() => body(value), releaseAll]))
    const details = await withPatchedSources(() => fc.check(property, { seed, numRuns: Math.min(wantedRuns, maxRuns) }))
    if (!details.failed) return
    const { counterexample, errorInstance, numShrinks } = details
    const seen = textOf(errorInstance)
    const lines = [
      seen,
      ...ignoredDisks.map(({ text }) => `  possible cause: ${text}`),
      `  contract: ${contract}`,
      `  counterexample, shrunk ${numShrinks} times: ${fc.stringify(counterexample?.[0])}`,
      `  replay: testStateMachine(factory, { …the same, seed: ${seed} })`,
    ]
    throw new Error(lines.join('\n'), { cause: errorInstance })
  }

  /** Throws unless both replicas have the same state and return the same results for further commands. */
  async expectSame(
    what: string,
    actual: Replica,
    expected: { readonly replica: Replica; readonly next?: readonly unknown[] },
  ): Promise<void> {
    const { replica, next = [] } = expected
    this.expectEqual(`${what}: the state`, await actual.digest(), await replica.digest())
    for (const [at, command] of next.entries()) {
      const results = [await actual.apply(command), await replica.apply(command)] as const
      this.expectEqual(`${what}: the result of the command ${at + 1} that followed`, ...results)
    }
    if (next.length > 0)
      this.expectEqual(`${what}: the state after what followed`, await actual.digest(), await replica.digest())
  }

  expectEqual(what: string, actual: unknown, expected: unknown): void {
    if (isDeepStrictEqual(actual, expected)) return
    throw new Error(`${what} is ${this.print(actual)}, it must be ${this.print(expected)}`)
  }

  /** Formats a value, showing bytes as text if they are printable. */
  print(value: unknown): string {
    const text = isBytes(value) ? printBytes(value) : this.fc.stringify(value)
    return text.length <= MAX_PRINTED ? text : `${text.slice(0, MAX_PRINTED)}… (${text.length} characters)`
  }
}

function printBytes(bytes: Uint8Array): string {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes)
    if (!/[^\P{Cc}\n\r\t]/u.test(text)) return JSON.stringify(text)
  } catch {
    // The bytes aren't valid UTF-8, so fall through and print them in hexadecimal.
  }
  return `bytes(${Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')})`
}
