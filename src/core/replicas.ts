// Counts the voters that the leader knows to have persisted an entry. The request is stateless and has no side effects,
// so it can safely be lost and retried.
import type { Core } from './core.js'
import type { ReplicasEvent } from './event.js'
import type { ReplicasRequest, ReplicasResponse } from './messages.js'
import { send } from './send.js'
import type { LogIndex, NodeId } from './types.js'

/**
 * Handles a local request for a replica count. A leader responds, and any other node forwards it. Dropped if no leader
 * is known.
 */
export function onReplicas(core: Core, { id, index, member }: ReplicasEvent): void {
  const { state, options, output } = core
  if (state.role === 'leader') output.replicas.push({ id, count: replicasOf(core, index, member) })
  else if (state.leaderId !== null) {
    const { currentTerm: term } = state
    const request = { type: 'replicasRequest', term, boot: options.boot, number: id, index } as const
    send(core, state.leaderId, member === undefined ? request : { ...request, member })
  }
}

/**
 * Handles another node's request for a replica count. Ignored unless this node leads that term; the requester retries.
 */
export function handleReplicasRequest(core: Core, from: NodeId, message: ReplicasRequest): void {
  const { state } = core
  if (state.role !== 'leader' || message.term !== state.currentTerm) return
  const { boot, number, index, member } = message
  const count = replicasOf(core, index, member)
  send(core, from, { type: 'replicasResponse', term: state.currentTerm, boot, number, count })
}

/** Handles the leader's response with a replica count. Ignored if it is addressed to an earlier boot. */
export function handleReplicasResponse({ options, output }: Core, { boot, number, count }: ReplicasResponse): void {
  if (boot === options.boot) output.replicas.push({ id: number, count })
}

/**
 * Counts the voters of the latest configuration that have persisted `index`, including the leader if it is a voter. If
 * `member` is given, only that member counts.
 */
function replicasOf({ state, options }: Core, index: LogIndex, member: NodeId | undefined): number {
  const holds = (id: NodeId): boolean => {
    const match = id === options.id ? state.persistedIndex : (state.progress.get(id)?.matchIndex ?? 0)
    return match >= index
  }
  return (member === undefined ? state.quorum.incoming : [member]).filter(holds).length
}
