// Parts that the simulator and the seeded bugs replace or watch. Not part of the public API: reached by a symbol in the
// options, never exported from the root, and empty in production.
import type { CoreEvent } from '../../core/event.js'
import type { Output } from '../../core/output.js'
import type { RaftCore } from '../../core/raft-core.js'
import type { Rules } from '../../core/rules.js'
import type { CoreOptions, CoreView, RestoredState } from '../../core/state.js'
import type { Configuration } from '../../core/types.js'
import type { NodeRules } from './node-rules.js'

/** Key of `Internals` in the options of a RaftNode. */
export const INTERNALS: unique symbol = Symbol.for('helios-raft/internals')

/** The state of the LogWriter when it is given an Output. */
export interface WriterPosition {
  /** The Output has entries or a hard state to write. */
  readonly writes: boolean
  /** An earlier write isn't durable yet. */
  readonly hasEarlierWrites: boolean
}

/** The part of a core that the driver uses. */
export interface SteppedCore extends Pick<RaftCore, 'standsAlone' | 'step'> {
  readonly state: CoreView
}

/** Everything needed to make a core. */
export interface CoreStart {
  readonly options: CoreOptions
  readonly restored: RestoredState
  /** Time by the clock of its events, ms. */
  readonly now: number
}

export interface Internals {
  /** Replacements of single decisions of the core. */
  readonly rules?: Partial<Rules> | undefined
  /** Configuration before the first entry of the log, as if the cluster had already been created. @defaultValue none */
  readonly founding?: Configuration | undefined
  /** Makes store ids and nonces. @defaultValue 128 random bits */
  readonly makeId?: (() => string) | undefined
  /** Replacements of single decisions around the core. */
  readonly nodeRules?: Partial<NodeRules> | undefined
  /** Called at each start. Returns the core that runs in place of the real one, and may alter its events and Outputs. */
  readonly wrapCore?: ((core: SteppedCore, options: CoreOptions) => SteppedCore) | undefined
  /** Whether `messagesAfterPersist` of an Output wait (H111). @defaultValue `writes || hasEarlierWrites` */
  readonly answersWait?: ((position: WriterPosition) => boolean) | undefined
  /** Called before the core is made. With this and the events that `observe` sees, the run can be replayed. */
  readonly observeStart?: ((start: CoreStart) => void) | undefined
  /**
   * Called without an event when the core was made, and after each step, before its Output is carried out. Must not change the
   * Output.
   */
  readonly observe?: ((state: CoreView, event: CoreEvent | null, output: Output | null) => void) | undefined
  /** Called when the last Output was handed out, or was empty: the next event begins a new one. */
  readonly observeHandOut?: ((state: CoreView) => void) | undefined
  /** Called when the core finds a bug in itself at this event; `output` is what it was given. The node stops. */
  readonly observeFailure?: ((event: CoreEvent, output: Output) => void) | undefined
}

/** Sees everything that is needed to replay the run of a core. */
export type CoreObserver = Pick<Internals, 'observeStart' | 'observe' | 'observeHandOut' | 'observeFailure'>

/** The internals in the options, if there are any. */
export function internalsOf(options: object): Internals {
  return (options as { readonly [INTERNALS]?: Internals })[INTERNALS] ?? {}
}

/** Adds an observer, which is called after those in `internals`. */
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
