// Records the calls of all clients and the commands in the log, and checks that they match. The expected contents at
// each log index come from replaying the log on an independent model, never from the LevelState under test.
import {
  type Batch,
  decodeCommand,
  isWriteCommand,
  type WriteCommand,
} from '../../../../dist/abstract-level/write-command.js'
import type { LogIndex } from '../../../../dist/core/types.js'
import type { Coverage } from '../../../../dist/testing/checkers/coverage.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import { checkLinearizability } from '../../../../dist/testing/linearizability/check.js'
import type { Operation } from '../../../../dist/testing/linearizability/operation.js'
import type { Timeline } from '../../../../dist/testing/world/timeline.js'
import type { Trace } from '../../../../dist/testing/trace/trace.js'
import {
  type Contents,
  type Input,
  isChange,
  logOrderModel,
  type LogStep,
  type Output,
  outcomeOf,
  type OwnCommand,
  type Pair,
  signatureOf,
  withWrites,
  type Write,
} from './level-model.js'

/** Time limit for checking one history, in real ms. */
const SEARCH_TIMEOUT_MS = 60_000

export type LevelCommand = WriteCommand | OwnCommand
type Call = { -readonly [Field in keyof Operation<Input, Output>]: Operation<Input, Output>[Field] }

/** The parts of the simulated cluster that the profile's components use. */
export interface LevelWorld {
  readonly timeline: Timeline
  readonly invariants: Invariants
  readonly coverage: Coverage
  readonly trace: Trace
}

/** What one log entry did to a database. */
interface Change {
  readonly index: LogIndex
  /** The entry's last write to each key. */
  readonly writes: readonly Pair[]
  readonly contents: Contents
}

/** The log index, time and output of a write or command that was applied. */
interface Applied {
  readonly index: LogIndex
  readonly atMs: number
  readonly output: Output
}

export class LevelLedger {
  readonly #world: LevelWorld
  readonly #readCalls: Call[] = []
  /** The clients' calls that write or run a command, keyed by `signatureOf`. */
  readonly #changeCalls = new Map<string, Call[]>()
  readonly #changes = new Map<string, Change[]>()
  /**
   * The writes and commands in the log, by database. Unlike `#changes`, this lists each batch of an entry, even a batch
   * whose conditions failed.
   */
  readonly #steps = new Map<string, LogStep[]>()
  /** The applied writes and commands, keyed by `signatureOf`. */
  readonly #applied = new Map<string, Applied[]>()
  /** The expected outputs by log index: one for a command, or one for each batch in the entry. */
  readonly #outputs = new Map<LogIndex, readonly Output[]>()
  /** For each write call, its database object and its position in call order. */
  readonly #turns = new Map<Call, { readonly object: string; readonly turn: number }>()
  /** For each database object, the position in call order of its last write that reached the log. */
  readonly #lastTurns = new Map<string, number>()
  #lastIndex: LogIndex = 0

  constructor(world: LevelWorld) {
    this.#world = world
  }

  /**
   * Records a call. Its outcome is `unknown` until the caller fills it in.
   * @param object - names the database object, whose writes must be applied in the order of their calls
   */
  begin(client: number, input: Input, object: string): Call {
    const call: Call = {
      client,
      input,
      invokedMs: this.#world.timeline.nowMs,
      returnedMs: Infinity,
      outcome: 'unknown',
    }
    if (input.type === 'write') this.#turns.set(call, { object, turn: this.#turns.size })
    if (isChange(input)) append(this.#changeCalls, signatureOf(input), call)
    else this.#readCalls.push(call)
    return call
  }

  /** Returns the outputs that a command must produce. Called whenever a node applies a command. */
  outputsOf(index: LogIndex, command: LevelCommand): readonly Output[] {
    const known = this.#outputs.get(index)
    if (known !== undefined) return known
    if (index < this.#lastIndex)
      this.#world.invariants.fail(
        'applied-in-order',
        `one node applied the command at ${index}, and another skipped it`,
      )
    const inputs = isWriteCommand(command)
      ? decodeCommand(command).batches.map((batch) => this.#writeOf(batch))
      : [command]
    if (inputs.length > 1) this.#world.coverage.count('level.sharedEntry')
    const outputs = inputs.map((input) => this.#replay(index, input))
    this.#outputs.set(index, outputs)
    this.#lastIndex = index
    return outputs
  }

  contentsAt(database: string, index: LogIndex = this.#lastIndex): Contents {
    return this.#changes.get(database)?.findLast((change) => change.index <= index)?.contents ?? {}
  }

  changeAfter(database: string, index: LogIndex): Change | undefined {
    return this.#changes.get(database)?.find((change) => change.index > index)
  }

  /**
   * Checks the outcomes of all calls and their linearizability. Called at the end of the run, when no further entry can
   * commit.
   */
  check(): void {
    const { invariants } = this.#world
    const history = this.#readCalls.filter(({ outcome }) => outcome === 'ok')
    for (const [signature, calls] of this.#changeCalls) history.push(...this.#checkCount(signature, calls))
    if (invariants.violation !== null) return
    const model = logOrderModel(this.#steps)
    const { verdict, failure } = checkLinearizability(model, history, { timeoutMs: SEARCH_TIMEOUT_MS })
    if (verdict === 'ok') return
    const reason = failure?.text ?? `the search of its ${history.length} calls timed out after ${SEARCH_TIMEOUT_MS} ms`
    invariants.fail('linearizability', `the history is ${verdict}, with its writes in the order of the log: ${reason}`)
  }

  /**
   * Returns the client's write that produced a batch in the log. The write's conditions are taken from the client's
   * call, because the log holds only their fingerprints.
   */
  #writeOf(batch: Batch): Write {
    const split = (stored: string): string[] => Buffer.from(stored, 'latin1').toString().split('\0')
    const [database = ''] = split(batch.writes[0]?.[0] ?? '')
    const writes = batch.writes.map(([key, value]): Pair => [split(key)[1] ?? '', value?.toString() ?? null])
    const logged: Write = { type: 'write', database, conditions: [], writes }
    const called = this.#changeCalls.get(signatureOf(logged))?.[0]
    if (called === undefined) this.#world.invariants.fail('call-count', `no client wrote ${signatureOf(logged)}`)
    // Skip the order check for a plain deletion, which has no unique value that identifies its call.
    else if (writes.some(([, value]) => value !== null)) this.#checkOrder(called)
    return (called?.input as Write | undefined) ?? logged
  }

  #checkOrder(call: Call): void {
    const { object, turn } = this.#turns.get(call) as { object: string; turn: number }
    const isRepeat = this.#applied.has(signatureOf(call.input as Write))
    if (!isRepeat && turn < (this.#lastTurns.get(object) ?? 0)) {
      const problem = `${signatureOf(call.input as Write)} (${call.outcome}) was applied after a later write of ${object}`
      this.#world.invariants.fail('call-order', problem)
    }
    this.#lastTurns.set(object, turn)
  }

  #replay(index: LogIndex, input: Write | OwnCommand): Output {
    const { database } = input
    const before = this.contentsAt(database, index)
    const { output, writes } = outcomeOf(before, input)
    append(this.#applied, signatureOf(input), { index, atMs: this.#world.timeline.nowMs, output })
    const contents = withWrites(before, writes)
    append(this.#steps, database, { signature: signatureOf(input), contents })
    if (writes.length === 0) return output
    const changes = this.#changes.get(database)
    const earlier = changes?.at(-1)?.index === index ? (changes.pop()?.writes ?? []) : []
    const merged = [...new Map([...earlier, ...writes])]
    append(this.#changes, database, { index, writes: merged, contents })
    return output
  }

  /**
   * Checks that each call was applied as often as its outcome allows. Returns the calls with their unknown outcomes
   * resolved from the log where possible, because each unknown outcome can double the linearizability search.
   */
  #checkCount(signature: string, calls: readonly Call[]): readonly Call[] {
    const applied = this.#applied.get(signature) ?? []
    const known = calls.filter(({ outcome }) => outcome === 'ok')
    const unknown = calls.filter(({ outcome }) => outcome === 'unknown')
    if (applied.length < known.length || applied.length > known.length + unknown.length) {
      const [outcomes, indexes] = [calls.map(({ outcome }) => outcome), applied.map(({ index }) => index)]
      const problem = `${signature} ended as [${outcomes.join()}], and was applied at [${indexes.join()}]`
      this.#world.invariants.fail('call-count', problem)
    }
    if (applied.length === known.length) return known
    this.#world.coverage.count('level.unknownWasApplied')
    if (known.length + unknown.length > 1) return [...known, ...unknown]
    const [{ atMs, output }] = applied as [Applied]
    return unknown.map((call) => ({ ...call, outcome: 'ok', returnedMs: atMs, output }))
  }
}

function append<T>(lists: Map<string, T[]>, key: string, item: T): void {
  const list = lists.get(key) ?? []
  list.push(item)
  lists.set(key, list)
}
