// The positions of the nodes.
import type { NodeId } from 'helios-raft/core'

/** The radius of a node. */
export const RADIUS = 31

export interface Position {
  readonly x: number
  readonly y: number
}

/** Lays out the nodes in a ring, with the first at the top. */
export function positionsOf(ids: readonly NodeId[]): ReadonlyMap<NodeId, Position> {
  return new Map(
    ids.map((id, at) => {
      const angle = (2 * Math.PI * at) / ids.length - Math.PI / 2
      return [id, { x: 230 + 172 * Math.cos(angle), y: 204 + 155 * Math.sin(angle) }]
    }),
  )
}
