// The application states on one simulated disk, which survive crashes of their node. A commit takes time, and may fail
// or hang, either alone or because the whole disk does. A failed or interrupted commit may or may not take effect. If a
// simulated operator mistake makes the node refuse to start, the mistake is then undone, to show that the refused start
// changed nothing.
import type { NodeId } from '../../../../dist/core/types.js'
import { RaftError } from '../../../../dist/base/errors.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import type { Coverage } from '../../../../dist/testing/checkers/coverage.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { SnapshotOrigin, StatesOnDisk } from '../../../../dist/testing/disk/states-on-disk.js'
import type { VirtualDisk } from '../../../../dist/testing/disk/virtual-disk.js'
import type { ProcessGate } from '../../../../dist/testing/world/process-gate.js'
import type { Timeline } from '../../../../dist/testing/world/timeline.js'
import { CrashPoints } from './crash-points.js'
import type { Moment } from './disk-settings.js'
import {
  indexOf,
  NO_STATES,
  type RefusalCode,
  refusalOf,
  type StoredState,
  type StoredStates,
} from './stored-states.js'

/** The calls in which a state on disk can detect that it is damaged. */
export const DAMAGE_PLACES = ['apply', 'snapshot', 'commit', 'query'] as const

type DamagePlace = (typeof DAMAGE_PLACES)[number]

/** What is wrong with the states that a node is about to start on. */
type Mistake = 'older' | 'wiped' | 'foreign' | 'lostCommit' | 'logOlder' | 'logWiped'

/** The simulation's services that all simulated state machines with a `disk` share. */
export interface StatesWorld {
  readonly timeline: Timeline
  readonly invariants: Invariants
  readonly coverage: Coverage
  readonly onMoment: (id: NodeId, moment: Moment) => void
  /** Whether the states stay as they are while the log is wiped or rolled back. */
  readonly staysBehind: () => boolean
}

interface PendingCommit {
  readonly name: string
  readonly stored: StoredState
  readonly settle: (error: Error | null) => void
}

interface Refusal {
  readonly reason: Mistake | 'damaged'
  readonly code: RefusalCode
  /** The states that match the log, which a repair puts back. */
  readonly proper: StoredStates
  wasSeen: boolean
}

/** The size that a simulated volume reports. The default reserve is a fifth of it. */
export const VOLUME_BYTES: number = 1_000 * 1024 * 1024

export class VirtualStates implements StatesOnDisk {
  stored: StoredStates = NO_STATES
  space: StatesOnDisk['space']
  /** The free space that `space` reports. Only faults change it, as another program on the volume would. */
  freeBytes: number = VOLUME_BYTES
  /** The maximum duration of a commit, as a multiple of the duration of a log write. */
  commitWrites = 1
  /** The fault of the next commit: `'fails'`, the number of ms for which it hangs, or null for no fault. */
  nextCommit: 'fails' | number | null = null
  /** The kind of call that will find a state damaged. */
  damagedFor: DamagePlace | null = null
  /** Whether a state on disk has failed since the process started. If so, the node must stop. */
  hasFailed = false
  isDamageFound = false
  /** Whether a snapshot of this incarnation has failed or was abandoned. */
  hasLostSnapshot = false
  /** Tracks which steps of the running process a crash would interrupt. */
  points: CrashPoints = new CrashPoints()
  readonly id: NodeId
  readonly disk: VirtualDisk
  readonly #world: StatesWorld
  readonly #random: SimulationRandom
  readonly #pending = new Set<PendingCommit>()
  #refusal: Refusal | null = null
  #marker: string | null = null
  /** Whether a commit has failed while the process was paused, which it will learn when it resumes. */
  #hasHeldFailure = false

  constructor({ id, disk }: { readonly id: NodeId; readonly disk: VirtualDisk }, world: StatesWorld) {
    this.id = id
    this.disk = disk
    this.#world = world
    this.#random = disk.random.fork('states')
  }

  readonly markers: StatesOnDisk['markers'] = {
    read: () => Promise.resolve(this.#marker),
    write: (_name, text) => {
      this.#marker = text
      if (!this.isDamageFound) this.fail('state-matches-log', `it marked an intact state as damaged: ${text}`)
      this.#refusal = { reason: 'damaged', code: 'RAFT_CORRUPTION', proper: this.stored, wasSeen: false }
      return Promise.resolve()
    },
  }

  get isUnusable(): boolean {
    return this.#refusal !== null
  }

  get wasRefused(): boolean {
    return this.#refusal?.wasSeen === true
  }

  get isCommitting(): boolean {
    return this.#pending.size > 0
  }

  /** Stores a state after the disk's latency. Never settles if the process dies first. */
  commit(gate: ProcessGate, name: string, stored: StoredState): Promise<void> {
    gate.effect()
    if (gate.isDead) return new Promise(() => {})
    return new Promise((resolve, reject) => {
      const settle = (error: Error | null): void => {
        if (error !== null && gate.isPaused) this.#hasHeldFailure = true
        gate.enter('disk', () => {
          if (error === null) return resolve()
          this.#hasHeldFailure = false
          this.hasFailed = true
          this.disk.callFailed('failedCommit')
          reject(error)
        })
      }
      const pending = { name, stored, settle }
      this.#pending.add(pending)
      this.#finishInTime(pending)
      this.reach('commitBegun')
    })
  }

  /** Returns the corruption error if this kind of call is due to find its state damaged; otherwise null. */
  damageIn(place: DamagePlace): RaftError | null {
    if (this.damagedFor !== place) return null
    this.damagedFor = null
    this.hasFailed = true
    this.isDamageFound = true
    this.count(`damage.${place}`)
    this.disk.callFailed('stateDamage')
    return new RaftError('RAFT_CORRUPTION', 'a page of the simulated state fails its checksum')
  }

  /** Replaces the states of a stopped node, and records whether its next start must fail. */
  swap(wrong: StoredStates, reason: Mistake): void {
    const code = refusalOf(wrong, this.disk, this.#world.invariants.committed)
    if (code === null) this.count(`caughtUp.${reason}`)
    else this.#refusal = { reason, code, proper: this.stored, wasSeen: false }
    this.stored = wrong
  }

  /**
   * Repairs a stopped node: puts back the states that match its log, and deletes the marker that records a damaged
   * state.
   */
  repair(): void {
    if (this.#refusal?.reason !== 'damaged') this.stored = this.#refusal?.proper ?? this.stored
    this.#refusal = null
    this.#marker = null
  }

  /** Checks that the node didn't start on states that it should have refused. Called when the node has started. */
  onStarted(): void {
    const refusal = this.#refusal
    if (refusal === null || this.isDamageFound) return
    this.fail('state-matches-log', `it started, but ${refusal.code} was due (${refusal.reason})`)
  }

  explains({ code }: RaftError): boolean {
    // A `fatal` listener may end the process, so the marker of a damaged state must be written before the error is
    // reported.
    if (this.isDamageFound && code === 'RAFT_CORRUPTION' && this.#marker === null) {
      this.fail('state-matches-log', 'it reported a damaged state, but left no marker')
    }
    const refusal = this.#refusal
    if (refusal?.code !== code || this.isDamageFound) return false
    refusal.wasSeen = true
    this.count(`refused.${refusal.reason}`)
    return true
  }

  onSnapshot(step: 'begun' | 'stored' | 'aborted', origin: SnapshotOrigin): void {
    const { points } = this
    if (step === 'begun') points.open.add(origin)
    const wasOpen = step !== 'begun' && points.open.delete(origin)
    if (step === 'begun') this.#onSnapshotBegun(origin)
    else if (step === 'stored') this.#onSnapshotStored(origin, wasOpen)
    else if (!origin.isReceived) this.#onSnapshotLost()
  }

  crash(): void {
    this.#hasHeldFailure = false
    const inFlight = [...this.#pending].map(({ stored }) => indexOf(stored))
    for (const point of this.points.at(this.disk, inFlight)) this.count(`crash.${point}`)
    for (const pending of this.#pending) this.count(`crash.withinCommit.${this.#maybeLand(pending) ? 'kept' : 'lost'}`)
    this.#pending.clear()
    this.points = new CrashPoints()
    this.hasFailed = false
    this.isDamageFound = false
    this.hasLostSnapshot = false
  }

  calm(): void {
    // That failure can't be undone, so the disk counts as broken, and healing restarts the process.
    if (this.#hasHeldFailure) this.disk.callFailed('failedCommit')
    this.commitWrites = 1
    this.nextCommit = null
    this.damagedFor = null
    for (const pending of this.#pending) this.#finishInTime(pending)
  }

  copy(): StoredStates {
    return this.stored
  }

  replaceBy(copy: unknown): void {
    this.repair()
    const before = this.stored
    this.stored = (copy as StoredStates | undefined) ?? NO_STATES
    if (before.size === 0) return
    if (this.#world.staysBehind()) this.swap(before, copy === undefined ? 'logWiped' : 'logOlder')
    else this.count(copy === undefined ? 'wipedWithLog' : 'putBackWithLog')
  }

  reach(moment: Moment): void {
    this.#world.onMoment(this.id, moment)
  }

  count(bucket: string): void {
    this.#world.coverage.count(`state.${bucket}`)
  }

  fail(check: Check, problem: string): void {
    this.#world.invariants.fail(check, `${this.id}: ${problem}`)
  }

  #onSnapshotLost(): void {
    this.hasLostSnapshot = true
    if (this.isCommitting) this.count('snapshotAbandonedDuringCommit')
  }

  #onSnapshotBegun({ meta: { lastIncludedIndex: index }, isReceived }: SnapshotOrigin): void {
    const ahead = [...this.stored].find(([, stored]) => indexOf(stored) > index)
    if (ahead !== undefined && !isReceived) {
      this.fail('snapshot-place', `it began a snapshot of ${index} while '${ahead[0]}' holds ${indexOf(ahead[1])}`)
    }
    this.reach('snapshotBegun')
  }

  /**
   * Checks that the states that a newly stored checkpoint omits are durable, and tracks the snapshot's installation.
   * @param isLive - false if the process died while the snapshot was reaching the disk
   */
  #onSnapshotStored(
    { meta: { lastIncludedIndex: index }, isReceived, omitted }: SnapshotOrigin,
    isLive: boolean,
  ): void {
    for (const name of isReceived ? [] : omitted) {
      const held = indexOf(this.stored.get(name))
      if (held < index) this.fail('state-is-durable', `its checkpoint of ${index} omits '${name}', durable at ${held}`)
    }
    if (!isLive) return
    this.points.install = isReceived ? 'beforeRestore' : null
    if (isReceived) this.reach('snapshotReceived')
    else if (omitted.length > 0) this.reach('checkpointStored')
  }

  #finishInTime(pending: PendingCommit): void {
    const random = this.#random
    let delayMs = random.between(...this.disk.speed.writeMs) * random.between(1, this.commitWrites)
    if (typeof this.nextCommit === 'number') {
      delayMs += this.nextCommit
      this.nextCommit = null
      this.disk.wasHit('hungCommit')
    }
    this.#world.timeline.after(delayMs, () => this.#finish(pending))
  }

  #finish(pending: PendingCommit): void {
    if (!this.#pending.has(pending)) return
    const outcome = this.nextCommit === 'fails' ? 'failed' : this.disk.nextWriteOutcome()
    if (this.nextCommit === 'fails') this.nextCommit = null
    if (outcome === 'hung') return this.disk.wasHit('hungCommit')
    this.#pending.delete(pending)
    if (outcome !== 'done') {
      if (outcome === 'failed') this.#maybeLand(pending)
      return pending.settle(new Error(outcome === 'full' ? 'no space left (ENOSPC)' : 'fsync failed (EIO)'))
    }
    this.#land(pending)
    const { points } = this
    points.landedIndex = indexOf(pending.stored)
    if (points.install === 'afterRestore' && !this.isCommitting) {
      points.install = 'afterRestoreCommit'
      this.reach('restoreCommitted')
    }
    this.reach('commitLanded')
    pending.settle(null)
  }

  #maybeLand(pending: PendingCommit): boolean {
    const lands = this.#random.chance(0.5)
    if (lands) this.#land(pending)
    return lands
  }

  #land({ name, stored }: PendingCommit): void {
    this.stored = new Map(this.stored).set(name, stored)
  }
}
