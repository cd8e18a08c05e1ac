// Lists the links to cut for topologies that leave a cluster barely connected (H14). The caller randomizes the node
// order.
import type { NodeId } from '../../../../dist/core/types.js'

/** A link in one direction. */
export interface Link {
  readonly from: NodeId
  readonly to: NodeId
}

/** Returns the links to cut so that two halves are connected only through the first node. */
export function bridgeCuts([, ...rest]: readonly NodeId[]): readonly Link[] {
  const half = rest.length >> 1
  return rest.slice(0, half).flatMap((one) =>
    rest.slice(half).flatMap((other) => [
      { from: one, to: other },
      { from: other, to: one },
    ]),
  )
}

/** Returns the links to cut so that the nodes form a ring, each connected to two neighbours. */
export function ringCuts(ids: readonly NodeId[]): readonly Link[] {
  return ids.flatMap((from, at) =>
    ids.flatMap((to, place) => {
      const distance = Math.abs(at - place)
      return distance > 1 && distance < ids.length - 1 ? [{ from, to }] : []
    }),
  )
}
