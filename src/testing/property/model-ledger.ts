// The possible states of the user's model. An acknowledged command is applied to it. A command of unknown outcome may have been
// applied, may be applied later, or never, so every possibility is kept until an answer or a state rules it out.
import { isDeepStrictEqual } from 'node:util'
import { RaftError } from '../../errors.js'
import { isError, isPlainObject } from '../../values.js'

/** Maximum number of commands of unknown outcome at a time. At this limit, no more are proposed. */
export const MAX_UNKNOWN = 3

/** Maximum number of possibilities kept. Any more means that the model's results and `check` reveal too little. */
const MAX_CANDIDATES = 1_000

/** Possibilities that an error shows. */
const MAX_SHOWN = 3

interface LedgerOptions<Command, Result, Model> {
  readonly apply: (model: Model, command: Command) => Result
  readonly clone: (model: Model) => Model
  readonly print: (value: unknown) => string
}

/** One possibility. */
interface Candidate<Command, Model> {
  readonly model: Model
  /** Commands of unknown outcome that aren't applied in this possibility, by number. */
  readonly open: ReadonlyMap<number, Command>
}

/** The possibilities of one run. The model object of the run is the possibility in which no command of unknown outcome was applied. */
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

  /** Whether there is room for one more command of unknown outcome. */
  get hasRoom(): boolean {
    return this.#candidates.every(({ open }) => open.size < MAX_UNKNOWN)
  }

  /** @throws Error if no possibility gives this result */
  acknowledged(command: Command, result: Result): void {
    const { apply, print } = this.#options
    this.#narrow(`propose(${print(command)}) returned ${print(result)}`, (model) => {
      const expected = apply(model, command)
      return isDeepStrictEqual(expected, result) ? null : `the model gives ${print(expected)}`
    })
  }

  /** The outcome of the command is unknown: it may be applied at any time from now on. */
  unknown(command: Command): void {
    const number = this.#unknownCount++
    this.#candidates = this.#candidates.map(({ model, open }) => ({ model, open: new Map(open).set(number, command) }))
  }

  /**
   * Compares a state that holds all acknowledged commands. @throws the error of `check` if it rejects every possibility
   */
  observed(what: string, check: (model: Model) => void): void {
    this.#narrow(what, (model) => {
      try {
        check(model)
        return null
      } catch (error) {
        return isError(error) ? error : String(error)
      }
    })
  }

  /** Keeps the possibilities for which `problemOf` returns null, each with any of its open commands applied first. */
  #narrow(what: string, problemOf: (model: Model) => Error | string | null): void {
    const kept: Candidate<Command, Model>[] = []
    const problems: (Error | string)[] = []
    for (const candidate of this.#candidates) {
      // All copies are made before the candidate itself is changed.
      for (const possible of [candidate, ...this.#withOpenApplied(candidate)]) {
        const problem = problemOf(possible.model)
        if (problem !== null) problems.push(problem)
        else if (!kept.some((other) => isDeepStrictEqual(other, possible))) kept.push(possible)
        if (kept.length > MAX_CANDIDATES) throw tooMany()
      }
    }
    if (kept.length === 0) throw this.#contradiction(what, problems)
    this.#candidates = kept
  }

  *#withOpenApplied({ model, open }: Candidate<Command, Model>): Generator<Candidate<Command, Model>> {
    for (const [number, command] of open) {
      const copy = this.#options.clone(model)
      this.#options.apply(copy, command)
      const applied = { model: copy, open: new Map([...open].filter(([other]) => other !== number)) }
      yield* this.#withOpenApplied(applied)
      yield applied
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

/** A copy of plain data, with the prototype of the model itself: Maps, Sets, arrays and objects in it are copied. */
export function cloneModel<Model extends object>(model: Model): Model {
  try {
    const copy: Model = structuredClone(model)
    if (!isPlainObject(copy)) return copy
    return Object.setPrototypeOf(copy, Object.getPrototypeOf(model) as object) as Model
  } catch (error) {
    const message = 'the model of raftCommands is not plain data, and a command has an unknown outcome: give `clone`'
    throw new RaftError('RAFT_INVALID_OPTION', message, { cause: error })
  }
}

function tooMany(): RaftError {
  const message = `more than ${MAX_CANDIDATES} states of the model are possible: make its results or \`check\` more specific`
  return new RaftError('RAFT_OVERLOADED', message)
}
