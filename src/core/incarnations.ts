// Decides which incarnation (run of a process) of a node sent a forwarded request, so that the leader can deduplicate
// it (H66, H115). Boot numbers are ordered only within one store: they start from the wall clock at the store's
// creation, so a replacement store may have lower ones than its predecessor.
import type { Origin } from './state.js'

/**
 * Number of earlier incarnations that a leader remembers per node and term; the oldest is evicted. Requests from an
 * evicted incarnation are still ignored as long as the node keeps its store.
 */
export const MAX_EARLIER_INCARNATIONS = 64

type Sender = Pick<Origin<unknown>, 'boot' | 'storeId'>

/**
 * Returns the deduplication record for a request, which replaces `held` in the leader's table. Returns null if the
 * request was sent before a restart, so that no client awaits the response.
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
