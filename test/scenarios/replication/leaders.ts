// Helpers for the flow control scenarios: leaders in a given state, and the messages that they send.
import type { AppendEntries, Output, Progress } from 'helios-raft/core'
import { heartbeatResponse, SoloCore, type SoloOptions } from '../../support/solo-core.js'

/** Creates a new leader and clears its sent messages. */
export function leaderOf(options: SoloOptions = {}): SoloCore {
  const leader = new SoloCore(options)
  leader.becomeLeader()
  leader.sent = []
  return leader
}

/** Creates a leader whose peer b has acknowledged everything and is in the replicate state. */
export function streaming(options: SoloOptions = {}): SoloCore {
  const leader = leaderOf(options)
  leader.acknowledge('b', leader.state.log.lastIndex)
  leader.sent = []
  return leader
}

/** Returns the leader's replication progress for a peer. */
export const progressOf = (leader: SoloCore, peer = 'b'): Progress | undefined => leader.state.progress.get(peer)
/** Delivers a heartbeat response from a peer to the leader. */
export const answerHeartbeat = (leader: SoloCore, from = 'b'): Output =>
  leader.receive(from, heartbeatResponse({ term: leader.state.currentTerm }))

/** Returns the AppendEntries sent to a peer since the last call, each as [prevLogIndex, ...entry indexes]. */
export function sentTo(leader: SoloCore, peer = 'b'): [number, ...number[]][] {
  const appends = leader.take('appendEntries').filter((sent) => sent.to === peer)
  const indexes = ({ entries }: AppendEntries) => entries.map(({ index }) => index)
  return appends.map(({ message }) => [message.prevLogIndex, ...indexes(message)])
}
