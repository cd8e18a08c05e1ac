// How the node finds the application's own objects in a state machine, which may be combined from parts.
import { processWide } from '../../base/process-wide.js'
import type { LogIndex } from '../../core/types.js'

/** The key of a state machine's `Origin`. Registered globally, so that other copies of the library find it. */
export const ORIGIN: unique symbol = Symbol.for('helios-raft/origin')

/** What `createStateMachine` and `combine` record about their result. */
export interface Origin {
  /** The object that was returned. A copy such as `{ ...machine }` shares its state, but may hold more. */
  readonly machine: object
  readonly parts?: ReadonlyMap<string, Subtree>
  /** The plain state of `createStateMachine`. */
  readonly state?: object
  /** The top-level fields of its `initialState`. */
  readonly initialFields?: readonly string[]
  /** Only for a state machine with `transactions`. */
  readonly transactions?: TransactionsOrigin
  /** Captures the current state, without that of the parts. Null if the state can't be copied. */
  capture(): Reset | null
  /**
   * Runs the migrations that are due now that `version` is active, and returns whether there were any.
   * @throws what a migration throws
   */
  migrate?(version: number): boolean
}

/** What the node needs of a state machine with `transactions`. */
export interface TransactionsOrigin {
  /** The top-level fields of `state` that the log hasn't set yet. Members may differ in them. */
  readonly unsetFields: ReadonlySet<string>
  /** The index of the last batch whose effects didn't fit this state; 0 if there is none. It is part of the record. */
  readonly skippedAt: LogIndex
  /**
   * Returns the replicated values that don't show in `state`, by their names in a snapshot: first the layer's small
   * record, then the Map of idempotency keys. There are none before the first batch.
   */
  records(): readonly (readonly [name: string, value: unknown])[]
}

/**
 * Brings back a captured state, and reports whether it could.
 * @param onReplaced - called if the state gets new objects
 */
export type Reset = (onReplaced: () => void) => boolean

/** A whole state machine, or one of its parts. */
export interface Subtree {
  /** The object as the application gave it. */
  readonly given: {
    readonly version?: number | undefined
    readonly digest?: unknown
    readonly addsData?: unknown
    readonly [ORIGIN]?: Origin
  }
  readonly diskStates: ReadonlyMap<string, unknown>
  /** False for a part that no restored snapshot contained. */
  readonly wasInSnapshot?: boolean
  /** True for a part that has never been used, and that other members may not have. */
  readonly isNew?: boolean
  /** True for a part that once ran alone. */
  readonly isAdopted?: boolean
  /** True for a part whose latest digest was empty, by which it abstains from a comparison. */
  readonly isDigestEmpty?: boolean
}

/** Maps a state machine to the function that logs a warning on its latest node. */
export const warnerOf: WeakMap<object, (message: string) => void> = processWide('warners', () => new WeakMap())

/** Lists a state machine and all its parts, each with what a message calls it. */
export function subtreesOf(tree: Subtree, path: readonly string[] = []): (readonly [string, Subtree])[] {
  const name = path.length === 0 ? 'the state machine' : `the part '${path.join('/')}'`
  const parts = [...(tree.given[ORIGIN]?.parts ?? [])]
  return [[name, tree], ...parts.flatMap(([key, part]) => subtreesOf(part, [...path, key]))]
}

/** Whether this state machine, or one of its parts, can mark commands as deletions. */
export function hasAddsData(machine: Subtree['given']): boolean {
  const parts = machine[ORIGIN]?.parts
  return parts ? [...parts.values()].some((part) => hasAddsData(part.given)) : machine.addsData !== undefined
}

/** Whether members compare any of this state machine, by a digest or by hashes. */
export function isCompared(machine: Subtree['given']): boolean {
  const { state, parts = [] } = machine[ORIGIN] ?? {}
  return machine.digest !== undefined || state !== undefined || [...parts].some(([, part]) => isCompared(part.given))
}
