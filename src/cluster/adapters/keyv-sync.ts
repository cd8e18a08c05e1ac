// Catches up with the leader before a Keyv store reads its map.
import { textOf } from '../../base/errors.js'
import { ignore } from '../../base/promises.js'
import type { ClusterMap } from '../maps/map.js'
import type { StoreMap } from '../maps/store-map.js'
import { CircuitBreaker } from './circuit-breaker.js'
import { sharedSync } from './shared-sync.js'

const FAILED_READ = "Keyv's reads fail, and it may report them as missing entries"

/**
 * Returns a function that resolves when the map has every write that was acknowledged before the call. Once a call has
 * timed out, later ones fail at once until the cluster responds.
 */
export function keyvSync(map: ClusterMap<unknown>, store: StoreMap): () => Promise<void> {
  const breaker = new CircuitBreaker({}, { node: store.node, probe: () => map.sync(), onTrip: ignore })
  const sync = async (): Promise<void> => {
    try {
      await breaker.require(() => breaker.timeRead((options) => map.sync(options)))
    } catch (error) {
      // Keyv 5's `get` swallows the error without emitting it.
      store.warn(FAILED_READ, { reason: textOf(error) })
      throw error
    }
  }
  return sharedSync(sync)
}
