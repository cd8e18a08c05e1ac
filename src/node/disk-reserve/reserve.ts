// Keeps commands from filling the disk. Refuses those that add data near the reserve, before they are in any log and
// never in `apply`, so that replicas stay equal when their disks differ. A node that is short of space also hands
// over leadership, and warns.
//
// Additions also pause while the next snapshot needs the space, or the log would take the space of the snapshot that
// frees it. That holds only if two snapshots and the reserve fit: a larger state would be rewritten for every few
// entries.
import { type BackoffPolicy, nextBackoffMs } from '../../core/handover-backoff.js'
import type { Message } from '../../core/messages.js'
import { hasQuorum } from '../../core/quorum.js'
import { bestSuccessor } from '../../core/successor.js'
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { MARGIN_SHARE } from '../../base/volume-shares.js'
import type { Transfers } from '../calls/transfers.js'
import type { LogBudget } from '../log/log-budget.js'
import { hasAddsData } from '../application/machine-tree.js'
import { ignore } from '../../base/promises.js'
import type { ProposalMeter } from '../proposals/proposal-meter.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { Snapshots } from '../snapshots/snapshots.js'
import { type Connections, SpaceReports, STORED_COPIES } from './space-reports.js'
import { spaceAdvice } from '../free-space/space-advice.js'
import { type DiskSpaceStatus, mebibytes, RETRY_ADVICE, spaceText } from '../free-space/space-status.js'

/** The share of the reserve that one call may use, so that large and small calls are refused at the same point. */
const CALL_SHARE = 1 / 8
/** With plenty of space, only a growing snapshot can change the level, so it is checked this rarely. */
const PLENTY_CHECK_MS = 1_000
const HANDOVER_BACKOFF: BackoffPolicy = { factor: 2, maxMs: 600_000 }
const NO_DEADLINE = { signal: undefined, timeoutMs: Number.POSITIVE_INFINITY }

interface ReserveContext {
  readonly peers: Connections
  readonly budget: Pick<LogBudget, 'usedBytes' | 'unpersistedBytes'>
  readonly transfers: Pick<Transfers, 'offer'>
  readonly snapshots: Pick<Snapshots, 'facts' | 'snapshotter'>
  readonly meter: Pick<ProposalMeter, 'failed'> | null
}

export class Reserve {
  readonly #runtime: NodeRuntime
  readonly #context: ReserveContext
  readonly #reports: SpaceReports
  #refusedCalls = 0
  #loggedLevel: DiskSpaceStatus['level'] = 'ok'
  #checkedAt = Number.NEGATIVE_INFINITY
  /** When this leader next offers leadership; null while it has no reason to. */
  #handOverAt: number | null = null
  #handoverBackoffMs = 0

  constructor(runtime: NodeRuntime, context: ReserveContext) {
    this.#runtime = runtime
    this.#context = context
    this.#reports = new SpaceReports(runtime, context.peers)
  }

  /** Undefined if the store doesn't report its space. */
  get status(): DiskSpaceStatus | undefined {
    const { freeBytes, volumeFreeBytes, reserveBytes, spareBytes, smallCopyBytes, isFull } = this.#runtime.diskSpace
    if (!Number.isFinite(freeBytes)) return undefined
    const forSnapshotBytes = Math.max(spareBytes - reserveBytes * MARGIN_SHARE, smallCopyBytes)
    const spareAfterSnapshotBytes = Math.floor(forSnapshotBytes - this.#snapshotBytes)
    const isLow = spareBytes < reserveBytes || spareAfterSnapshotBytes < 0
    const level = isFull ? 'full' : this.#reports.ownBytes <= 0 ? 'reserve' : isLow ? 'low' : 'ok'
    const refusesAdditions = isFull || Math.min(this.#reports.clusterBytes, this.#ownPauseBytes) <= 0
    const okAdvice = refusesAdditions ? RETRY_ADVICE : undefined
    return {
      level,
      freeBytes,
      volumeFreeBytes,
      reserveBytes,
      spareAfterSnapshotBytes,
      refusesAdditions,
      refusedCalls: this.#refusedCalls,
      advice: level === 'ok' ? okAdvice : this.#advice(level === 'low', spareAfterSnapshotBytes),
    }
  }

  /** Checks the commands of one call, given with their encodings. @throws RaftError RAFT_NO_SPACE */
  admit(commands: readonly unknown[], encoded: readonly Uint8Array[]): void {
    const { diskSpace, state, options } = this.#runtime
    if (commands.length === 0 || this.#reports.isPlenty) return
    if (diskSpace.isFull) this.#refuse('this node accepts no commands: use another one')
    const { clusterBytes } = this.#reports
    const callBytes = encoded.reduce((sum, { length }) => sum + length, 0)
    const pendingBytes = this.#context.budget.usedBytes(state.role === 'leader')
    const excessBytes = Math.max(0, STORED_COPIES * callBytes - diskSpace.reserveBytes * CALL_SHARE)
    // A large call alone never waits for a snapshot, which might not free enough for it.
    if (STORED_COPIES * pendingBytes < Math.min(clusterBytes - excessBytes, this.#ownPauseBytes)) return
    if (commands.some((command) => options.stateMachine.addsData(command))) {
      this.#refuse('it may add data, and too few voters have disk space for it')
    }
  }

  /** Handles `spaceReport` messages. Returns false for any other, and for a follower's, which the core needs too. */
  intercepts(from: NodeId, message: Message): boolean {
    if (message.type !== 'spaceReport') return false
    this.#reports.onReport(from, message)
    // Schedule a turn, at the end of which a leader announces any change to its followers.
    this.#runtime.wake()
    return message.isAnnouncement
  }

  /** Called at the end of each turn. */
  endTurn(): void {
    const { diskSpace, state, settings, isClosed } = this.#runtime
    if (isClosed) return
    diskSpace.poll(this.#context.budget.unpersistedBytes, state.now)
    const isPlenty = this.#reports.isPlenty && this.#loggedLevel === 'ok'
    if (!isPlenty) this.#reports.endTurn()
    if (state.now < this.#checkedAt + (isPlenty ? PLENTY_CHECK_MS : settings.heartbeatIntervalMs)) return
    this.#checkedAt = state.now
    this.#logLevel()
    this.#handOverIfShort()
  }

  /** The space left until this node pauses additions. A follower's snapshot doesn't hold up a majority with space. */
  get #ownPauseBytes(): number {
    const { state, diskSpace } = this.#runtime
    return state.role === 'leader' ? diskSpace.spareBesideSnapshotBytes : Number.POSITIVE_INFINITY
  }

  /** Whether this node is inside its reserve only until a snapshot that is due or in progress has freed space. */
  get #isReservePassing(): boolean {
    const { spareBytes, spareBesideSnapshotBytes, isFull } = this.#runtime.diskSpace
    return spareBytes <= 0 && !isFull && spareBesideSnapshotBytes < Number.POSITIVE_INFINITY
  }

  /** An estimate of the space that a full snapshot still needs, whether this node writes or receives it. */
  get #snapshotBytes(): number {
    const { snapshotter, facts } = this.#context.snapshots
    const { diskSpace, options, state } = this.#runtime
    const { stateBytes, refusedSnapshotBytes } = diskSpace
    const writtenBytes = snapshotter.full.duplicatesStates
      ? stateBytes - facts.snapshotBytes
      : stateBytes + facts.snapshotBytes
    // A received snapshot is stored, and then restored beside the old states. The log is compacted to fit it.
    const hasPeers = (state.log.configurations.at(-1)?.configuration.members.length ?? 0) > 1
    const receivedBytes = hasPeers ? writtenBytes + stateBytes - (options.logStore.sizeBytes ?? 0) : 0
    const sizeBytes = Math.max(writtenBytes, receivedBytes, refusedSnapshotBytes)
    return Math.max(0, sizeBytes - (facts.snapshotProgress?.doneBytes ?? 0))
  }

  #advice(isWarning: boolean, spareAfterSnapshotBytes: number): string {
    if (this.#isReservePassing) return RETRY_ADVICE
    const { diskSpace, options, state } = this.#runtime
    const { mayNextFit, nextBytes, full } = this.#context.snapshots.snapshotter
    // Data that is deleted from memory stays on the disk until a snapshot fits.
    const isStuck = !mayNextFit && !full.hasDiskStates
    const isNeededByPeer = [...state.progress.values()].some(({ matchIndex }) => matchIndex < state.log.baseIndex)
    const lacksSnapshot = isStuck || ((isWarning || isNeededByPeer) && spareAfterSnapshotBytes < 0)
    const mayDelete = hasAddsData(options.stateMachine.tree.given) && !this.#reports.isPeerFull && !isStuck
    return spaceAdvice(diskSpace, {
      isWarning,
      snapshotBytes: lacksSnapshot ? Math.max(this.#snapshotBytes, nextBytes - diskSpace.borrowedBytes) : 0,
      deletableBytes: mayDelete ? diskSpace.stateBytes + nextBytes : 0,
    })
  }

  #refuse(cause: string): never {
    const { options, diskSpace } = this.#runtime
    const { status } = this
    // A node that is merely low on space isn't the lasting cause of a refusal.
    const advice = status?.level === 'reserve' || diskSpace.isFull ? status?.advice : RETRY_ADVICE
    const disk = status ? `the disk of '${options.id}' has ${mebibytes(diskSpace.volumeFreeBytes)} free; ` : ''
    const reason = `${cause}; ${disk}${advice}`
    const error = new RaftError('RAFT_NO_SPACE', `the command was not appended, because ${reason}`)
    this.#refusedCalls += 1
    this.#context.meter?.failed(error)
    const fields = { refusedCalls: this.#refusedCalls, reason }
    this.#runtime.report('warn', 'Commands refused for lack of disk space', fields, 'no space')
    throw error
  }

  #logLevel(): void {
    const { status } = this
    if (status === undefined || status.level === this.#loggedLevel || this.#isReservePassing) return
    const { level, freeBytes, volumeFreeBytes, reserveBytes } = status
    const fields = { freeBytes, volumeFreeBytes, reserveBytes }
    this.#loggedLevel = level
    if (level === 'ok') return this.#runtime.report('info', 'Disk space recovered', fields, 'space ok')
    const reason = `${spaceText(this.#runtime.options.id, status)}; ${status.advice}`
    const [severity, text] =
      level === 'full' ? (['error', 'Disk is full'] as const) : (['warn', 'Disk space is low'] as const)
    this.#runtime.report(severity, text, { ...fields, reason }, `space ${level}`)
  }

  /** Hands over if the voters with space form a quorum, because a leader with a full disk would block all writes. */
  #handOverIfShort(): void {
    const { diskSpace, state, settings } = this.#runtime
    const reports = this.#reports
    if (reports.ownBytes > diskSpace.reserveBytes * MARGIN_SHARE) this.#handoverBackoffMs = 0
    const isShort = reports.ownBytes + diskSpace.borrowedBytes <= 0
    const successors = state.role === 'leader' && isShort ? reports.successors() : []
    if (successors.length === 0 || !hasQuorum(state.quorum, new Set(successors))) {
      this.#handOverAt = null
      return
    }
    // A new leader waits for its followers' reports.
    this.#handOverAt ??= state.now + 2 * settings.heartbeatIntervalMs
    if (state.now < this.#handOverAt || state.transfer !== null) return
    const to = bestSuccessor({ state, options: settings }, { candidates: successors })
    if (to === null) return
    const lastWaitMs = Math.max(this.#handoverBackoffMs, settings.electionTimeoutMs)
    this.#handoverBackoffMs = nextBackoffMs(lastWaitMs, HANDOVER_BACKOFF)
    this.#handOverAt = state.now + this.#handoverBackoffMs
    this.#runtime.report('warn', 'Offering leadership to a voter with more disk space', { to })
    this.#context.transfers.offer(successors, NO_DEADLINE).catch(ignore)
  }
}
