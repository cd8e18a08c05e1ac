// What log, status and `diagnose` say where small messages pass and large ones don't (H132).
import { peersWithoutEntries } from '../../core/large-messages.js'
import type { CoreView } from '../../core/state.js'
import type { NodeId } from '../../core/types.js'

/** For how long a node that handed over because of it says so, ms. Where all links lose them, only former leaders know. */
const REMEMBERED_MS = 60_000

export const LARGE_MESSAGES_ADVICE: string =
  'Most often an MTU is wrong, on a VPN, an overlay network or a switch without jumbo frames: try ping with large packets that ' +
  'may not be fragmented.'

/** The peers to which this node loses large messages, as far as it knows. */
export function largeMessagesLostTo(state: CoreView, electionTimeoutMs: number): readonly NodeId[] {
  const { escape, now } = state
  const remembered = escape !== null && now - escape.at < REMEMBERED_MS ? escape.peers : []
  // A leader sees for itself when a peer has everything again.
  const open = remembered.filter((id) => (state.progress.get(id)?.matchIndex ?? -1) < state.log.lastIndex)
  return [...new Set([...peersWithoutEntries(state, electionTimeoutMs), ...open])]
}

/** One sentence. */
export function largeMessagesText(id: NodeId, peers: readonly NodeId[]): string {
  const names = peers.map((peer) => `'${peer}'`).join(', ')
  return `Large messages get lost between '${id}' and ${names}: heartbeats are answered, but entries don't arrive.`
}
