// Decides which incarnation (run of a process) of a node sent a forwarded request, so that the leader can deduplicate
// the request (H66, H115). A boot number identifies an incarnation. Boot numbers are ordered only within one store:
// they start from the wall clock at the store's creation, so a replacement store may have lower ones than its
// predecessor.
import type { Origin } from './state.js'

/**
 * Number of a node's earlier runs (incarnations) that a leader remembers per term; the oldest is evicted. Requests from
 * an evicted run are still ignored, unless the node has since replaced its store.
 */
export const MAX_EARLIER_INCARNATIONS = 64

type Sender = Pick<Origin<unknown>, 'boot' | 'storeId'>

/**
 * Returns the deduplication record for a request; the caller stores it in place of `held`. Returns null if the sender
 * has restarted since it sent the request, because no client awaits that response.
 * @param sender - the request's boot number, and the store with which its node last connected
 * @param fresh - returns the record for an incarnation that has sent no request yet
 */
export function recordOf<Record extends Origin<Record>>(
  held: Record | undefined,
  sender: Sender,
  fresh: () => Record,
): Record | null {
  if (held?.boot === sender.boot) return held
  const all = held === undefined ? [] : [...(held.earlier ?? []), { ...held, earlier: undefined }]
  const known = all.find(({ boot }) => boot === sender.boot)
  // A delayed request may arrive after its sender has reconnected with a new store, so prefer the store id recorded
  // earlier.
  const { storeId } = known ?? sender
  if (all.some((each) => each.storeId === storeId && each.boot > sender.boot)) return null
  const earlier = all.filter((each) => each !== known).slice(-MAX_EARLIER_INCARNATIONS)
  return { ...(known ?? fresh()), storeId, earlier }
}
