// The clocks of one machine: how fast they run, and how far its wall clock was set ahead. Both outlive its processes.
import type { SimulationRandom } from '../base/prng.js'
import type { ProcessGate } from '../world/process-gate.js'
import type { Timeline } from '../world/timeline.js'
import { SIMULATION_EPOCH_MS, VirtualClock } from '../world/virtual-clock.js'

/** How far a process's wall clock may be off without any fault, in ms. */
const MAX_SKEW_MS = 500

interface MachineClocksOptions {
  /** Local ms in one ms of the simulation. */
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

  /** The clock of a new process. Its monotonic one starts at an arbitrary value. */
  create(timeline: Timeline, gate: ProcessGate, random: SimulationRandom): VirtualClock {
    const startsAtMs = Math.floor(random.between(0, 1_000_000))
    const skewMs = random.integer(-MAX_SKEW_MS, MAX_SKEW_MS) + this.#wallAheadMs
    return new VirtualClock({ timeline, gate, startsAtMs, rate: this.#rate, skewMs })
  }

  /** The earliest time that the wall clock of a process shows if it starts at `nowMs` of the simulation. */
  earliestWallMs(nowMs: number): number {
    return SIMULATION_EPOCH_MS + Math.floor(nowMs) + this.#wallAheadMs - MAX_SKEW_MS
  }

  /** @param rate - within the drift that the nodes allow for */
  setRate(rate: number): void {
    this.#rate = rate
    this.#record('clockRate', { rate })
    this.#current()?.setRate(rate)
  }

  /**
   * The wall clock jumps: from now on it is off by `aheadMs`, which may be negative, on top of its initial small error.
   */
  setWall(aheadMs: number): void {
    const jumpMs = aheadMs - this.#wallAheadMs
    this.#wallAheadMs = aheadMs
    this.#record('wallClock', { aheadMs })
    this.#current()?.jumpWall(jumpMs)
  }
}
