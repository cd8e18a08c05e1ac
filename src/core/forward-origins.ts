// The leader's deduplication table for proposals forwarded by other nodes, and its eviction rules (H115).
// `forwarding.ts` uses it to decide how to respond.
import type { Core } from './core.js'
import type { ProposeResponse } from './messages.js'
import type { ForwardOrigin } from './state.js'
import type { NodeId } from './types.js'

/**
 * Number of requests per origin that a leader remembers, and therefore the maximum that may be outstanding. Part of the
 * protocol.
 */
export const FORWARD_WINDOW = 4_096

/**
 * Maximum number of origins that a leader tracks in one term, far above the member limit. Removed nodes are evicted to
 * make space for members.
 */
export const MAX_FORWARD_ORIGINS = 4_096

/**
 * Returns the origin's record, creating it if needed. Returns null for an earlier boot, whose responses are no longer
 * awaited, or if the table is full.
 */
export function originOf({ state }: Core, from: NodeId, boot: number): ForwardOrigin | null {
  const held = state.forwardOrigins.get(from)
  if (held !== undefined && boot < held.boot) return null
  if (held?.boot === boot) return held
  if (held === undefined && state.forwardOrigins.size >= MAX_FORWARD_ORIGINS && !evictDepartedOrigin(state, from))
    return null
  const origin: ForwardOrigin = { boot, highestAccepted: 0, highestSeen: 0, silentUpTo: 0, answers: new Map() }
  state.forwardOrigins.set(from, origin)
  return origin
}

/**
 * Evicts the origin that left the cluster first, because membership may change many times in a term that lasts months.
 * Evicts only to admit a member, so the table stays full and a delayed duplicate from the evicted node is ignored
 * unless that node is a member again.
 */
function evictDepartedOrigin({ forwardOrigins, progress }: Core['state'], from: NodeId): boolean {
  if (!progress.has(from)) return false
  for (const [id, { answers }] of forwardOrigins)
    if (answers.size === 0 && !progress.has(id)) return forwardOrigins.delete(id)
  return false
}

/** Caches a response for duplicates of its request, and evicts responses that have left the window. */
export function cacheResponse(origin: ForwardOrigin, answer: ProposeResponse): void {
  const highestSeen = Math.max(origin.highestSeen, answer.number)
  for (let number = origin.highestSeen - FORWARD_WINDOW + 1; number <= highestSeen - FORWARD_WINDOW; number++) {
    if (!origin.answers.delete(number) && origin.answers.size === 0) break
  }
  origin.highestSeen = highestSeen
  origin.answers.set(answer.number, answer)
}

/** Clears the table when this node becomes leader. Forwards accepted in its earlier terms are no longer tracked. */
export function resetForwardOrigins({ state }: Core): void {
  state.forgottenTerm = Math.max(state.forgottenTerm, state.ledTerm)
  state.ledTerm = state.currentTerm
  state.forwardOrigins.clear()
}

/**
 * Drops the cached responses for a peer that was removed or rolled back. Delayed duplicates of its requests are then
 * ignored.
 */
export function dropCachedResponses({ state }: Pick<Core, 'state'>, peer: NodeId): void {
  const origin = state.forwardOrigins.get(peer)
  if (origin === undefined) return
  origin.silentUpTo = origin.highestSeen
  origin.answers.clear()
  // Re-insert, so that the map is ordered by time of departure.
  state.forwardOrigins.delete(peer)
  state.forwardOrigins.set(peer, origin)
}
