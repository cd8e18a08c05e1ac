// The roles of one simulated process. Their tasks return or fail. In some runs they instead stop their own role, never
// return, or are interrupted for balance.
import { LocalCluster } from '../../../../dist/cluster/local-cluster.js'
import type { Grant, RoleHandle } from '../../../../dist/cluster/types.js'
import { isRaftError } from '../../../../dist/base/errors.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Coverage } from '../../../../dist/testing/checkers/coverage.js'

interface RoleUserOptions {
  readonly cluster: LocalCluster
  readonly random: SimulationRandom
  readonly coverage: Coverage
  readonly hasMovingRoles: boolean
  readonly isOver: () => boolean
  /** Reports the start of a task to the checkers. */
  readonly begins: (role: string, held: Grant) => void
  readonly work: () => Promise<void>
}

const ROLES = ['mailer', 'cleaner']
/** The roles with the option `rebalance`. */
const SHARDS = ['shard 1', 'shard 2', 'shard 3']

export class RoleUser {
  readonly roles: readonly string[]
  readonly #options: RoleUserOptions

  constructor(options: RoleUserOptions) {
    this.#options = options
    this.roles = options.hasMovingRoles ? [...ROLES, ...SHARDS] : ROLES
  }

  begin(): void {
    for (const role of ROLES) this.#campaign(role)
    if (!this.#options.hasMovingRoles) return
    // The processes request the shards at different times, so that the first one gets too many.
    void this.#options.work().then(() => {
      for (const role of SHARDS) this.#campaign(role)
    })
  }

  #campaign(role: string): void {
    const { cluster, begins } = this.#options
    const rebalance = SHARDS.includes(role)
    const task = (held: Grant): Promise<void> => {
      begins(role, held)
      return rebalance ? this.#runShard(held) : this.#run(role, held, handle)
    }
    const handle: RoleHandle = cluster.lead(role, task, { rebalance })
  }

  async #run(role: string, { signal }: Grant, handle: RoleHandle): Promise<void> {
    const { random, coverage, hasMovingRoles, isOver, work } = this.#options
    const ending = hasMovingRoles && !isOver() ? random.pick(['stops', 'stops', 'hangs']) : 'usual'
    if (ending === 'stops') {
      await work()
      await handle.stop()
      coverage.count('layer.role.stoppedItself')
      this.#campaign(role)
    } else if (ending === 'hangs') {
      await aborted(signal)
      coverage.count('layer.role.hung')
      // A candidacy whose task hangs never requests the role again, so replace it.
      this.#campaign(role)
      await new Promise(() => {})
    } else if (!random.chance(0.8)) {
      // Most tasks return instead, and so keep the role until they lose it.
      await work()
      throw new Error('this task fails on purpose')
    }
  }

  async #runShard({ signal }: Grant): Promise<void> {
    const { cluster, coverage, work } = this.#options
    await aborted(signal)
    const { versionInForce } = LocalCluster.engineOf(cluster, 'the simulator').state
    if (isRaftError(signal.reason, 'RAFT_ABORTED')) coverage.count(`layer.role.rebalanced.version${versionInForce}`)
    await work()
  }
}

/** Resolves when the signal aborts. It must not have aborted yet. */
function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve()))
}
