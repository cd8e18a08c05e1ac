// Versions of the state machine: which program runs in each life of a node, and what a leader was told of them, counted here
// again, apart from the core.
import type { CoreState } from '../../core/state.js'
import type { NodeId } from '../../core/types.js'
import { type Model, nodeId } from './model.js'
import type { Packet } from './packet.js'

/** The newest life of a node that a leader heard of, and which version that life said it can apply; 0 for none yet. */
interface Told {
  readonly boot: number
  readonly version: number
}

/** What a leader was told in its term, by the position of the node. */
export type ToldVersions = ReadonlyMap<number, Told>

export const NOTHING_TOLD: ToldVersions = new Map()

/** The newest version that the program of that life knows; undefined if versions aren't used. */
export function versionOfLife({ programs }: Pick<Model, 'programs'>, boot: number): number | undefined {
  return programs[boot - 1] ?? programs.at(-1)
}

/** With what arrives at a leader now. An answer of a life before the newest one that was heard of says nothing. */
export function toldAfter(
  told: ToldVersions,
  { from, message }: Packet,
  { role, currentTerm }: CoreState,
): ToldVersions {
  const { type, term } = message
  if (role !== 'leader' || term !== currentTerm) return told
  if (type !== 'heartbeatResponse' && type !== 'stateVersionResponse') return told
  const { boot } = message
  const held = told.get(from) ?? { boot: 0, version: 0 }
  if (boot < held.boot || (boot === held.boot && type === 'heartbeatResponse')) return told
  return new Map(told).set(from, { boot, version: type === 'stateVersionResponse' ? message.version : 0 })
}

/** What the core and the invariants remember of others' programs; empty without versions. */
export function versionsText({ progress }: CoreState, told: ToldVersions, name: (id: NodeId) => string): string {
  const held = [...progress]
    .filter(([, { peerBoot, stateVersion }]) => peerBoot > 0 || stateVersion > 0)
    .map(([id, { peerBoot, stateVersion }]) => `${name(id)}${peerBoot}.${stateVersion}`)
  const said = [...told].map(([node, { boot, version }]) => `${name(nodeId(node))}${boot}.${version}`)
  return `${held.sort().join()}|${said.sort().join()}`
}
