// A state machine supports every version from 1 to its newest, except for `combine` with `adopt`, whose versions have
// gaps. This is how the node avoids those gaps when `maxVersion` holds an upgrade back.

/** The key of the method that rounds a version down. Registered globally, so that other copies of the library find it. */
export const VERSION_UP_TO: unique symbol = Symbol.for('helios-raft/version-up-to')

interface HasGaps {
  readonly [VERSION_UP_TO]?: (maxVersion: number) => number
}

export function hasSparseVersions(machine: object | undefined): boolean {
  return machine !== undefined && VERSION_UP_TO in machine
}

/** Returns the highest version up to `maxVersion` that a state machine wants; undefined if its versions have no gaps. */
export function sparseVersionUpTo(machine: object, maxVersion: number): number | undefined {
  return (machine as HasGaps)[VERSION_UP_TO]?.(maxVersion)
}
