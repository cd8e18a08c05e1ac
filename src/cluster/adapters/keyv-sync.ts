// Catches up with the leader before a Keyv store reads its map.
import { textOf } from '../../base/errors.js'
import { ignore } from '../../node/platform/promises.js'
import type { ClusterMap } from '../maps/map.js'
import type { StoreMap } from '../maps/store-map.js'
import { CircuitBreaker } from './circuit-breaker.js'

const FAILED_READ = "Keyv's reads fail, and it may report them as missing entries"

/**
 * Returns a function that resolves when the map has every write that was acknowledged before the call. Once a call has
 * timed out, later ones fail at once until the cluster responds.
 *
 * The node already gives the reads of one turn a common round trip, but limits how many may wait. So the calls of one
 * burst share a `sync`. A call never joins one that has begun, which could precede an acknowledged write.
 */
export function sharedSync(map: ClusterMap<unknown>, store: StoreMap): () => Promise<void> {
  const breaker = new CircuitBreaker({}, { node: store.node, probe: () => map.sync(), onTrip: ignore })
  let next: Promise<void> | null = null
  const sync = async (): Promise<void> => {
    next = null
    try {
      await breaker.require(() => breaker.timeRead((options) => map.sync(options)))
    } catch (error) {
      // Keyv 5's `get` swallows the error without emitting it.
      store.warn(FAILED_READ, { reason: textOf(error) })
      throw error
    }
  }
  return () => (next ??= Promise.resolve().then(sync))
}
