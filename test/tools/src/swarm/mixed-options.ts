// Draws the options in which the nodes of a run differ. Mixed timings test, among other things, that a voter withholds
// its vote for the leader's whole lease, even if its own timeout is shorter (H117).
import type { NodeId } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { OwnOptions } from '../../../../dist/testing/cluster/process-options.js'
import type { SwarmSettings } from './swarm-settings.js'

/** With these, every node's heartbeat interval stays below every node's election timeout, even with clock drift. */
const TIMEOUT_FACTORS = [0.5, 0.75, 1, 1, 1.5]

export class MixedOptions {
  readonly #settings: SwarmSettings
  readonly #random: SimulationRandom

  constructor(settings: SwarmSettings, random: SimulationRandom) {
    this.#settings = settings
    this.#random = random
  }

  /** The longest election timeout that a node may have. */
  get longestTimeoutMs(): number {
    const { shape, mixesTimings } = this.#settings
    return shape.options.electionTimeoutMs * (mixesTimings === true ? Math.max(...TIMEOUT_FACTORS) : 1)
  }

  /** Returns the node's `forwardProposals`, which is the same throughout the run. */
  forwards(id: NodeId): boolean {
    return this.#settings.mixesForwarding !== true || this.#random.fork(id).chance(0.4)
  }

  /** Returns the options for one start of a node. */
  draw(id: NodeId, random: SimulationRandom): OwnOptions {
    const { shape, mixesTimings } = this.#settings
    const forwardProposals = this.forwards(id)
    if (mixesTimings !== true) return { forwardProposals }
    const electionTimeoutMs = shape.options.electionTimeoutMs * random.pick(TIMEOUT_FACTORS)
    return { forwardProposals, electionTimeoutMs, heartbeatIntervalMs: electionTimeoutMs / 4 }
  }
}
