// The watches of a node whose readers wait for a value. Notifies them of applied entries, and ends them when the node's
// state can no longer be trusted to follow the cluster's. They share one condition and one timer, and a node without a
// waiting reader has neither.
import { RaftError } from '../../base/errors.js'
import type { LogIndex } from '../../core/types.js'
import type { Clock, Timer } from '../../interfaces/clock.js'
import type { CallsRuntime } from '../runtime/runtime.js'
import type { Calls } from './calls.js'

/** A node is cut off after this many election timeouts without contact, which is enough for several split votes. */
export const CUT_OFF_TIMEOUTS = 10
/** Maximum number of waiting readers. A change makes each of them read, so it is well below the limit of reads. */
const MAX_WAITING_WATCHES = 16_384

export interface WaitingWatch {
  /** Called after a turn in which entries were applied, or a snapshot was installed. */
  onApplied(): void
  /** @param failure - thrown by the waiting `next`, unless it is undefined */
  end(failure: unknown): void
}

interface SnapshotProgress {
  readonly activity: 'writing' | 'receiving' | 'restoring'
  readonly doneBytes: number
}

/** The parts of a running node that watches use. */
interface WatchedDriver extends CallsRuntime {
  readonly calls: Calls
  readonly snapshots: {
    readonly facts: { readonly snapshotProgress?: SnapshotProgress | undefined }
  }
}

interface WatchedNode {
  clock(): Clock
  /** @throws RaftError RAFT_STOPPED, RAFT_NOT_MEMBER */
  requireMember(): WatchedDriver
}

/** How far a node had come at a check of its contact. */
interface Sample {
  readonly at: number
  readonly commitIndex: LogIndex
  readonly receivedBytes: number
}

export class WaitingWatches {
  readonly #node: WatchedNode
  readonly #waiting = new Set<WaitingWatch>()
  #notifiedIndex: LogIndex = 0
  #hasCondition = false
  #timer: Timer | undefined

  constructor(node: WatchedNode) {
    this.#node = node
  }

  get clock(): Clock {
    return this.#node.clock()
  }

  /** The driver, if the node may serve watches. @throws RaftError RAFT_STOPPED, RAFT_NOT_MEMBER, RAFT_DIVERGED */
  get driver(): WatchedDriver {
    const driver = this.#node.requireMember()
    driver.calls.digests.requireAgreement()
    return driver
  }

  /** @throws RaftError RAFT_OVERLOADED, and as `driver` */
  add(watch: WaitingWatch): void {
    const { driver } = this
    if (this.#waiting.size >= MAX_WAITING_WATCHES) {
      const text = `${MAX_WAITING_WATCHES} watches are waiting on this node: let several readers share a watch`
      throw new RaftError('RAFT_OVERLOADED', text)
    }
    this.#waiting.add(watch)
    if (this.#waiting.size === 1) this.#checkContactLater(driver, 0)
    if (!this.#hasCondition) this.#followTurns(driver)
  }

  remove(watch: WaitingWatch): void {
    if (this.#waiting.delete(watch) && this.#waiting.size === 0) this.#timer?.cancel()
  }

  /** A condition is checked after each turn, ends when the node stops or fails, and doesn't delay a graceful stop. */
  #followTurns({ calls }: WatchedDriver): void {
    const condition = { check: () => this.#afterTurn(), describe: () => 'a watched value to change' }
    const followed = calls.conditions.watch({ signal: undefined, timeoutMs: Number.POSITIVE_INFINITY }, condition)
    this.#hasCondition = true
    followed.catch((error: unknown) => {
      this.#hasCondition = false
      this.#endAll(error)
    })
  }

  /** Returns true, which ends the condition, once no reader is waiting. @throws RaftError as `driver` */
  #afterTurn(): true | undefined {
    if (this.#waiting.size === 0) {
      this.#hasCondition = false
      return true
    }
    const { appliedIndex } = this.driver
    if (appliedIndex === this.#notifiedIndex) return undefined
    this.#notifiedIndex = appliedIndex
    for (const watch of this.#waiting) watch.onApplied()
    return undefined
  }

  /** Counts checks instead of time, so that a pause of this process counts only once. */
  #checkContactLater(driver: WatchedDriver, failedCount: number): void {
    const before = sampleOf(driver)
    this.#timer = driver.clock.schedule(before.at + driver.settings.electionTimeoutMs, () => {
      if (driver.isClosed) return
      if (hadContact(driver, before)) this.#checkContactLater(driver, 0)
      else if (failedCount + 1 < CUT_OFF_TIMEOUTS) this.#checkContactLater(driver, failedCount + 1)
      else this.#endAll(cutOffError(driver))
    })
  }

  #endAll(error: unknown): void {
    for (const watch of this.#waiting) watch.end(error)
  }
}

function sampleOf({ clock, state, snapshots }: WatchedDriver): Sample {
  const progress = snapshots.facts.snapshotProgress
  const receivedBytes = progress?.activity === 'receiving' ? progress.doneBytes : 0
  return { at: clock.now(), commitIndex: state.commitIndex, receivedBytes }
}

/** Whether the node has followed the cluster since the sample. A leader has, because CheckQuorum deposes it otherwise. */
function hadContact(driver: WatchedDriver, before: Sample): boolean {
  const { state, snapshots } = driver
  if (state.role === 'leader') return true
  const { commitIndex, receivedBytes } = sampleOf(driver)
  if (commitIndex > before.commitIndex || receivedBytes > before.receivedBytes) return true
  if (state.leaderId === null || state.leaderContactAt < before.at) return false
  // Heartbeats aren't enough: a follower whose responses are lost hears of entries, but never gets them.
  const lacksEntries = state.freshPending !== null && commitIndex < state.freshPending.commitIndex
  return !lacksEntries || snapshots.facts.snapshotProgress?.activity === 'restoring'
}

function cutOffError(driver: WatchedDriver): RaftError {
  const silentMs = CUT_OFF_TIMEOUTS * driver.settings.electionTimeoutMs
  const text = `this node hasn't followed a leader for ${silentMs} ms, so the watched value may be stale: watch again, or on another node`
  const explanation = driver.explain()
  return new RaftError('RAFT_STALE', explanation === null ? text : `${text}. ${explanation}`)
}
