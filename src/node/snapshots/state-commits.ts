// Decides when the states on disk commit. A commit begins only between two applies, so a disk always holds exactly the
// entries up to one index. Applying continues during a commit, up to a limit. No proposal waits for a commit,
// because the log makes the proposal durable. A failed commit or a damaged state stops the node.
//
// Commits are never queued, so that none carries a stale index. A snapshot that is due waits for the running commit,
// and then starts its own.
//
// A state also commits whenever its buffered writes grow old or large, because beside a large state in memory,
// snapshots are rare. Every commit is synced: LevelDB can lose an earlier unsynced write and keep a later one.
import { termAt } from '../../core/log-trail.js'
import type { LogIndex } from '../../core/types.js'
import type { LogPosition } from '../../interfaces/log-store.js'
import type { DiskStates } from '../states-on-disk/disk-states.js'
import type { NodeLog } from '../log/node-log.js'
import { ENTRY_COST_BYTES } from '../options/snapshot-policy.js'
import { MAX_RESULT_BYTES_IN_RECEIPTS } from '../rules/disk-rules.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** A state on disk, as `status()` reports it. */
export interface DiskStateStatus {
  /**
   * The state's name in `combine` or in the `states` option of `openCluster`, such as `shop/orders` if nested. A state
   * machine that isn't combined is named `main`.
   */
  readonly name: string
  /**
   * Log index of the state's last commit; 0 if there was none. It falls behind `lastApplied` while the applied commands
   * are all for other states.
   */
  readonly committedIndex: LogIndex
  /**
   * How long the last commit of the node's states on disk took, in ms; or the commit in progress, if it has already
   * taken longer.
   */
  readonly commitMs: number
}

type Applied = Pick<NodeLog, 'appliedIndex' | 'appliedBytes'>

export class StateCommits {
  readonly #runtime: NodeRuntime
  readonly #log: Applied
  readonly #disks: DiskStates
  /** When the states on disk last had no uncommitted changes, and how many bytes had been applied by then. */
  #clean: { at: number; bytes: number }
  /** The round of commits that is being timed. */
  #round: { readonly beganAt: number; isReported: boolean } | null = null
  #lastCommitMs = 0
  #resultBytesAtSnapshot = 0
  /** The states' `bufferedBytes` that were counted against the free space. */
  #recordedBytes = 0
  #closing: Promise<void> | null = null

  constructor(runtime: NodeRuntime, log: Applied, disks: DiskStates) {
    this.#runtime = runtime
    this.#log = log
    this.#disks = disks
    this.#clean = { at: runtime.state.now, bytes: this.#appliedBytes }
  }

  get status(): readonly DiskStateStatus[] {
    const runningMs = this.#round === null ? 0 : this.#runtime.clock.now() - this.#round.beganAt
    const commitMs = Math.max(this.#lastCommitMs, runningMs)
    return this.#disks.committedIndexes.map((state) => ({ ...state, commitMs }))
  }

  begin(): void {
    this.#disks.onFailure((error) => {
      if (!this.#runtime.isClosed) return this.#runtime.fail(error)
      // A closed node would ignore `fail`, so log the failure of its final commit here.
      const { id, logger } = this.#runtime.options
      logger.error({ node: id, code: error.code, reason: error.message }, 'Raft node failed while it stopped')
    })
  }

  /** Whether a snapshot may begin now. A snapshot begins with a commit, and needs every state at the applied index. */
  get maySnapshot(): boolean {
    const disks = this.#disks
    return disks.committing === null && this.#runtime.rules.maySnapshotAt(this.#log.appliedIndex, disks.index)
  }

  /**
   * Size of the session results stored with state commits since the last snapshot, as a fraction of their limit. A
   * snapshot is due at 1.
   */
  get receiptsRatio(): number {
    return (this.#disks.resultBytes - this.#resultBytesAtSnapshot) / MAX_RESULT_BYTES_IN_RECEIPTS
  }

  /** Commits every state in use at the applied index, for a snapshot. @throws RaftError if a commit fails */
  commitAll(): Promise<void> {
    this.#resultBytesAtSnapshot = this.#disks.resultBytes
    return this.#timed((position) => this.#disks.commitAll(position))
  }

  /** Begins a commit if one is due. Called between two applies; the next apply waits for the promise, unless it is null. */
  betweenApplies(): Promise<void> | null {
    const { state, rules } = this.#runtime
    const { committing, isDirty, bufferedBytes } = this.#disks
    // The log doesn't show these writes, so they could otherwise outrun the measurements of the free space.
    this.#runtime.diskSpace.recordWrite(bufferedBytes - this.#recordedBytes)
    this.#recordedBytes = bufferedBytes
    if (!isDirty) {
      this.#markClean()
      return null
    }
    const uncommitted = { ms: state.now - this.#clean.at, bytes: this.#appliedBytes - this.#clean.bytes }
    if (committing !== null) return rules.awaitsCommit(uncommitted) ? committing : null
    if (rules.isCommitDue(uncommitted)) void this.#timed((position) => this.#disks.commitChanges(position))
    return null
  }

  /**
   * Warns of a commit that takes longer than `applyStallMs`. The check for stalled applies would miss it, because
   * applying may continue during a commit.
   */
  endTurn(): void {
    const { options, settings, state } = this.#runtime
    const round = this.#round
    if (round === null || round.isReported || state.now - round.beganAt < settings.applyStallMs) return
    round.isReported = true
    const tookMs = Math.round(state.now - round.beganAt)
    options.logger.warn({ node: options.id, tookMs }, 'Slow commit of a state on disk, still in progress')
  }

  /** After a regular stop, commits the remaining changes, so that the next start has no entries to replay. */
  close(failure: unknown): void {
    if (failure !== undefined || this.#disks.isRestoring) return
    this.#closing = this.#commitLast()
  }

  /** Resolves when no commit is in progress. Never rejects. */
  async idle(): Promise<void> {
    await this.#closing
    await this.#disks.committing
  }

  async #commitLast(): Promise<void> {
    // The first `await` matters even if no commit is in progress: if the node was stopped from within `apply` or
    // `commit`, it lets that call return first.
    await this.#disks.committing
    await this.#disks.committing
    if (this.#disks.isDirty) await this.#timed((position) => this.#disks.commitChanges(position))
  }

  /** Size of the entries applied since startup, plus their results, which stay in memory until a commit. */
  get #appliedBytes(): number {
    return (
      this.#log.appliedBytes +
      this.#log.appliedIndex * ENTRY_COST_BYTES +
      this.#disks.resultBytes +
      this.#disks.bufferedBytes
    )
  }

  #markClean(): void {
    this.#clean.at = this.#runtime.state.now
    this.#clean.bytes = this.#appliedBytes
  }

  #timed(commit: (position: LogPosition) => Promise<void>): Promise<void> {
    const { state, clock, rules } = this.#runtime
    const { appliedIndex } = this.#log
    const positions = { snapshotIndex: state.snapshotIndex, appliedIndex, isLogComplete: state.log.baseIndex === 0 }
    this.#disks.keepAfter = rules.receiptsKeptAfter({ ...positions, resultBytes: this.#disks.resultBytes })
    this.#markClean()
    const round = { beganAt: clock.now(), isReported: false }
    this.#round = round
    const committed = commit({ index: appliedIndex, term: termAt(state.log, appliedIndex) ?? 0 })
    const onEnd = (): void => {
      if (this.#round === round) this.#round = null
      this.#lastCommitMs = clock.now() - round.beganAt
      // Wake the node, because a snapshot or the next commit may be waiting for this commit to end.
      if (!this.#runtime.isClosed) this.#runtime.wake()
    }
    committed.then(onEnd, onEnd)
    return committed
  }
}
