// Helpers for testStateMachine: replicas of the user's state machine, driven as a node drives them, and property checks
// over them. A failure reports the contract, the observed behaviour, and the smallest input that reproduces it.
import { isDeepStrictEqual } from 'node:util'
import type { LogIndex } from '../../core/types.js'
import { RaftError, textOf } from '../../errors.js'
import type { Codec } from '../../interfaces/codec.js'
import type { ApplyContext, SnapshotMeta, StateMachine } from '../../interfaces/state-machine.js'
import type { MachineUnderTest } from '../states/find-fault.js'
import { detectImpurity, withPatchedSources } from '../states/impurity-detector.js'
import type { Arbitrary, FastCheck } from '../base/fast-check.js'
import { isBytes, kindOf } from '../../values.js'

/** Timestamp of the first entry of each log, in ms since the Unix epoch. */
const FIRST_TIMESTAMP = 1_700_000_000_000

/**
 * Index of the first command passed to `findFault`. It is high enough that an index can't be mistaken for one of the
 * state machine's own counters.
 */
const FIRST_INDEX = 1_001

/** Maximum number of characters of a state printed in an error message. */
const MAX_PRINTED = 500

export interface FixtureOptions<Command, SM extends StateMachine<Command, unknown>> {
  readonly fc: FastCheck
  readonly create: () => SM
  readonly command: Arbitrary<Command>
  /**
   * Returns the value by which state machines are compared. If this is null, their snapshots are compared byte by byte.
   */
  readonly digest: ((stateMachine: SM) => unknown) | null
  readonly codec: Codec<Command> | null
  readonly seed: number
  readonly numRuns: number
}

/** Creates replicas and checks properties over them. Each case has its own fixture. */
export class StateMachineFixture<Command, SM extends StateMachine<Command, unknown> = StateMachine<Command, unknown>> {
  readonly fc: FastCheck
  readonly #options: FixtureOptions<Command, SM>

  constructor(options: FixtureOptions<Command, SM>) {
    this.#options = options
    this.fc = options.fc
  }

  /** Returns an arbitrary for logs of up to `maxLength` commands. */
  log(maxLength = 12): Arbitrary<Command[]> {
    return this.fc.array(this.#options.command, { maxLength })
  }

  /** Bundles a list of commands with the state machine factory, in the form that `findFault` takes. */
  underTest(log: readonly Command[]): MachineUnderTest {
    const { create, digest } = this.#options
    const logged = log.map((command, at) => ({
      decode: () => this.decode(command),
      context: contextOf(FIRST_INDEX + at),
    }))
    return { create, log: logged, digest: digest as MachineUnderTest['digest'] }
  }

  /** Returns a copy of the command, as if decoded from the log. */
  decode(command: Command): Command {
    const { codec } = this.#options
    try {
      return codec === null ? structuredClone(command) : codec.decode(codec.encode(command))
    } catch (error) {
      const message = `the command ${this.print(command)} can't be copied: give the \`codec\` of the commands`
      throw new RaftError('RAFT_INVALID_OPTION', message, { cause: error })
    }
  }

  create(): Replica<Command, SM> {
    return new Replica(this, this.#options)
  }

  /** Returns a new replica that has applied `log`. */
  async applied(log: readonly Command[]): Promise<Replica<Command, SM>> {
    const replica = this.create()
    await replica.applyAll(log)
    return replica
  }

  /** Throws unless `body` resolves for every value of `input`. */
  async check<Input>(contract: string, input: Arbitrary<Input>, body: (input: Input) => Promise<void>): Promise<void> {
    const { fc } = this
    const { seed, numRuns } = this.#options
    const details = await withPatchedSources(() => fc.check(fc.asyncProperty(input, body), { seed, numRuns }))
    if (!details.failed) return
    const { counterexample, errorInstance, numShrinks } = details
    const seen = textOf(errorInstance)
    const lines = [
      seen,
      `  contract: ${contract}`,
      `  counterexample, shrunk ${numShrinks} times: ${fc.stringify(counterexample?.[0])}`,
      `  replay: testStateMachine(factory, { …the same, seed: ${seed} })`,
    ]
    throw new Error(lines.join('\n'), { cause: errorInstance })
  }

  /** Throws unless both replicas have the same state and return the same results for further commands. */
  async expectSame(
    what: string,
    actual: Replica<Command, SM>,
    expected: { readonly replica: Replica<Command, SM>; readonly next?: readonly Command[] },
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

/** One instance of the state machine, with its last applied index. */
export class Replica<Command, SM extends StateMachine<Command, unknown>> {
  readonly stateMachine: SM
  /** Clocks and sources of randomness that `apply` has read. */
  readonly impurities: Set<string> = new Set()
  readonly #fixture: StateMachineFixture<Command, SM>
  readonly #options: FixtureOptions<Command, SM>
  #lastApplied: LogIndex = 0

  constructor(fixture: StateMachineFixture<Command, SM>, options: FixtureOptions<Command, SM>) {
    this.#fixture = fixture
    this.#options = options
    this.stateMachine = options.create()
  }

  apply(command: Command): Promise<unknown> {
    return this.applyDecoded(this.#fixture.decode(command))
  }

  /** Applies the command object itself, without copying it. */
  async applyDecoded(command: Command): Promise<unknown> {
    this.#lastApplied += 1
    const context = contextOf(this.#lastApplied)
    try {
      return await detectImpurity(this.impurities, () => this.stateMachine.apply(command, context))
    } catch (error) {
      const message = `apply threw '${textOf(error)}', which stops the node: to refuse a command, return a value`
      throw new Error(message, { cause: error })
    }
  }

  async applyAll(log: readonly Command[]): Promise<unknown[]> {
    const results: unknown[] = []
    for (const command of log) results.push(await this.apply(command))
    return results
  }

  /**
   * Starts a snapshot as a node does: the first chunk is requested in the same turn in which the iterable is obtained.
   * @param signal - notifies the state machine that the snapshot was aborted
   */
  async beginSnapshot(signal: AbortSignal = new AbortController().signal): Promise<RunningSnapshot> {
    const had = this.stateMachine.snapshot({ index: this.#lastApplied, term: 1, signal })
    const iterable = 'then' in had ? await had : had
    const iterator = iterable[Symbol.asyncIterator]()
    return { iterator, first: iterator.next() }
  }

  /** Takes a snapshot and returns all of its chunks. */
  async snapshot(): Promise<Uint8Array[]> {
    const { iterator, first } = await this.beginSnapshot()
    const chunks: Uint8Array[] = []
    for (let pulled = await first; pulled.done !== true; pulled = await iterator.next()) {
      expectChunk(pulled.value)
      chunks.push(pulled.value.slice())
    }
    return chunks
  }

  async restore(chunks: AsyncIterable<Uint8Array>, lastIncludedIndex: LogIndex): Promise<void> {
    const meta: SnapshotMeta = {
      lastIncludedIndex,
      lastIncludedTerm: 1,
      lastIncludedTimestamp: FIRST_TIMESTAMP + lastIncludedIndex * 1_000,
      configuration: { members: [], votersOutgoing: [] },
      configurationIndex: 0,
    }
    await this.stateMachine.restore(chunks, meta)
    this.#lastApplied = lastIncludedIndex
  }

  get lastApplied(): LogIndex {
    return this.#lastApplied
  }

  /** Returns the value that must be equal on all replicas. */
  async digest(): Promise<unknown> {
    const { digest } = this.#options
    return digest === null ? concat(await this.snapshot()) : await digest(this.stateMachine)
  }
}

function contextOf(index: LogIndex): ApplyContext {
  return { index, term: 1, timestamp: FIRST_TIMESTAMP + index * 1_000 }
}

interface RunningSnapshot {
  readonly iterator: AsyncIterator<Uint8Array>
  /** The promise for the snapshot's first chunk, which has already been requested. */
  readonly first: Promise<IteratorResult<Uint8Array>>
}

/** Throws unless the value is a valid snapshot chunk. */
export function expectChunk(chunk: unknown): asserts chunk is Uint8Array {
  if (isBytes(chunk)) return
  throw new Error(`snapshot gave a chunk that is ${kindOf(chunk)}, not a Uint8Array`)
}

export function concat(chunks: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(chunks.flatMap((chunk) => [...chunk]))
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
