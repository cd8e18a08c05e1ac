// The clocks of one machine: their rate and the wall clock offset. Both persist across process restarts.
import type { SimulationRandom } from '../base/prng.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { Timeline } from '../world/timeline.js'
import { SIMULATION_EPOCH_MS, VirtualClock } from '../world/virtual-clock.js'

/** Maximum wall clock skew of a process when no fault is injected, in ms. */
const MAX_SKEW_MS = 500

interface MachineClocksOptions {
  /** Clock rate, in local ms per simulated ms. */
  readonly rate: number
  /** Clock of the current process, or null. */
  readonly current: () => VirtualClock | null
  readonly record: (step: string, fields: Readonly<Record<string, number>>) => void
}

export class MachineClocks {
  #rate: number
  #wallAheadMs = 0
  readonly #current: MachineClocksOptions['current']
  readonly #record: MachineClocksOptions['record']

  constructor({ rate, current, record }: MachineClocksOptions) {
    this.#rate = rate
    this.#current = current
    this.#record = record
  }

  /** Creates the clock of a new process. Its monotonic time starts at an arbitrary value. */
  create(timeline: Timeline, gate: ProcessGate, random: SimulationRandom): VirtualClock {
    const startsAtMs = Math.floor(random.between(0, 1_000_000))
    const skewMs = random.integer(-MAX_SKEW_MS, MAX_SKEW_MS) + this.#wallAheadMs
    return new VirtualClock({ timeline, gate, startsAtMs, rate: this.#rate, skewMs })
  }

  /** Returns the earliest wall time that a process can see if it starts at simulated time `nowMs`. */
  earliestWallMs(nowMs: number): number {
    return SIMULATION_EPOCH_MS + Math.floor(nowMs) + this.#wallAheadMs - MAX_SKEW_MS
  }

  /** @param rate - must be within the drift that the nodes tolerate */
  setRate(rate: number): void {
    this.#rate = rate
    this.#record('clockRate', { rate })
    this.#current()?.setRate(rate)
  }

  /**
   * Makes the wall clock jump. From now on it is offset by `aheadMs`, which may be negative, in addition to its initial
   * skew.
   */
  setWall(aheadMs: number): void {
    const jumpMs = aheadMs - this.#wallAheadMs
    this.#wallAheadMs = aheadMs
    this.#record('wallClock', { aheadMs })
    this.#current()?.jumpWall(jumpMs)
  }
}
