// Rewrites messages for a peer of the previous release, which refuses a type, a flag or a value that it doesn't know.
import type { Message } from '../../core/messages.js'

/** Whether the previous protocol version lacks this message, or a part of it. */
export function needsNewProtocol(message: Message): boolean {
  if (message.type === 'proposeRequest') return message.timeoutMs !== undefined
  if (message.type !== 'membershipResponse') return message.type === 'digestProgress'
  return message.lastApplied !== undefined || message.outcome === 'diverged' || message.outcome === 'unchecked'
}

/** Returns what stands for a message that `needsNewProtocol`; null if the peer has no use for it. */
export function inPreviousProtocol(message: Message): Message | null {
  if (message.type === 'proposeRequest') {
    const { timeoutMs: _, ...request } = message
    return request
  }
  if (message.type !== 'membershipResponse') return null
  const { lastApplied: _, ...response } = message
  // The peer shows the problem of an invalid change as it is.
  return response.outcome === 'progress' ? response : { ...response, outcome: 'invalid' }
}
