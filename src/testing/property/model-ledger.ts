// Tracks the possible states of the user's model. An acknowledged command is applied to each. A command with an unknown
// outcome may already have been applied, may be applied later, or never, so every candidate state is kept until a
// result or an observed state rules it out.
import { isDeepStrictEqual } from 'node:util'
import { RaftError } from '../../base/errors.js'
import { isError, isPlainObject } from '../../base/values.js'

/** Maximum number of outstanding commands with an unknown outcome. At this limit, no more are proposed. */
export const MAX_UNKNOWN = 3

/**
 * Maximum number of possible model states tracked. If there are more, command results and the user's `check` rule out
 * too few of them.
 */
const MAX_CANDIDATES = 1_000

/** Maximum number of candidate states shown in an error. */
const MAX_SHOWN = 3

interface LedgerOptions<Command, Result, Model> {
  readonly apply: (model: Model, command: Command, context: { readonly version: number }) => Result
  readonly clone: (model: Model) => Model
  readonly print: (value: unknown) => string
}

/** A command with an unknown outcome. */
interface OpenCommand<Command> {
  readonly command: Command
  /** Returns the state machine versions that it may have been applied with so far. */
  readonly versions: () => readonly number[]
}

/** Returns what contradicts a possible state of the model, which it may change, or null. */
type Test<Model> = (model: Model) => Error | string | null

/** One possible state of the model. */
interface Candidate<Command, Model> {
  readonly model: Model
  /** Commands with an unknown outcome that have not been applied to this possible state, keyed by sequence number. */
  readonly open: ReadonlyMap<number, OpenCommand<Command>>
}

/**
 * Tracks the states that the user's model may be in during one run. The model object that fast-check supplied
 * represents the case in which no command with an unknown outcome was applied.
 */
export class ModelLedger<Command, Result, Model extends object> {
  readonly #options: LedgerOptions<Command, Result, Model>
  #candidates: readonly Candidate<Command, Model>[]
  #unknownCount = 0
  #hasFailed = false

  constructor(model: Model, options: LedgerOptions<Command, Result, Model>) {
    this.#options = options
    this.#candidates = [{ model, open: new Map() }]
  }

  get candidateCount(): number {
    return this.#candidates.length
  }

  /** Whether a command was already found to contradict the model. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  /** Whether another command with an unknown outcome can be tracked. */
  get hasCapacity(): boolean {
    return this.#candidates.every(({ open }) => open.size < MAX_UNKNOWN)
  }

  /**
   * Applies an acknowledged command to every possible model state, and keeps the states that produce `result`.
   * @param versions - the state machine versions that the command may have been applied with
   * @throws Error if none does
   */
  acknowledged(command: Command, result: Result, versions: readonly number[] = [1]): void {
    const { apply, print } = this.#options
    const tests = versions.map((version): Test<Model> => {
      return (model) => {
        const expected = apply(model, command, { version })
        return isDeepStrictEqual(expected, result) ? null : `the model gives ${print(expected)}`
      }
    })
    const inVersion = versions.some((version) => version > 1) ? ` in version ${versions.join(' or ')}` : ''
    this.#narrow(`propose(${print(command)}) returned ${print(result)}${inVersion}`, tests)
  }

  /** Records a command with an unknown outcome, which may be applied at any time from now on. */
  unknown(command: Command, versions: () => readonly number[] = () => [1]): void {
    const number = this.#unknownCount++
    const added = { command, versions }
    this.#candidates = this.#candidates.map(({ model, open }) => ({ model, open: new Map(open).set(number, added) }))
  }

  /**
   * Keeps the possible model states that `check` accepts for an observed node, which must have applied all acknowledged
   * commands.
   * @throws the error of `check` if it rejects all of them
   */
  observed(what: string, check: (model: Model) => void): void {
    const test: Test<Model> = (model) => {
      try {
        check(model)
        return null
      } catch (error) {
        return isError(error) ? error : String(error)
      }
    }
    this.#narrow(what, [test])
  }

  /**
   * Keeps only the possible model states that pass one of the `tests`. Each state is tested as it is, and also
   * with commands of unknown outcome applied to it.
   */
  #narrow(what: string, tests: readonly Test<Model>[]): void {
    const kept: Candidate<Command, Model>[] = []
    const problems: (Error | string)[] = []
    for (const candidate of this.#candidates) {
      // Clone all variants up front, because a test may mutate the original candidate's model.
      const trials = [candidate, ...this.#withOpenApplied(candidate)].flatMap(({ model, open }) =>
        tests.map((test, at) => ({ test, possible: { model: at === 0 ? model : this.#options.clone(model), open } })),
      )
      for (const { test, possible } of trials) {
        const problem = test(possible.model)
        if (problem !== null) problems.push(problem)
        else if (!kept.some((other) => isDeepStrictEqual(other, possible))) kept.push(possible)
        if (kept.length > MAX_CANDIDATES) throw tooMany()
      }
    }
    if (kept.length === 0) throw this.#contradiction(what, problems)
    this.#candidates = kept
  }

  *#withOpenApplied({ model, open }: Candidate<Command, Model>): Generator<Candidate<Command, Model>> {
    for (const [number, { command, versions }] of open) {
      for (const version of versions()) {
        const copy = this.#options.clone(model)
        this.#options.apply(copy, command, { version })
        const applied = { model: copy, open: new Map([...open].filter(([other]) => other !== number)) }
        yield* this.#withOpenApplied(applied)
        yield applied
      }
    }
  }

  #contradiction(what: string, problems: readonly (Error | string)[]): Error {
    this.#hasFailed = true
    const texts = [...new Set(problems.map((problem) => (isError(problem) ? problem.message : problem)))]
    const shown = texts.slice(0, MAX_SHOWN).join('; or ')
    const more = texts.length > MAX_SHOWN ? ` (and ${texts.length - MAX_SHOWN} more)` : ''
    const cause = problems.find((problem) => isError(problem))
    return new Error(`${what}, but ${shown}${more}`, cause === undefined ? {} : { cause })
  }
}

/**
 * Deep-copies a plain-data model, including its Maps, Sets, arrays and objects, and preserves the model's own
 * prototype.
 */
export function cloneModel<Model extends object>(model: Model): Model {
  try {
    const copy: Model = structuredClone(model)
    if (!isPlainObject(copy)) return copy
    return Object.setPrototypeOf(copy, Object.getPrototypeOf(model) as object) as Model
  } catch (error) {
    const message =
      'the model of raftCommands is not plain data, and a command has an unknown outcome or version: give `clone`'
    throw new RaftError('RAFT_INVALID_OPTION', message, { cause: error })
  }
}

function tooMany(): RaftError {
  const message = `more than ${MAX_CANDIDATES} states of the model are possible: make its results or \`check\` more specific`
  return new RaftError('RAFT_OVERLOADED', message)
}
