// A node's persistent state: its term, vote, log and snapshot.
import {
  type Configuration,
  type HardState,
  type LogEntry,
  type NodeId,
  type RestoredState,
  type SnapshotMeta,
  type Term,
  termRunsOf,
} from 'helios-raft/core'

export interface Disk {
  readonly hardState: HardState
  /** The snapshot that covers everything before the first entry; null if the log is complete. */
  readonly snapshot: SnapshotMeta | null
  /** Index just before the first log entry. */
  readonly baseIndex: number
  readonly baseTerm: Term
  readonly log: readonly LogEntry[]
}

export const EMPTY_DISK: Disk = {
  hardState: { currentTerm: 0, votedFor: null },
  snapshot: null,
  baseIndex: 0,
  baseTerm: 0,
  log: [],
}

/** Creates a disk whose log holds an entry for each of `terms`. */
export function diskOf(terms: readonly Term[], currentTerm?: Term, votedFor: NodeId | null = null): Disk {
  const log = terms.map((term, at) => {
    // Each term writes a different key.
    const data = new TextEncoder().encode(`${'_abcdefgh'.charAt(term)}=${at + 1}`)
    return { index: at + 1, term, type: 'command' as const, timestamp: 0, data }
  })
  return { ...EMPTY_DISK, hardState: { currentTerm: currentTerm ?? terms.at(-1) ?? 0, votedFor }, log }
}

/** @param bootstrap - the bootstrap configuration */
export function restoredFrom(
  { hardState, snapshot, baseIndex, baseTerm, log }: Disk,
  bootstrap: Configuration,
): RestoredState {
  return {
    hardState,
    firstIndex: baseIndex + 1,
    lastIndex: baseIndex + log.length,
    previousTerm: baseTerm,
    termRuns: termRunsOf(log),
    logTime: log.at(-1)?.timestamp ?? 0,
    lastIncludedIndex: snapshot?.lastIncludedIndex ?? baseIndex,
    configuration:
      snapshot === null
        ? { index: 0, configuration: bootstrap }
        : { index: snapshot.configurationIndex, configuration: snapshot.configuration },
    configurationEntries: log.filter(({ type }) => type === 'configuration'),
  }
}
