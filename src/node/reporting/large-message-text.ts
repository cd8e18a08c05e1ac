// Text shared by the log, the status and `diagnose` for links that deliver small messages but drop large ones (H132).
import type { NodeId } from '../../core/types.js'

/** Advice on how to fix lost large messages. */
export const LARGE_MESSAGES_ADVICE: string =
  'Most often an MTU is wrong, on a VPN, an overlay network or a switch without jumbo frames: try ping with large packets that ' +
  'may not be fragmented. If it happened only once, a connection had died silently instead.'

/** Describes the affected links in one sentence. */
export function largeMessagesText(id: NodeId, peers: readonly NodeId[]): string {
  const names = peers.map((peer) => `'${peer}'`).join(', ')
  return `Large messages get lost between '${id}' and ${names}: heartbeats are answered, but entries don't arrive.`
}
