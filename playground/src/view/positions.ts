// The positions of the nodes and their labels.
import type { NodeId } from 'helios-raft/core'

/** The radius of a node. */
export const RADIUS = 31

// The size of the diagram, with space for a label outside each node.
export const WIDTH = 504
export const HEIGHT = 420
// The radii of the ellipse on which the nodes lie.
const RADIUS_X = 158
const RADIUS_Y = 144
// Label offsets from a node: the baseline above it, the baseline below it, and the largest sideways shift.
const LABEL_ABOVE = -(RADIUS + 18)
const LABEL_BELOW = RADIUS + 28
const LABEL_SHIFT = 34

export interface Position {
  readonly x: number
  readonly y: number
}

/** Lays out the nodes in a ring, with the first at the top. */
export function positionsOf(ids: readonly NodeId[]): ReadonlyMap<NodeId, Position> {
  return new Map(
    ids.map((id, at) => {
      const angle = (2 * Math.PI * at) / ids.length - Math.PI / 2
      return [id, { x: WIDTH / 2 + RADIUS_X * Math.cos(angle), y: HEIGHT / 2 + RADIUS_Y * Math.sin(angle) }]
    }),
  )
}

/** Returns the offset of a node's label. It is on the outside of the ring, because every link runs inside. */
export function labelOffsetOf({ x, y }: Position): Position {
  const isAbove = Math.round(y) < HEIGHT / 2
  return { x: (LABEL_SHIFT * (x - WIDTH / 2)) / RADIUS_X, y: isAbove ? LABEL_ABOVE : LABEL_BELOW }
}
