// The leader's deduplication table for proposals forwarded by other nodes, and its eviction rules (H115).
// `forwarding.ts` uses it to decide how to respond.
import type { Core } from './core.js'
import { recordOf } from './incarnations.js'
import type { ProposeResponse } from './messages.js'
import type { CoreState, ForwardOrigin } from './state.js'
import type { NodeId } from './types.js'

/**
 * Number of forwarded requests that a leader remembers for each forwarding node, and therefore the maximum that a node
 * may have outstanding. Part of the protocol.
 */
export const FORWARD_WINDOW = 4_096

/**
 * Maximum number of forwarding nodes that a leader tracks in one term, far above the member limit. Removed nodes are
 * evicted to make space for members.
 */
export const MAX_FORWARD_ORIGINS = 4_096

/**
 * Returns the deduplication record of a forwarding node, creating it if needed. Returns null if the table is full, or
 * if the request was sent before that node's last restart, so that no client awaits the response.
 */
export function originOf({ state }: Core, from: NodeId, boot: number): ForwardOrigin | null {
  const held = state.forwardOrigins.get(from)
  if (held?.boot === boot) return held
  if (held === undefined && state.forwardOrigins.size >= MAX_FORWARD_ORIGINS && !evictDepartedOrigin(state, from)) {
    return null
  }
  const fresh = (): ForwardOrigin => ({ boot, highestAccepted: 0, highestSeen: 0, silentUpTo: 0, answers: new Map() })
  const origin = recordOf(held, { boot, storeId: state.peerStoreIds.get(from) }, fresh)
  if (origin === null) return null
  // Drop the responses cached for the sender's earlier runs (incarnations), to bound memory.
  for (const other of origin.earlier ?? []) dropResponses(other)
  state.forwardOrigins.set(from, origin)
  return origin
}

/**
 * Frees a slot in the full deduplication table by evicting the node that left the cluster earliest. Needed because
 * membership may change many times in a term that lasts months. Only a current member can trigger an eviction and take
 * the slot. A delayed duplicate from the evicted node therefore finds the table full and is ignored, unless that node
 * has rejoined.
 */
function evictDepartedOrigin({ forwardOrigins, progress }: Core['state'], from: NodeId): boolean {
  if (!progress.has(from)) return false
  for (const [id, { answers }] of forwardOrigins) {
    if (answers.size === 0 && !progress.has(id)) return forwardOrigins.delete(id)
  }
  return false
}

/**
 * Caches the response to a forwarded proposal, so that duplicates get the same response. Keeps responses only for the
 * last `FORWARD_WINDOW` request numbers.
 */
export function cacheResponse(origin: ForwardOrigin, answer: ProposeResponse): void {
  const highestSeen = Math.max(origin.highestSeen, answer.number)
  for (let number = origin.highestSeen - FORWARD_WINDOW + 1; number <= highestSeen - FORWARD_WINDOW; number++) {
    if (!origin.answers.delete(number) && origin.answers.size === 0) break
  }
  origin.highestSeen = highestSeen
  origin.answers.set(answer.number, answer)
}

/**
 * Clears the deduplication table when this node becomes leader. Forwarded proposals that it accepted in earlier terms
 * are no longer tracked.
 */
export function resetForwardOrigins({ state }: Core): void {
  state.forgottenTerm = Math.max(state.forgottenTerm, state.ledTerm)
  state.ledTerm = state.currentTerm
  state.forwardOrigins.clear()
}

/**
 * Drops the cached responses for a peer that was removed from the cluster or whose disk was rolled back. Delayed
 * duplicates of its requests are then ignored.
 */
export function dropCachedResponses({ state }: { readonly state: CoreState }, peer: NodeId): void {
  const origin = state.forwardOrigins.get(peer)
  if (origin === undefined) return
  dropResponses(origin)
  // Re-insert the peer, so that the map lists removed nodes in the order in which they left the cluster.
  state.forwardOrigins.delete(peer)
  state.forwardOrigins.set(peer, origin)
}

function dropResponses(origin: ForwardOrigin): void {
  origin.silentUpTo = origin.highestSeen
  origin.answers.clear()
}
