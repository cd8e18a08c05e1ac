// What a leader remembers of the proposals that other nodes forwarded to it, and when it forgets them (H115). It only
// keeps the record: `forwarding.ts` decides and answers.
import type { Core } from './core.js'
import type { ProposeResponse } from './messages.js'
import type { ForwardOrigin } from './state.js'
import type { NodeId } from './types.js'

/** Requests of one origin that a leader remembers, and so the most that may be unanswered. Part of the protocol. */
export const FORWARD_WINDOW = 4_096

/** Most origins that a leader remembers in one term; any others get no answer. Far more than a cluster has members. */
export const MAX_FORWARD_ORIGINS = 4_096

/** Null for an earlier boot of that node, whose answers nobody waits for any more, and when there are too many origins. */
export function originOf({ state }: Core, from: NodeId, boot: number): ForwardOrigin | null {
  const held = state.forwardOrigins.get(from)
  if (held !== undefined && boot < held.boot) return null
  if (held?.boot === boot) return held
  if (held === undefined && state.forwardOrigins.size >= MAX_FORWARD_ORIGINS) return null
  const origin: ForwardOrigin = { boot, highestAccepted: 0, highestSeen: 0, silentUpTo: 0, answers: new Map() }
  state.forwardOrigins.set(from, origin)
  return origin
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

/** `peer` is no longer a member, or went back in time: its answers are dropped, and late copies of its requests get none. */
export function forgetAnswers({ state }: Pick<Core, 'state'>, peer: NodeId): void {
  const origin = state.forwardOrigins.get(peer)
  if (origin === undefined) return
  origin.silentUpTo = origin.highestSeen
  origin.answers.clear()
}
