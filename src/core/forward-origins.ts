// What a leader remembers of the proposals that other nodes forwarded to it, and when it forgets them (H115). It only
// keeps the record: `forwarding.ts` decides and answers.
import type { Core } from './core.js'
import type { ProposeResponse } from './messages.js'
import type { ForwardOrigin } from './state.js'
import type { NodeId } from './types.js'

/** Number of requests per origin that a leader remembers, and therefore the maximum that may be unanswered. Part of the protocol. */
export const FORWARD_WINDOW = 4_096

/** Maximum number of origins that a leader remembers in one term; those that have left make room for members. Far more than a cluster has members. */
export const MAX_FORWARD_ORIGINS = 4_096

/** Null for an earlier boot of that node, whose answers nobody waits for any more, and when there are too many origins. */
export function originOf({ state }: Core, from: NodeId, boot: number): ForwardOrigin | null {
  const held = state.forwardOrigins.get(from)
  if (held !== undefined && boot < held.boot) return null
  if (held?.boot === boot) return held
  if (held === undefined && state.forwardOrigins.size >= MAX_FORWARD_ORIGINS && !makeRoom(state, from)) return null
  const origin: ForwardOrigin = { boot, highestAccepted: 0, highestSeen: 0, silentUpTo: 0, answers: new Map() }
  state.forwardOrigins.set(from, origin)
  return origin
}

/**
 * Nodes come and go, and a term may last for months. The one that left first is forgotten, and only for a member: so the table stays full,
 * and a late copy from the forgotten one gets no answer as long as it isn't a member.
 */
function makeRoom({ forwardOrigins, progress }: Core['state'], from: NodeId): boolean {
  if (!progress.has(from)) return false
  for (const [id, { answers }] of forwardOrigins)
    if (answers.size === 0 && !progress.has(id)) return forwardOrigins.delete(id)
  return false
}

/** Keeps an answer for copies of its request, and drops those that have left the window. */
export function remember(origin: ForwardOrigin, answer: ProposeResponse): void {
  const highestSeen = Math.max(origin.highestSeen, answer.number)
  for (let number = origin.highestSeen - FORWARD_WINDOW + 1; number <= highestSeen - FORWARD_WINDOW; number++) {
    if (!origin.answers.delete(number) && origin.answers.size === 0) break
  }
  origin.highestSeen = highestSeen
  origin.answers.set(answer.number, answer)
}

/** A new leader begins with an empty memory: what it accepted in an earlier leadership is no longer known. */
export function forgetForwards({ state }: Core): void {
  state.forgottenTerm = Math.max(state.forgottenTerm, state.ledTerm)
  state.ledTerm = state.currentTerm
  state.forwardOrigins.clear()
}

/** `peer` is no longer a member, or was rolled back: its answers are dropped, and late copies of its requests get none. */
export function forgetAnswers({ state }: Pick<Core, 'state'>, peer: NodeId): void {
  const origin = state.forwardOrigins.get(peer)
  if (origin === undefined) return
  origin.silentUpTo = origin.highestSeen
  origin.answers.clear()
  // Keeps them in the order in which they left.
  state.forwardOrigins.delete(peer)
  state.forwardOrigins.set(peer, origin)
}
