// How many voters hold an entry durably, as far as the leader knows. The question changes nothing and nobody keeps it, so it may be lost
// and asked again freely.
import type { Core } from './core.js'
import type { ReplicasRequest, ReplicasResponse } from './messages.js'
import { send } from './send.js'
import type { LogIndex, NodeId } from './types.js'

/** A client of this node asks: a leader answers, any other node asks the leader. If none is known there is no answer. */
export function onReplicas(core: Core, id: number, index: LogIndex): void {
  const { state, options, output } = core
  if (state.role === 'leader') output.replicas.push({ id, count: replicasOf(core, index) })
  else if (state.leaderId !== null) {
    const { currentTerm: term } = state
    send(core, state.leaderId, { type: 'replicasRequest', term, boot: options.boot, number: id, index })
  }
}

/** Another node asks. A node that doesn't lead that term says nothing: the question comes again. */
export function handleReplicasRequest(core: Core, from: NodeId, message: ReplicasRequest): void {
  const { state } = core
  if (state.role !== 'leader' || message.term !== state.currentTerm) return
  const { boot, number, index } = message
  const count = replicasOf(core, index)
  send(core, from, { type: 'replicasResponse', term: state.currentTerm, boot, number, count })
}

/** The leader's answer. One to an earlier boot is ignored. */
export function handleReplicasResponse({ options, output }: Core, { boot, number, count }: ReplicasResponse): void {
  if (boot === options.boot) output.replicas.push({ id: number, count })
}

/** Counts voters of the newest configuration, the leader too if it is one of them. */
function replicasOf({ state, options }: Core, index: LogIndex): number {
  const holds = (id: NodeId): boolean => {
    const match = id === options.id ? state.persistedIndex : (state.progress.get(id)?.matchIndex ?? 0)
    return match >= index
  }
  return state.quorum.incoming.filter(holds).length
}
