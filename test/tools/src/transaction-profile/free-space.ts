// Lets the simulated disks report their free space, and makes it run short at times, as another program on the volume
// would. A leader then refuses the calls that add data, and runs the rest of their batch again.
import type { NodeId } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { ProcessWrappers } from '../../../../dist/testing/cluster/process-wrappers.js'

const VOLUME_BYTES = 1_000 * 1024 * 1024
/** Free shares of a volume: plenty, inside the reserve, and none. */
const FREE_SHARES = [1, 1, 0.15, 0.15, 0]

export class FreeSpace {
  readonly #shares = new Map<NodeId, number>()

  /** Returns these wrappers, with log stores that report their space. */
  wrap(wrappers: ProcessWrappers = {}): ProcessWrappers {
    return {
      ...wrappers,
      logStore: (store, process) => {
        const space = async () => {
          return { freeBytes: VOLUME_BYTES * (this.#shares.get(process.id) ?? 1), totalBytes: VOLUME_BYTES }
        }
        const value = { warnings: [], lost: new Promise<never>(() => {}), space }
        Object.defineProperty(store, 'storePlace', { value })
        return wrappers.logStore?.(store, process) ?? store
      },
    }
  }

  change(ids: readonly NodeId[], random: SimulationRandom): void {
    for (const id of ids) this.#shares.set(id, random.pick(FREE_SHARES))
  }

  free(): void {
    this.#shares.clear()
  }
}
