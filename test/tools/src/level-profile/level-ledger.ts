// Records the calls of all clients, and checks them against the replayed log. The log fixes the order of the writes, so
// linearizability needs no search: each call must fit a log index that is not below that of any call that returned
// before it began.
import type { LogIndex } from '../../../../dist/core/types.js'
import type { Version } from './database-model.js'
import {
  brief,
  type Clear,
  entriesIn,
  type Input,
  isIn,
  isSame,
  type Output,
  outcomeOf,
  type OwnCommand,
  type Read,
  signatureOf,
  type Write,
} from './level-model.js'
import { type Callers, type LevelWorld, LogReplay } from './log-replay.js'

export type Outcome = 'ok' | 'rejected' | 'unknown'

export interface Call<Kind extends Input = Input> {
  readonly input: Kind
  /** The highest index that a call had observed when this one began. */
  readonly first: LogIndex
  /** The last index that was applied when the call began. */
  readonly begunAt: LogIndex
  /** The last index that was applied when the call returned, or when its data was fixed. */
  last: LogIndex
  outcome: Outcome
  /** For a write whose order is promised: its database object, and its position among all calls. */
  readonly turn: { readonly object: string; readonly number: number } | null
}

/** A write or command in the log. */
interface Applied {
  readonly input: Write | OwnCommand
  readonly index: LogIndex
  readonly output: Output
}

export class LevelLedger implements Callers {
  readonly log: LogReplay
  /** The highest index that a call that has returned must have observed. */
  observedIndex: LogIndex = 0
  readonly #world: LevelWorld
  /** The clients' calls that write or run a command, keyed by `signatureOf`. */
  readonly #changeCalls = new Map<string, Call[]>()
  readonly #clearCalls: Call<Clear>[] = []
  /** Keyed by `signatureOf`. */
  readonly #applied = new Map<string, Applied[]>()
  /** The logged batches that only delete, which come from `del` or `clear`. */
  readonly #deletions: (Applied & { readonly input: Write })[] = []
  /** For each database object, the position in call order of its last write that reached the log. */
  readonly #lastTurns = new Map<string, number>()
  #callCount = 0

  constructor(world: LevelWorld, uploadIdleMs: number) {
    this.#world = world
    this.log = new LogReplay(world, this, uploadIdleMs)
  }

  /**
   * Records a call. Its outcome is `unknown` until it ends.
   * @param object - names the database object, if the write must be applied in the order of that object's calls
   * @param first - see `Call`
   */
  begin(input: Input, object: string | null = null, first: LogIndex = this.observedIndex): Call {
    const turn = object === null ? null : { object, number: this.#callCount++ }
    const call: Call = { input, first, begunAt: this.log.lastIndex, last: Infinity, outcome: 'unknown', turn }
    if (input.type === 'write' || input.type === 'command') append(this.#changeCalls, signatureOf(input), call)
    else if (input.type === 'clear') this.#clearCalls.push(call as Call<Clear>)
    return call
  }

  /** Records that no later entry can affect a call. */
  pin(call: Call): void {
    call.last = Math.min(call.last, this.log.lastIndex)
  }

  /** Records the end of a call, and checks its output if it has one. */
  end(call: Call, outcome: Outcome, output?: Output): void {
    call.outcome = outcome
    if (outcome !== 'unknown') this.pin(call)
    if (output !== undefined) this.observedIndex = Math.max(this.observedIndex, this.#indexOf(call, output) ?? 0)
  }

  writeOf(logged: Write): Write {
    if (isDeletion(logged)) return logged
    const signature = signatureOf(logged)
    const [call] = this.#changeCalls.get(signature) ?? []
    if (call === undefined) this.#world.invariants.fail('call-count', `no client wrote ${signature}`)
    else if (call.turn !== null && !this.#applied.has(signature)) {
      const { object, number } = call.turn
      if (number < (this.#lastTurns.get(object) ?? 0)) {
        this.#world.invariants.fail('call-order', `${signature} was applied after a later write of ${object}`)
      }
      this.#lastTurns.set(object, number)
    }
    return (call?.input as Write | undefined) ?? logged
  }

  onApplied(input: Write | OwnCommand, index: LogIndex, output: Output): void {
    append(this.#applied, signatureOf(input), { input, index, output })
    if (input.type === 'write' && isDeletion(input)) this.#deletions.push({ input, index, output })
  }

  /** Checks that no write was applied more often than its calls allow. Called when no further entry can commit. */
  check(): void {
    for (const [signature, all] of this.#applied) {
      const outcomes = (this.#changeCalls.get(signature) ?? []).map(({ outcome }) => outcome)
      const applied = all.filter((each) => each.output !== false && !this.#isOfClear(each))
      if (applied.length > outcomes.filter((outcome) => outcome !== 'rejected').length) {
        const indexes = applied.map(({ index }) => index)
        const problem = `${signature} ended as [${outcomes.join()}], and was applied at [${indexes.join()}]`
        this.#world.invariants.fail('call-count', problem)
      }
      if (applied.length > 0 && !outcomes.includes('ok')) this.#world.coverage.count('level.unknownWasApplied')
    }
  }

  /** Returns the lowest index that explains a call's output, and reports a violation if there is none. */
  #indexOf(call: Call, output: Output): LogIndex | void {
    const { input } = call
    if (input.type === 'clear') return this.#indexOfClear(call, input)
    if (input.type !== 'write' && input.type !== 'command') return this.#indexOfRead(call, input, output)
    const signature = signatureOf(input)
    const applied = this.#applied.get(signature)?.find(({ index }) => index > call.begunAt)
    const { invariants } = this.#world
    if (applied === undefined) return invariants.fail('call-count', `${signature} returned, but was not applied`)
    if (isSame(applied.output, output)) return applied.index
    invariants.fail('call-result', `${signature} returned ${brief(output)}, not ${brief(applied.output)}`)
  }

  #indexOfRead(call: Call, input: Read, output: Output): LogIndex | void {
    const versions = this.log.database(input.database).versionsIn(call)
    const dueOf = ({ contents }: Version): Output => outcomeOf(contents, input).output
    const version = versions.find((each) => isSame(dueOf(each), output))
    if (version !== undefined) return version.index
    const due = versions.map((each) => `${brief(dueOf(each))} from ${each.index}`).join(' or ')
    const problem = `${brief(input)} during ${call.first}..${call.last} returned ${brief(output)}, not ${due}`
    this.#world.invariants.fail('linearizability', problem)
  }

  /** A `clear` must delete all keys that its range had at one index during the call. */
  #indexOfClear(call: Call, { database, range }: Clear): LogIndex | void {
    const deletedAt = new Map<string, LogIndex>()
    for (const { input, index } of this.#deletions.toReversed()) {
      if (input.database === database && index > call.begunAt) {
        for (const [key] of input.writes) deletedAt.set(key, index)
      }
    }
    const indexes = this.log
      .database(database)
      .versionsIn(call)
      .map(({ index, contents }) =>
        Math.max(index, ...entriesIn(contents, range).map(([key]) => deletedAt.get(key) ?? Infinity)),
      )
    if (Math.min(...indexes) < Infinity) return Math.min(...indexes)
    const problem = `a clear of ${brief(range)} in ${database} during ${call.first}..${call.last} left keys behind`
    this.#world.invariants.fail('linearizability', problem)
  }

  #isOfClear({ input, index }: Applied): boolean {
    if (input.type !== 'write' || !isDeletion(input)) return false
    return this.#clearCalls.some(({ input: { database, range }, outcome, begunAt, last }) => {
      const isDuring = outcome !== 'rejected' && begunAt < index && index <= last
      return isDuring && database === input.database && input.writes.every(([key]) => isIn(range, key))
    })
  }
}

/** Such a write has no unique value that identifies its call. */
function isDeletion({ writes }: Write): boolean {
  return writes.every(([, value]) => value === null)
}

function append<T>(lists: Map<string, T[]>, key: string, item: T): void {
  const list = lists.get(key) ?? []
  list.push(item)
  lists.set(key, list)
}
