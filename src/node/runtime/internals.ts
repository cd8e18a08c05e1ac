// Hooks through which the simulator and the seeded bugs replace or observe parts of a node. Not part of the public API:
// they are passed under a symbol in the options, never exported from the root, and empty in production.
import type { CoreEvent } from '../../core/event.js'
import type { Output } from '../../core/output.js'
import type { RaftCore } from '../../core/raft-core.js'
import type { Rules } from '../../core/rules.js'
import type { CoreOptions, CoreView, RestoredState } from '../../core/state.js'
import type { Configuration } from '../../core/types.js'
import type { NodeRules } from '../rules/node-rules.js'

/** Key of `Internals` in the options of a RaftNode. */
export const INTERNALS: unique symbol = Symbol.for('helios-raft/internals')

/**
 * The state of the `LogWriter` when it receives the core's output, which determines whether responses must wait for a
 * write.
 */
export interface WriterPosition {
  /** Whether the Output has entries or a hard state to write. */
  readonly writes: boolean
  /** Whether an earlier write isn't durable yet. */
  readonly hasEarlierWrites: boolean
}

/** The part of a core that the driver uses. */
export interface SteppedCore extends Pick<RaftCore, 'standsAlone' | 'step'> {
  readonly state: CoreView
}

/** Everything needed to construct a core. */
export interface CoreStart {
  readonly options: CoreOptions
  readonly restored: RestoredState
  /** Start time, on the same clock as the core's events, in ms. */
  readonly now: number
}

export interface Internals {
  /** Overrides for individual rules of the core. */
  readonly rules?: Partial<Rules> | undefined
  /** Configuration before the first entry of the log, as if the cluster had already been created. @defaultValue none */
  readonly initialConfiguration?: Configuration | undefined
  /** Generates store ids and nonces. @defaultValue 128 random bits */
  readonly makeId?: (() => string) | undefined
  /** Set by the simulator, whose runs must not depend on real time. */
  readonly isSimulated?: boolean | undefined
  /** Overrides for individual rules of the node. */
  readonly nodeRules?: Partial<NodeRules> | undefined
  /** Called at each start. Returns the core that runs in place of the real one, and may alter its events and Outputs. */
  readonly wrapCore?: ((core: SteppedCore, options: CoreOptions) => SteppedCore) | undefined
  /**
   * Overrides whether the core's `messagesAfterPersist` are held until a write is durable (H111).
   * @defaultValue `writes || hasEarlierWrites`
   */
  readonly answersWait?: ((position: WriterPosition) => boolean) | undefined
  /**
   * Called before the core is created. Together with the events that `observe` sees, this is enough to replay the run.
   */
  readonly observeStart?: ((start: CoreStart) => void) | undefined
  /**
   * Called once without an event after the core is created, and then after each step, before its Output is processed.
   * Must not modify the Output.
   */
  readonly observe?: ((state: CoreView, event: CoreEvent | null, output: Output | null) => void) | undefined
  /**
   * Called when the `Output` that the core has accumulated is dispatched, or turns out to be empty. The next event
   * starts a new `Output`.
   */
  readonly observeHandOut?: ((state: CoreView) => void) | undefined
  /** Called when the core throws while stepping `event`, with the Output that it was given. The node then stops. */
  readonly observeFailure?: ((event: CoreEvent, output: Output) => void) | undefined
}

/** The hooks that observe everything needed to replay a core's run. */
export type CoreObserver = Pick<Internals, 'observeStart' | 'observe' | 'observeHandOut' | 'observeFailure'>

/** Returns the test hooks passed in the options under the `INTERNALS` symbol; an empty object if there are none. */
export function internalsOf(options: object): Internals {
  return (options as { readonly [INTERNALS]?: Internals })[INTERNALS] ?? {}
}

/** Returns a copy of `internals` whose hooks also call `observer`, after any existing observers. */
export function watchedBy(internals: Internals, observer: CoreObserver): Internals {
  return {
    ...internals,
    observeStart: both(internals.observeStart, observer.observeStart),
    observe: both(internals.observe, observer.observe),
    observeHandOut: both(internals.observeHandOut, observer.observeHandOut),
    observeFailure: both(internals.observeFailure, observer.observeFailure),
  }
}

function both<Args extends readonly unknown[]>(
  first: ((...args: Args) => void) | undefined,
  second: ((...args: Args) => void) | undefined,
): ((...args: Args) => void) | undefined {
  if (first === undefined || second === undefined) return first ?? second
  return (...args) => {
    first(...args)
    second(...args)
  }
}
