// The durable contents of the states on one simulated disk, and whether a starting node must accept or refuse them.
// That verdict is derived from the simulator's own records, never from the metadata (receipt) that the library stores
// with each commit.
import type { LogIndex } from '../../../../dist/core/types.js'
import type { CommittedLog } from '../../../../dist/testing/checkers/committed-log.js'
import { ORIGINS } from '../../../../dist/testing/disk/states-on-disk.js'
import type { VirtualDisk } from '../../../../dist/testing/disk/virtual-disk.js'
import type { ChainState } from '../swarm/chain-machine.js'

interface StoredCommit {
  /** The log index of the previous commit to disk, or of the restored snapshot if a restore came later. */
  readonly after: LogIndex
  readonly index: LogIndex
  readonly receipt: Uint8Array
}

export interface StoredState {
  readonly state: ChainState
  /** The id of the log store that the node was using when it wrote this state. */
  readonly storeId: string | undefined
  /** The commits whose metadata (receipt) is still stored, oldest first. Never empty. */
  readonly commits: readonly StoredCommit[]
}

/** The durable states of one disk, by name. The map is never modified, so keeping a reference is as good as a copy. */
export type StoredStates = ReadonlyMap<string, StoredState>

export const NO_STATES: StoredStates = new Map()

export type RefusalCode = 'RAFT_IDENTITY' | 'RAFT_CORRUPTION'

/** Index of a state's last commit; 0 if there was none. */
export function indexOf(stored: StoredState | undefined): LogIndex {
  return stored?.commits.at(-1)?.index ?? 0
}

/** Returns the names of the states that the disk's latest snapshot omits. A full snapshot omits none. */
export function omittedOn({ snapshots: { latest } }: VirtualDisk): readonly string[] {
  return (latest === null ? undefined : ORIGINS.get(latest)?.omitted) ?? []
}

/**
 * Returns the error code with which a node must refuse to start on this disk with these states, or null if the node
 * must start and bring the states up to date.
 */
export function refusalOf(states: StoredStates, disk: VirtualDisk, committed: CommittedLog): RefusalCode | null {
  const all = [...states.values()]
  if (all.some(({ storeId }) => storeId !== disk.identity?.storeId)) return 'RAFT_IDENTITY'
  const { latestIndex } = disk.snapshots
  const isBehind = omittedOn(disk).some((name) => indexOf(states.get(name)) < latestIndex)
  // A state that is behind the checkpoint can be rebuilt only if the log was never compacted.
  if (isBehind && disk.baseIndex > 0) return 'RAFT_CORRUPTION'
  const snapshotIndex = isBehind ? 0 : latestIndex
  const isSound = ({ commits }: StoredState): boolean =>
    commits
      .filter(({ index }) => index > snapshotIndex)
      .every(({ after, index }, at, ahead) => {
        const follows = at === 0 ? after <= snapshotIndex : after === ahead[at - 1]?.index
        return follows && disk.entryAt(index)?.term === committed.at(index)?.entry.term
      })
  return all.every(isSound) ? null : 'RAFT_CORRUPTION'
}
