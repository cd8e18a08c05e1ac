// State machine versions: which program runs in each incarnation of a node, and which versions were reported to a
// leader. This is tracked independently of the core.
import type { CoreState } from '../../core/state.js'
import type { NodeId } from '../../core/types.js'
import { type Model, nodeId } from './model.js'
import type { Packet } from './packet.js'

/**
 * A peer's latest boot number (restart count) known to the leader, and the state machine version that the peer reported
 * supporting in that boot; 0 if it has reported none yet.
 */
interface ReportedVersion {
  readonly boot: number
  readonly version: number
}

/** The versions reported to a leader during its term, keyed by node position. */
export type ReportedVersions = ReadonlyMap<number, ReportedVersion>

export const NO_REPORTED_VERSIONS: ReportedVersions = new Map()

/**
 * Returns the newest state machine version that a node supports in its `boot`-th start, or undefined if the model
 * doesn't use versions.
 */
export function versionOfIncarnation({ programs }: Pick<Model, 'programs'>, boot: number): number | undefined {
  return programs[boot - 1] ?? programs.at(-1)
}

/**
 * Updates the reported versions with a packet that a leader receives. Responses from superseded incarnations are
 * ignored.
 */
export function reportedAfter(
  reported: ReportedVersions,
  { from, message }: Packet,
  { role, currentTerm }: CoreState,
): ReportedVersions {
  const { type, term } = message
  if (role !== 'leader' || term !== currentTerm) return reported
  if (type !== 'heartbeatResponse' && type !== 'stateVersionResponse') return reported
  const { boot } = message
  const held = reported.get(from) ?? { boot: 0, version: 0 }
  if (boot < held.boot || (boot === held.boot && type === 'heartbeatResponse')) return reported
  return new Map(reported).set(from, { boot, version: type === 'stateVersionResponse' ? message.version : 0 })
}

/** Formats the peer versions tracked by the core and by the checker; empty without versions. */
export function versionsText(
  { progress }: CoreState,
  reported: ReportedVersions,
  name: (id: NodeId) => string,
): string {
  const held = [...progress]
    .filter(([, { peerBoot, stateVersion }]) => peerBoot > 0 || stateVersion > 0)
    .map(([id, { peerBoot, stateVersion }]) => `${name(id)}${peerBoot}.${stateVersion}`)
  const said = [...reported].map(([node, { boot, version }]) => `${name(nodeId(node))}${boot}.${version}`)
  return `${held.sort().join()}|${said.sort().join()}`
}
