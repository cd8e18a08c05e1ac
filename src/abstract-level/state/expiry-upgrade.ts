// Moves a `LevelState` to format 3 when its `execute` first uses `ttlMs`. The previous release ignores that option, so
// until then the put must be applied without it, or members would diverge. This member remembers the deadline instead,
// and proposes it once every member consents (see `late-expiry.ts`). Nothing here affects the replicated state directly.
import { textOf } from '../../base/errors.js'
import type { Clock, Timer } from '../../interfaces/clock.js'
import { type FormatConsent, type FormatNeed, layerAccess } from '../../node/layer-access.js'
import type { AnyRaftNode } from '../../node/raft-node.js'
import { LEVEL_LIMITS, WRITE_OVERHEAD_BYTES } from '../limits.js'
import { type Action, encodeBatch, type Pair, writeCommand } from '../write-command.js'
import type { Draft } from './draft.js'
import type { LevelStore } from './level-store.js'
import { Maintenance, passesWrites } from './maintenance.js'
import { ownHostOf } from './own-host.js'
import { NO_VALUE } from './records.js'
import { stagedTable } from './system-keys.js'

/** Maximum memory for remembered deadlines, which is about 50,000 short keys. Further keys don't expire. */
const MAX_PENDING_BYTES = 16 * 1024 * 1024
/** The wall clock is rounded to this, unlike the monotonic one. */
const CLOCK_GRAIN_MS = 1
const POLL_MS = 50
/** How long a follower leaves the work to the leader, and the pause after a failure or once the upgrade is overdue. */
const RETRY_MS = 1_000
/** An upgrade that takes longer is reported. */
const OVERDUE_MS = 10_000

const PROBLEM = 'Keys that `execute` has written with ttlMs'
const UNREACHABLE =
  "the state can't propose entries of its own. Use the default codec, let `beforePropose` return commands with `$level` " +
  'unchanged, and behind a wrapper write once through a ReplicatedLevel'

interface Deadline {
  readonly expiresAt: number
  readonly valueBytes: number
}

export interface ExpiryUpgradeParts {
  readonly store: LevelStore
  readonly machine: Parameters<typeof passesWrites>[0]
  /** Logs each text once. */
  readonly warn: (text: string) => void
}

export class ExpiryUpgrade {
  readonly #parts: ExpiryUpgradeParts
  readonly #consent: FormatConsent
  readonly #node: AnyRaftNode
  readonly #clock: Clock
  readonly #openedAt: number
  /** The keys that lack their expiry, and haven't been written since. */
  readonly #pending = new Map<string, Deadline>()
  #pendingBytes = 0
  #hasSoughtHost = false
  #isRunning = false
  #isStopped = false
  #pause: Timer | null = null

  constructor(parts: ExpiryUpgradeParts, consent: FormatConsent, clock: Clock) {
    this.#parts = parts
    this.#consent = consent
    this.#node = consent.node as AnyRaftNode
    this.#clock = clock
    this.#openedAt = clock.now()
    this.#node.on('applied', this.#onApplied)
  }

  get need(): FormatNeed {
    if (this.#parts.store.catalog.format === 3) return 'active'
    return this.#pending.size > 0 && this.#parts.store.isReachable ? 'needed' : 'unneeded'
  }

  /**
   * Records an entry's writes, just before they take effect. It may be repeated for the same entry.
   * @throws LevelError
   */
  observe({ changes, upload, read, lateDeadlines, isMarking, timestamp }: Draft): void {
    if (this.#pending.size > 0 && !isMarking) {
      for (const key of changes.keys()) this.#remove(key)
      if (upload !== null) {
        for (const key of this.#pending.keys()) if (read(stagedTable(upload.id) + key) !== undefined) this.#remove(key)
      }
    }
    // Entries from before this start keep their effect, or a replay would delete keys that have long been permanent.
    if (lateDeadlines === null || !this.#isNew(timestamp)) return
    for (const [key, expiresAt] of lateDeadlines) {
      this.#add(key, { expiresAt, valueBytes: changes.get(key)?.length ?? 0 })
    }
  }

  /** Discards the deadlines, because a snapshot hides which keys were written again. Other members still have them. */
  reset(): void {
    this.#pending.clear()
    this.#pendingBytes = 0
  }

  stop(): void {
    this.#isStopped = true
    this.#node.off('applied', this.#onApplied)
    this.#pause?.cancel()
    const { size } = this.#pending
    if (size > 0) this.#parts.warn(`${PROBLEM} won't expire unless another member knows of them: ${size} were waiting`)
  }

  readonly #onApplied = (): void => {
    if (this.#pending.size === 0 && this.#parts.store.catalog.format !== 3) return
    if (!this.#hasSoughtHost) this.#seekHost()
    if (this.#pending.size > 0 && !this.#isRunning) void this.#run()
  }

  /** Expiry needs ticks, also in a program that has neither `openCluster` nor a `ReplicatedLevel`. */
  #seekHost(): void {
    this.#hasSoughtHost = true
    const { store, machine } = this.#parts
    const host = passesWrites(machine) ? ownHostOf(this.#node, machine) : null
    if (host === null) return
    store.markReachable()
    Maintenance.of(store, host)
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    const startedAt = this.#clock.now()
    while (this.#pending.size > 0 && !this.#isStopped) {
      const waitedMs = this.#clock.now() - startedAt
      const isInTurn = this.#node.isLeader || waitedMs >= RETRY_MS
      const obstacle = isInTurn ? await this.#step().catch(textOf) : ''
      if (obstacle === null || this.#isStopped) continue
      if (waitedMs >= OVERDUE_MS) this.#parts.warn(`${PROBLEM} don't expire yet: ${obstacle}`)
      const resumeAt = this.#clock.now() + (waitedMs < RETRY_MS ? POLL_MS : RETRY_MS)
      // Never resolves if the state is closed meanwhile.
      await new Promise<void>((resolve) => (this.#pause = this.#clock.schedule(resumeAt, resolve)))
    }
    this.#isRunning = false
  }

  /** Proposes one entry's worth of deadlines. Resolves with what prevents that, or null. @throws RaftError */
  async #step(): Promise<string | null> {
    const { store } = this.#parts
    const host = store.isReachable ? Maintenance.hostOf(store, this.#node) : null
    if (host === null) return UNREACHABLE
    const members = store.catalog.format === 3 ? [] : this.#consent.heldBackBy()
    if (members === null) return "the node isn't running"
    if (members.length > 0) {
      return `that needs this release to run without maxVersion on ${members.map((id) => `'${id}'`).join(', ')}`
    }
    const propose = (action: Action, writes: readonly Pair[]): Promise<unknown> =>
      host.propose(writeCommand([encodeBatch({ conditions: [], writes })], action) as never)
    const group = this.#nextGroup()
    const keys = group.map(([key]): Pair => [key, null])
    const markedAt = (await propose({ type: 'mark' }, keys)) as number
    // A host of the application may resolve before this member has seen the writes that precede the mark.
    await this.#node.waitFor(({ lastApplied }) => lastApplied >= markedAt)
    const unchanged = group.filter(([key, deadline]) => this.#pending.get(key) === deadline)
    await propose({ type: 'expire', markedAt }, unchanged.map(pairOf))
    for (const [key] of unchanged) this.#remove(key)
    return null
  }

  #nextGroup(): readonly (readonly [string, Deadline])[] {
    const commandBytes = layerAccess.get(this.#node)?.commandBytes() ?? Number.POSITIVE_INFINITY
    let leftBytes = Math.min(LEVEL_LIMITS.groupBytes, commandBytes / 2)
    // Both entries read and rewrite the values in one turn of the event loop, on every member.
    let leftValueBytes = LEVEL_LIMITS.pageBytes
    const group: (readonly [string, Deadline])[] = []
    for (const entry of this.#pending.entries().take(LEVEL_LIMITS.stepKeys)) {
      leftBytes -= sizeOf(entry[0])
      leftValueBytes -= entry[1].valueBytes
      if ((leftBytes < 0 || leftValueBytes < 0) && group.length > 0) break
      group.push(entry)
    }
    return group
  }

  /** Neither sign suffices alone: a command may be applied just before the node is ready, and log time may lag. */
  #isNew(timestamp: number): boolean {
    if (layerAccess.get(this.#node)?.wasReady() === true) return true
    return this.#clock.wallTime() - timestamp <= this.#clock.now() - this.#openedAt + CLOCK_GRAIN_MS
  }

  #add(key: string, deadline: Deadline): void {
    if (this.#pendingBytes + sizeOf(key) > MAX_PENDING_BYTES) {
      return this.#parts.warn(`${PROBLEM} are too many to wait for the state's upgrade, so further ones never expire`)
    }
    this.#pending.set(key, deadline)
    this.#pendingBytes += sizeOf(key)
  }

  #remove(key: string): void {
    if (this.#pending.delete(key)) this.#pendingBytes -= sizeOf(key)
  }
}

function sizeOf(key: string): number {
  return key.length + WRITE_OVERHEAD_BYTES
}

function pairOf([key, { expiresAt }]: readonly [string, Deadline]): Pair {
  return [key, NO_VALUE, { expiry: -expiresAt, sizeBytes: 0, offset: 0 }]
}
