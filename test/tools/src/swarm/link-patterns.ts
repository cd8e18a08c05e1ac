// Which links are cut so that a cluster only just hangs together (H14), as plain lists. The caller draws the order of nodes.
import type { NodeId } from '../../../../dist/core/types.js'

/** A link in one direction. */
export interface Link {
  readonly from: NodeId
  readonly to: NodeId
}

/** The links between two halves that only the first node can see. */
export function bridgeCuts([, ...rest]: readonly NodeId[]): readonly Link[] {
  const half = rest.length >> 1
  return rest.slice(0, half).flatMap((one) =>
    rest.slice(half).flatMap((other) => [
      { from: one, to: other },
      { from: other, to: one },
    ]),
  )
}

/** All links except those of a ring, in which each node sees two neighbours. */
export function ringCuts(ids: readonly NodeId[]): readonly Link[] {
  return ids.flatMap((from, at) =>
    ids.flatMap((to, place) => {
      const distance = Math.abs(at - place)
      return distance > 1 && distance < ids.length - 1 ? [{ from, to }] : []
    }),
  )
}
