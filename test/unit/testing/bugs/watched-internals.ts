// Instruments a seeded bug to detect when it first has an effect: an overridden rule decides differently from the
// library's, or a wrapped core differs from the inner one.
import { isDeepStrictEqual } from 'node:util'
import { deserialize, serialize } from 'node:v8'
import type { CoreEvent } from '../../../../src/core/event.js'
import type { Output } from '../../../../src/core/output.js'
import { RULES, type Rules } from '../../../../src/core/rules.js'
import type { CoreOptions, CoreView } from '../../../../src/core/state.js'
import type { Internals, SteppedCore, WriterPosition } from '../../../../src/node/runtime/internals.js'
import { runSeed, type SeedOptions } from '../../../tools/src/sim/run-seed.js'

/**
 * Counts the times that the bug had an effect. The first one fails the node, which ends the run; nothing else about the
 * run is checked.
 */
export class Reached {
  count = 0

  end(): never {
    this.count += 1
    throw new Error('the seeded bug made a difference')
  }
}

/** The seeds among the first sixteen whose runs are short and eventful. */
const SHORT_SEEDS = [5, 4, 2, 11, 13]

interface Search {
  /** Random seeds that are likely to trigger the bug, and are tried first. */
  readonly likely?: readonly number[] | undefined
  readonly profile?: SeedOptions['profile']
}

/** Returns whether a bug has an effect within the first `seedCount` seeds. */
export async function isReached(
  internals: Internals,
  seedCount: number,
  { likely = [], profile }: Search = {},
): Promise<boolean> {
  const seeds = Array.from({ length: seedCount }, (_, at) => at + 1)
  const reached = new Reached()
  for (const seed of new Set([...likely, ...SHORT_SEEDS, ...seeds])) {
    await runSeed(BigInt(seed), { profile, internals: watched(internals, reached) })
    if (reached.count > 0) return true
  }
  return false
}

export function watched(internals: Internals, reached: Reached): Internals {
  const { rules, answersWait, wrapCore } = internals
  return {
    ...internals,
    rules: rules && watchedRules(rules, reached),
    answersWait: answersWait && watchedAnswers(answersWait, reached),
    wrapCore: wrapCore && watchedCores(wrapCore, reached),
  }
}

function watchedRules(rules: Partial<Rules>, reached: Reached): Partial<Rules> {
  const entries = Object.entries(rules).map(([name, rule]) => {
    const right = RULES[name as keyof Rules] as (...args: unknown[]) => unknown
    const watch = (...args: unknown[]): unknown => {
      const decision = (rule as (...args: unknown[]) => unknown)(...args)
      if (decision !== right(...args)) reached.end()
      return decision
    }
    return [name, watch]
  })
  return Object.fromEntries(entries) as Partial<Rules>
}

function watchedAnswers(
  answersWait: (position: WriterPosition) => boolean,
  reached: Reached,
): (position: WriterPosition) => boolean {
  return (position) => {
    const decision = answersWait(position)
    if (decision !== (position.writes || position.hasEarlierWrites)) reached.end()
    return decision
  }
}

function watchedCores(
  wrapCore: (core: SteppedCore, options: CoreOptions) => SteppedCore,
  reached: Reached,
): (core: SteppedCore, options: CoreOptions) => SteppedCore {
  return (core, options) => {
    const inner = new InnerCore(core)
    const before = copyOf(core.state)
    const outer = wrapCore(inner, options)
    if (!isSame(before, copyOf(core.state))) reached.end()
    return {
      state: core.state,
      standsAlone: (event) => outer.standsAlone(event),
      step(event, output) {
        if (reached.count > 0) return outer.step(event, output)
        inner.begin(event)
        try {
          const result = outer.step(event, output)
          if (!inner.isUntouched(result)) reached.end()
          return result
        } catch (error) {
          // The core threw. The bug caused that if it altered the core's input.
          if (inner.hadAlteredInput) reached.end()
          throw error
        }
      },
    }
  }
}

/** The real core, with a record of its inputs and outputs. */
class InnerCore implements SteppedCore {
  readonly state: CoreView
  readonly #core: SteppedCore
  #event: CoreEvent | null = null
  #stateBefore: Buffer = Buffer.alloc(0)
  #results: { readonly state: Buffer; readonly output: Buffer }[] = []
  hadAlteredInput = false

  constructor(core: SteppedCore) {
    this.#core = core
    this.state = core.state
  }

  begin(event: CoreEvent): void {
    this.#event = event
    this.#stateBefore = copyOf(this.state)
    this.#results = []
    this.hadAlteredInput = false
  }

  isUntouched(output: Output): boolean {
    const [said] = this.#results
    if (said === undefined || this.#results.length > 1 || this.hadAlteredInput) return false
    return isSame(said.state, copyOf(this.state)) && isSame(said.output, contentOf(output))
  }

  standsAlone(event: CoreEvent): boolean {
    return this.#core.standsAlone(event)
  }

  step(event: CoreEvent, output?: Output): Output {
    const isSameEvent = isDeepStrictEqual(event, this.#event)
    if (!isSameEvent || !isSame(this.#stateBefore, copyOf(this.state))) this.hadAlteredInput = true
    const result = this.#core.step(event, output)
    this.#results.push({ state: copyOf(this.state), output: contentOf(result) })
    return result
  }
}

/** Serializes the value, because bytes are faster to create and compare than objects. */
function copyOf(value: unknown): Buffer {
  return serialize(value)
}

/** Equal values can serialize differently, for example if one object is referenced twice. */
function isSame(one: Buffer, other: Buffer): boolean {
  return one.equals(other) || isDeepStrictEqual(deserialize(one), deserialize(other))
}

/** Ignores `endsBatch`: a wrapped core always sets it, which has no effect by itself. */
function contentOf(output: Output): Buffer {
  return copyOf({ ...output, endsBatch: false })
}
