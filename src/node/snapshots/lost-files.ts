// Reports that another program has destroyed the latest snapshot or a file of the log, and has a snapshot taken while
// the state is still in memory. The node keeps running: one cleanup job hits every member, and a node that stopped now
// could not start again. Only the library's own files are checked.
import { type SnapshotCheck, snapshotChecks } from '../../base/snapshot-checks.js'
import type { LogIndex, SnapshotMeta } from '../../core/types.js'
import type { Timer } from '../../interfaces/clock.js'
import type { NodeStorePlace } from '../../interfaces/node-log-options.js'
import { reportMistake } from '../platform/fallback-logger.js'
import type { NodeRuntime } from '../runtime/runtime.js'

/** Time between two checks of the latest snapshot, in ms. The log stores have their own timers. */
const CHECK_INTERVAL_MS = 1_000

const ADVICE = 'Take a backup, and exclude the data directory from logrotate and cleanup jobs'
const LOST_SNAPSHOT_TEXT = `Another program deleted or truncated the latest snapshot. The node is taking a new one, so keep it running until it has. ${ADVICE}`

/** The requests for a snapshot that saves what a lost file held. */
interface Rescue {
  replace(): void
  cover(lostIndex: LogIndex): void
}

export class LostFiles {
  readonly #runtime: NodeRuntime
  readonly #rescue: Rescue
  readonly #place: NodeStorePlace | undefined
  /** The check of the latest snapshot; undefined if it has none, or is already known to be lost. */
  #snapshotCheck: SnapshotCheck | undefined
  /** The last loss of a log file that was reported. A store that can't begin a new file finds it at each check. */
  #reportedLoss = ''
  /** The timer of the next check, or of the one in progress. */
  #timer: Timer | null = null

  constructor(runtime: NodeRuntime, rescue: Rescue) {
    this.#runtime = runtime
    this.#rescue = rescue
    const place: NodeStorePlace | undefined = runtime.options.logStore.storePlace
    this.#place = place
    if (place !== undefined && 'onFileLost' in place) {
      place.onFileLost = (file, lostIndex) => this.#onLogFileLost(file, lostIndex)
    }
  }

  /** Whether the node has had files to check. */
  get hasFiles(): boolean {
    return this.#timer !== null || this.#place?.checkFiles !== undefined
  }

  /** Checks this snapshot from now on. `meta` must be the object that the store has returned. */
  watch(meta: SnapshotMeta): void {
    this.#snapshotCheck = snapshotChecks.get(meta)
    if (this.#snapshotCheck !== undefined && this.#timer === null) this.#scheduleCheck()
  }

  /** Checks all files now, and requests a snapshot if one is lost. Never rejects. */
  async check(): Promise<void> {
    await Promise.all([this.#checkSnapshot(), this.#place?.checkFiles?.()])
  }

  close(): void {
    this.#timer?.cancel()
  }

  #scheduleCheck(): void {
    const { clock, isClosed } = this.#runtime
    if (isClosed) return
    this.#timer = clock.schedule(clock.now() + CHECK_INTERVAL_MS, () => {
      void this.#checkSnapshot().then(() => this.#scheduleCheck())
    })
  }

  async #checkSnapshot(): Promise<void> {
    const check = this.#snapshotCheck
    if (check === undefined) return
    const { lostPath } = await check()
    if (lostPath === undefined || check !== this.#snapshotCheck) return
    const { id: node, logger } = this.#runtime.options
    this.#snapshotCheck = undefined
    reportMistake(logger, { node, file: lostPath }, LOST_SNAPSHOT_TEXT)
    this.#rescue.replace()
  }

  /** @param lostIndex - the last entry that a snapshot must cover; undefined if the store saves the entries itself */
  #onLogFileLost(file: string, lostIndex: LogIndex | undefined): void {
    const { id: node, logger } = this.#runtime.options
    const text = `Another program deleted, rotated or truncated the current log file. ${rescueText(lostIndex)}. ${ADVICE}`
    const loss = `${file} ${lostIndex}`
    if (loss !== this.#reportedLoss) reportMistake(logger, { node, file }, text)
    this.#reportedLoss = loss
    if (lostIndex !== undefined) this.#rescue.cover(lostIndex)
  }
}

function rescueText(lostIndex: LogIndex | undefined): string {
  if (lostIndex === undefined) return 'The node is saving its entries by a flush of LevelDB'
  if (lostIndex === 0) return 'The log has no entries yet'
  return `The node can start again only once it has a snapshot of index ${lostIndex}, so keep it running until it has taken that`
}
