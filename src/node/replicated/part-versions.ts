// How the node learns the versions of the parts of a combined state machine. It needs them only for its status, its
// messages and a new cluster: the members agree on the combined version alone.

/** The versions of one part of a combined state machine. */
export interface PartVersion {
  /** The part's name. The name of a nested part is its path, such as `shop/orders`. */
  readonly name: string
  /** The version by which the part applies a command that is proposed on this node now. */
  readonly inForce: number
  /** The newest version that this program supports. */
  readonly newest: number
}

/** The key of the method that lists the parts. Registered globally, so that other copies of the library find it. */
export const PART_VERSIONS: unique symbol = Symbol.for('helios-raft/part-versions')

/** The key of the method that returns the version of a new cluster. Only `openCluster` needs it, within one copy. */
export const INITIAL_VERSION: unique symbol = Symbol('initial version')

interface HasParts {
  readonly [INITIAL_VERSION]?: (maxVersion: number) => number | null
  readonly [PART_VERSIONS]?: (version: number) => readonly PartVersion[]
}

/**
 * Lists the parts of a state machine; none unless it is combined.
 * @param version - the version in force of the whole state machine
 */
export function partVersionsOf(machine: object, version: number): readonly PartVersion[] {
  return (machine as HasParts)[PART_VERSIONS]?.(version) ?? []
}

/** Returns the version that a state machine accepts for a new cluster; null if it has no rule of its own for that. */
export function initialVersionOf(machine: object, maxVersion: number): number | null {
  return (machine as HasParts)[INITIAL_VERSION]?.(maxVersion) ?? null
}
