// Which rules the state machine applies. They change by a configuration entry, so at one index on every node, and snapshots carry them. The
// leader raises them as soon as every member has said that its program can apply them: a quorum isn't enough, because the others would have
// to stop. It asks them along with its heartbeats, and only while there is something to raise.
import { type Core, currentConfiguration } from './core.js'
import type { StateVersionRequest, StateVersionResponse } from './messages.js'
import { noteBoot, sessionWith } from './replication.js'
import { send } from './send.js'
import type { Configuration, NodeId } from './types.js'

/** The version in force when no version is declared. */
const FIRST_STATE_VERSION = 1

/** The newest rules that this node accepts. */
function ownVersion({ options }: Core): number {
  return options.stateVersion ?? FIRST_STATE_VERSION
}

/** The rules in force under that configuration. */
export function stateVersionOf(configuration: Configuration | null): number {
  return configuration?.stateVersion ?? FIRST_STATE_VERSION
}

/** `next`, under the rules in force or its own, if those are newer: no membership change reverts them. */
export function withStateVersion(next: Configuration, current: Configuration | null): Configuration {
  const version = Math.max(stateVersionOf(next), stateVersionOf(current))
  return version === stateVersionOf(next) ? next : { ...next, stateVersion: version }
}

/**
 * Leader only, with each heartbeat that is due: asks every peer which rules it can apply, if newer ones may come. What a peer said
 * before doesn't count any more: it may have been told to hold them back.
 */
export function askForStateVersions(core: Core): void {
  const { state } = core
  if (ownVersion(core) <= stateVersionOf(currentConfiguration(state))) return
  for (const [peer, progress] of state.progress) {
    progress.stateVersion = 0
    send(core, peer, { type: 'stateVersionRequest', term: state.currentTerm, addedAt: progress.session })
  }
}

export function handleStateVersionRequest(core: Core, from: NodeId, message: StateVersionRequest): void {
  const { state, options } = core
  const { term, addedAt } = message
  if (term !== state.currentTerm) return
  send(core, from, { type: 'stateVersionResponse', term, addedAt, boot: options.boot, version: ownVersion(core) })
}

/** An answer from before the peer's last start may be from a different program. */
export function handleStateVersionResponse(core: Core, from: NodeId, message: StateVersionResponse): void {
  const progress = sessionWith(core, from, message)
  if (progress === null) return
  noteBoot(progress, message.boot)
  if (message.boot < progress.peerBoot) return
  progress.stateVersion = message.version
}

/** The rules that come next, if the leader appends them now; null while there are none that every member can apply. */
export function nextStateVersion(core: Core, current: Configuration): number | null {
  const { state, options, rules } = core
  const own = ownVersion(core)
  if (own <= stateVersionOf(current)) return null
  const versions = current.members.map(({ id }) =>
    id === options.id ? own : (state.progress.get(id)?.stateVersion ?? 0),
  )
  const version = rules.commonStateVersion(versions)
  return version > stateVersionOf(current) ? version : null
}
