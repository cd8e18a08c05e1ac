// Measures, on the leader, how long each member has answered Raft heartbeats without making progress. If a member's
// disk hangs or its link drops large packets, its match index stops rising. If its state machine hangs, the only
// symptom is that its process stops proposing heartbeat commands to the log. Waiting for the leader to write a snapshot
// isn't a stall, and neither is installing a snapshot, unless the installation is too slow.
import type { PeerStatus } from '../../node/reporting/peer-status.js'
import type { RaftStatus } from '../../node/reporting/status.js'
import type { Engine } from '../engine/engine.js'
import { BEHIND, LONG_GONE } from './member-health.js'
import type { Presence } from './presence.js'

/**
 * The most that one response adds to a member's stall time, as a fraction of `aliveMs`. A longer gap between responses
 * means that the member was unreachable, or that this leader was paused.
 */
const LONGEST_STEP = 0.25
/**
 * The slowest rate of snapshot installation that doesn't count as a stall: 1 MB/s, after a grace period of `LONG_GONE`
 * times `aliveMs`. The leader doesn't learn an installation's progress, so only the elapsed time distinguishes a slow
 * installation from a hung one.
 */
const SLOWEST_INSTALL_BYTES_PER_MS = 1_000

interface Sample {
  /**
   * When the member last responded. Stall time accrues only while the member responds, so that a crash isn't reported
   * as a stall.
   */
  readonly contactAt: number
  readonly matchIndex: number
  readonly snapshotOffset: number
  /** How long the member has lacked committed entries and stored nothing, in ms. */
  readonly notStoringMs: number
  /** How long the member has neither made progress in catching up nor had a heartbeat command applied, in ms. */
  readonly notApplyingMs: number
  /** How long the member has been installing snapshots since its match index last rose, in ms. */
  readonly installingMs: number
}

export class StallTracker {
  readonly #engine: Engine
  readonly #presence: Presence
  #samples = new Map<string, Sample>()
  /** This node's last applied index at the previous sample. */
  #lastApplied = 0

  constructor(engine: Engine, presence: Presence) {
    this.#engine = engine
    this.#presence = presence
  }

  /** Returns how long the member has been reachable without making progress, in ms; 0 on a follower. */
  stalledMs(id: string): number {
    const sample = this.#samples.get(id)
    return sample === undefined ? 0 : Math.max(sample.notStoringMs, sample.notApplyingMs)
  }

  /** Samples each peer's replication progress. Call it several times per `aliveMs`. */
  observe({ peers, commitIndex, lastApplied }: RaftStatus): void {
    const { liveness, aliveMs } = this.#engine
    // If the leader's own heartbeats are late, the whole cluster is slow and no single member is to blame.
    const observed = liveness.lease.isValid || liveness.isClosed ? peers : []
    const present = observed.filter(({ lastContactMs }) => lastContactMs !== null && lastContactMs < aliveMs)
    // A leader that isn't applying entries can't see the other processes' heartbeats, so it must not blame them for the
    // silence.
    const isApplying = lastApplied >= commitIndex || lastApplied > this.#lastApplied
    this.#lastApplied = lastApplied
    this.#samples = new Map(present.map((peer) => [peer.id, this.#sampleOf(peer, commitIndex, isApplying)]))
  }

  #sampleOf(peer: PeerStatus, commitIndex: number, isApplying: boolean): Sample {
    const { clock, aliveMs } = this.#engine
    const { id, matchIndex, snapshotOffset = 0, behindMs, snapshotTransfer: transfer } = peer
    const contactAt = clock.now() - (peer.lastContactMs ?? 0)
    const before = this.#samples.get(id)
    if (before === undefined || this.#presence.hasClosed(id)) {
      return { contactAt, matchIndex, snapshotOffset, notStoringMs: 0, notApplyingMs: 0, installingMs: 0 }
    }
    const hasAdvanced = matchIndex > before.matchIndex || snapshotOffset > before.snapshotOffset
    const isCatchingUp = hasAdvanced && (peer.state === 'snapshot' || behindMs >= BEHIND * aliveMs)
    const stepMs = Math.min(contactAt - before.contactAt, LONGEST_STEP * aliveMs)
    const isInstalling = transfer?.activity === 'installing'
    const installingMs = matchIndex > before.matchIndex ? 0 : before.installingMs + (isInstalling ? stepMs : 0)
    const allowedMs = LONG_GONE * aliveMs + (transfer?.totalBytes ?? 0) / SLOWEST_INSTALL_BYTES_PER_MS
    // A snapshot transfer pauses the stall timer without resetting it, so that a member whose transfers keep failing is
    // still detected.
    const addedMs = transfer?.activity === 'preparing' || (isInstalling && installingMs < allowedMs) ? 0 : stepMs
    return {
      contactAt,
      matchIndex,
      snapshotOffset,
      installingMs,
      notStoringMs: hasAdvanced || matchIndex >= commitIndex ? 0 : before.notStoringMs + addedMs,
      notApplyingMs: isCatchingUp ? 0 : Math.min(before.notApplyingMs + (isApplying ? addedMs : 0), this.#silentMs(id)),
    }
  }

  /**
   * Returns the time since the member's last heartbeat. If the member's `aliveMs` is longer than this node's, the
   * difference is subtracted.
   */
  #silentMs(id: string): number {
    const { state, aliveMs } = this.#engine
    const extraMs = Math.max(0, (state.processes.of(id)?.aliveMs ?? 0) - aliveMs)
    return Math.max(0, this.#presence.silentMs(id) - extraMs)
  }
}
