// Orders and limits fast-check's shrinking of a failure of testStateMachine. It never affects which inputs are generated.
import type { Arbitrary, FastCheck } from '../base/fast-check.js'

/**
 * Limits the shrinking of one failure, as a multiple of the default number of inputs. Without a limit, a mistake that
 * needs 50 commands takes millions of calls. These are counts and not times, so that a seed gives the same failure on
 * every machine.
 */
const SHRINK_FACTOR = { runCount: 30, commandCount: 1_500 }

/** The part of a fast-check property that yields the smaller inputs to try after a failed one. */
interface Shrinkable {
  shrink(failed: unknown): Iterable<unknown>
}

/**
 * Shrinks one failure: first it removes commands, and then it simplifies the remaining ones. fast-check alone would
 * simplify each command before it removes a later one, and so reach the limit while the log is still long.
 */
export class Shrinker {
  /** Generates the user's commands, which don't shrink until no more can be removed. */
  readonly command: Arbitrary<unknown>
  /** Whether shrinking stopped at a limit. */
  isCutShort = false
  #isRemoving = true

  constructor(fc: FastCheck, command: Arbitrary<unknown>) {
    // `map` makes a copy, so that the user's arbitrary stays unchanged.
    this.command = command.map((value) => value)
    const shrink = this.command.shrink.bind(this.command)
    this.command.shrink = (value, context) =>
      this.#isRemoving ? fc.noShrink(command).shrink(value, context) : shrink(value, context)
  }

  /**
   * Takes over the shrinking of a property whose commands come from `command`.
   * @param latestCommandCount - returns how many commands the replicas of the latest run were given
   */
  control(property: Shrinkable, defaultRuns: number, latestCommandCount: () => number): void {
    let runsLeft = SHRINK_FACTOR.runCount * defaultRuns
    let commandsLeft = SHRINK_FACTOR.commandCount * defaultRuns
    const shrink = property.shrink.bind(property)
    property.shrink = function* (this: Shrinker, failed: unknown): Iterable<unknown> {
      for (const smaller of this.#inOrder(() => shrink(failed))) {
        runsLeft -= 1
        commandsLeft -= latestCommandCount()
        this.isCutShort = runsLeft < 0 || commandsLeft < 0
        if (this.isCutShort) return
        yield smaller
      }
    }.bind(this)
  }

  *#inOrder(smallerInputs: () => Iterable<unknown>): Iterable<unknown> {
    // fast-check abandons this generator at an input that fails, so it only gets further if they all pass.
    if (this.#isRemoving) yield* smallerInputs()
    this.#isRemoving = false
    yield* smallerInputs()
  }
}
