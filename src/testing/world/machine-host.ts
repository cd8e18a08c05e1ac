// Gives a simulated state machine seeded randomness and simulated delays. If an asynchronous state machine awaits only
// these delays, a simulated crash or pause stops it along with the rest of its process.
import type { ProcessGate } from './process-gate.js'
import type { SimulationRandom } from '../base/prng.js'
import type { Timeline } from './timeline.js'

export class MachineHost {
  readonly random: SimulationRandom
  /** How many times the process has started. */
  readonly incarnation: number
  readonly #timeline: Timeline
  readonly #gate: ProcessGate

  constructor(timeline: Timeline, gate: ProcessGate, random: SimulationRandom, incarnation: number) {
    this.#timeline = timeline
    this.#gate = gate
    this.random = random
    this.incarnation = incarnation
  }

  /** Resolves after `delayMs` of simulated time, or never if the process dies first. */
  wait(delayMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#timeline.after(delayMs, () => this.#gate.enter('work', resolve))
    })
  }
}
