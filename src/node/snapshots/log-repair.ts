// Repairs a log whose old entries can't be read, by compacting them once a snapshot covers them. Peers that need them
// then get the snapshot. The snapshot is read in full first, so that entries are never discarded in favour of a damaged
// snapshot. If the snapshot is damaged or too old, a new one is taken; a checkpoint is enough.
//
// Uncommitted entries can't be repaired, nor those that this node must still read from disk to apply them. The snapshot
// must cover the whole damaged record, which in `levelStorage` holds up to 256 entries.
import type { LogIndex } from '../../core/types.js'
import { isRaftError, RaftError, textOf } from '../../base/errors.js'
import type { SnapshotStore, StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { FixedOptions } from '../options/options.js'
import { damageText } from '../failures/failures.js'
import type { SnapshotsRuntime } from '../runtime/runtime.js'
import type { Snapshotter } from './snapshotter.js'
import { readVerified } from './verified-read.js'

/** How long a repair waits for a snapshot, in ms. The snapshotter abandons a hung snapshot much sooner. */
const SNAPSHOT_TIMEOUT_MS = 3_600_000

export class LogRepair {
  readonly #runtime: SnapshotsRuntime
  readonly #snapshotter: Pick<Snapshotter, 'take' | 'replace' | 'notBefore'>
  /** The repair in progress. Reads for other peers that fail in the meantime share it. */
  #running: Promise<void> | null = null
  /** Clock time until which repairs are postponed, because the last one found no space for its snapshot. */
  #postponedUntil = Number.NEGATIVE_INFINITY

  constructor(runtime: SnapshotsRuntime, snapshotter: Pick<Snapshotter, 'take' | 'replace' | 'notBefore'>) {
    this.#runtime = runtime
    this.#snapshotter = snapshotter
  }

  /**
   * Repairs the log after a read that began at index `first` failed with the error `damage`. Resolves once the core has
   * been asked to compact. If the damage lies beyond the snapshot, the next read fails too, and leads to a newer
   * snapshot. Without space for a snapshot, it resolves with nothing repaired, and a later read tries again.
   * @throws RaftError RAFT_CORRUPTION if no snapshot can cover `first`
   */
  repair(first: LogIndex, damage: RaftError): Promise<void> {
    this.#running ??= this.#repair(first, damage).finally(() => {
      this.#running = null
    })
    return this.#running
  }

  /** Resolves when the snapshot store is no longer used. Never rejects. */
  async idle(): Promise<void> {
    await this.#running?.catch(() => undefined)
  }

  async #repair(first: LogIndex, damage: RaftError): Promise<void> {
    const runtime = this.#runtime
    if (first <= runtime.state.log.baseIndex) return
    // A snapshot can replace only committed entries.
    if (first > runtime.state.commitIndex) throw damage
    if (runtime.clock.now() < this.#postponedUntil) return
    const index = await this.#coveredIndex(first).catch((error: unknown) => {
      if (isRaftError(error, 'RAFT_NO_SPACE')) return this.#postpone(damage)
      const text = `damaged entries can't be replaced by a snapshot (${textOf(error)}): ${damage.message}`
      throw new RaftError('RAFT_CORRUPTION', text, { cause: damage })
    })
    if (index === null || runtime.isClosed) return
    reportRepair(runtime.options, index, damage)
    runtime.push({ type: 'snapshotTaken', lastIncludedIndex: index, compactableIndex: index, expendableIndex: index })
  }

  #postpone(damage: RaftError): null {
    this.#postponedUntil = this.#snapshotter.notBefore
    const fields = { reason: damageText(damage) }
    this.#runtime.report('warn', 'Log repair postponed until a snapshot fits on the disk', fields, 'repair')
    return null
  }

  /** Returns the last index of an intact snapshot that covers `first`. If the node has closed, the snapshot is unverified. */
  async #coveredIndex(first: LogIndex): Promise<LogIndex> {
    for (let attempt = 0; attempt < 2; attempt++) {
      if (attempt > 0) this.#snapshotter.replace()
      const { lastIncludedIndex } = await this.#snapshotter.take(
        { signal: undefined, timeoutMs: SNAPSHOT_TIMEOUT_MS },
        first,
      )
      const isIntact = await this.#isIntact(lastIncludedIndex)
      // Don't retry on a closed node, which would never deliver another snapshot. The caller ignores the result in that
      // case.
      if (isIntact || this.#runtime.isClosed) return lastIncludedIndex
    }
    throw new Error('the new snapshot is damaged too')
  }

  /** Verifies the latest snapshot. Retries if a newer snapshot replaced it before it could be opened. */
  async #isIntact(index: LogIndex): Promise<boolean> {
    const { options, state } = this.#runtime
    for (;;) {
      const { snapshotIndex } = state
      try {
        return await isCoveredBySnapshot(options.snapshotStore, index, () => this.#runtime.isClosed)
      } catch (error) {
        if (state.snapshotIndex === snapshotIndex) throw error
      }
    }
  }
}

/**
 * Returns whether the latest snapshot covers `index` and matches its digest.
 * @throws what the store throws, except RAFT_CORRUPTION
 */
export async function isCoveredBySnapshot(
  store: SnapshotStore,
  index: LogIndex,
  isCancelled: () => boolean = () => false,
): Promise<boolean> {
  try {
    const snapshot: StoredSnapshot | null = await store.latest()
    if (snapshot === null || snapshot.meta.lastIncludedIndex < index) return false
    for await (const _ of readVerified(snapshot)) if (isCancelled()) return false
    return true
  } catch (error) {
    if (isRaftError(error, 'RAFT_CORRUPTION')) return false
    throw error
  }
}

/** Logs and counts that damaged entries up to `index` are being discarded. */
export function reportRepair(
  { id, logger, meter }: Pick<FixedOptions, 'id' | 'logger' | 'meter'>,
  index: LogIndex,
  damage: Error,
): void {
  logger.warn(
    { node: id, index, reason: damageText(damage) },
    'Damaged log entries discarded, an intact snapshot covers them: nothing is lost, but check this disk',
  )
  meter?.count('raft_log_repairs_total', 1)
}
