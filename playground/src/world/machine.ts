// One node: the library's core, plus what the driver provides in production: a log, a disk with a short delay, and a state machine that
// applies instantly. A crash loses everything that was not on disk.
import {
  type AppendRange,
  type Configuration,
  type CoreEvent,
  type CoreOptions,
  type Envelope,
  type HardState,
  type InstallSnapshot,
  type LogEntry,
  type Message,
  type NodeId,
  Output,
  RaftCore,
  RULES,
  type SendSnapshot,
  type SnapshotMeta,
  termAt,
} from 'helios-raft/core'
import type { Internals, SteppedCore } from '../../../dist/node/runtime/internals.js'
import { SIMULATION_EPOCH_MS } from '../../../dist/testing/world/virtual-clock.js'
import { type Disk, restoredFrom } from './disk.js'

/** Latency of a disk write, in ms. */
const DISK_MS = 3

interface Write {
  readonly hardState: HardState | null
  readonly entries: readonly LogEntry[]
  readonly epoch: number
  /** Messages to send once the write is durable. */
  readonly after: readonly Envelope[]
  readonly endsAt: number
}

/** The interface through which a node interacts with the simulation. */
export interface Environment {
  readonly now: number
  send(from: NodeId, to: NodeId, message: Message): void
  started(machine: Machine, start: Parameters<NonNullable<Internals['observeStart']>>[0]): void
  stepped(machine: Machine, event: CoreEvent, output: Output): void
  failed(machine: Machine, event: CoreEvent, output: Output): void
  saved(machine: Machine): void
}

export class Machine {
  readonly id: NodeId
  disk: Disk
  core: SteppedCore | null = null
  boot = 0
  /** Offset of the node's clock from simulation time, in ms. */
  clockAhead = 0
  /** The core's view of the log, including entries that aren't persisted yet. */
  #log: LogEntry[] = []
  #committed = 0
  #deadline = 0
  #writes: Write[] = []
  readonly #options: Omit<CoreOptions, 'boot'>
  readonly #bootstrap: Configuration
  readonly #internals: Internals
  readonly #world: Environment

  constructor(
    options: Omit<CoreOptions, 'boot'>,
    disk: Disk,
    { bootstrap, internals, world }: { bootstrap: Configuration; internals: Internals; world: Environment },
  ) {
    this.id = options.id
    this.disk = disk
    this.#options = options
    this.#bootstrap = bootstrap
    this.#internals = internals
    this.#world = world
  }

  start(): void {
    const { rules, wrapCore } = this.#internals
    this.boot += 1
    this.#log = [...this.disk.log]
    const restored = restoredFrom(this.disk, this.#bootstrap)
    this.#committed = restored.lastIncludedIndex ?? 0
    // Each incarnation draws different timeouts.
    const options = { ...this.#options, boot: this.boot, seed: this.#options.seed + 7 * this.boot }
    const core = new RaftCore(options, restored, this.clock, { ...RULES, ...rules })
    this.core = wrapCore?.(core, options) ?? core
    this.#deadline = this.clock
    this.#world.started(this, { options, restored, now: this.clock })
  }

  crash(): void {
    this.core = null
    this.#writes = []
  }

  get clock(): number {
    return this.#world.now + this.clockAhead
  }

  /** Simulation time at which the node's next timer or write is due. */
  get nextAt(): number {
    if (this.core === null) return Number.POSITIVE_INFINITY
    return Math.min(this.#deadline - this.clockAhead, this.#writes[0]?.endsAt ?? Number.POSITIVE_INFINITY)
  }

  /** Completes the write that is due, or gives the core a tick. */
  wake(): void {
    const [write] = this.#writes
    if (write !== undefined && write.endsAt <= this.#world.now) this.#endWrite()
    else this.step({ type: 'tick', now: this.clock })
  }

  /** Whether the node is a candidate whose own vote isn't on its disk yet. Its election timer waits for that. */
  get isSavingCandidacy(): boolean {
    const state = this.core?.state
    return state?.role === 'candidate' && state.currentTerm > this.disk.hardState.currentTerm
  }

  /** Advances the node's clock until its election timeout fires. */
  timeOut(): void {
    for (let tries = 0; tries < 20 && this.core !== null && this.core.state.role !== 'leader'; tries++) {
      const { preVoteRound, currentTerm } = this.core.state
      this.clockAhead += Math.max(0, this.#deadline - this.clock)
      this.step({ type: 'tick', now: this.clock })
      if (this.core?.state.preVoteRound !== preVoteRound || this.core.state.currentTerm !== currentTerm) return
    }
  }

  receive(from: NodeId, message: Message): void {
    const budgetBytes = Number.POSITIVE_INFINITY
    this.step({ type: 'receive', now: this.clock, wallTime: this.wallTime, from, message, budgetBytes })
  }

  propose(id: number, command: string): void {
    const commands = [new TextEncoder().encode(command)]
    this.step({ type: 'propose', now: this.clock, wallTime: this.wallTime, id, entryType: 'command', commands })
  }

  /** Replaces the applied entries with a snapshot. Returns false if there are none. */
  takeSnapshot(): boolean {
    const { core, disk } = this
    const index = core?.state.lastApplied ?? 0
    if (core === null || index <= (disk.snapshot?.lastIncludedIndex ?? disk.baseIndex)) return false
    this.disk = { ...disk, snapshot: this.#snapshotAt(core, index) }
    this.step({ type: 'snapshotTaken', now: this.clock, lastIncludedIndex: index, compactableIndex: index })
    return true
  }

  step(event: CoreEvent): void {
    if (this.core === null) return
    const output = new Output()
    let result: Output
    try {
      result = this.core.step(event, output)
    } catch {
      // A core assertion failed, as happens when some rules are switched off. The node crashes.
      this.#world.failed(this, event, output)
      this.crash()
      return
    }
    this.#world.stepped(this, event, result)
    this.#handleOutput(result)
  }

  get wallTime(): number {
    return SIMULATION_EPOCH_MS + this.clock
  }

  #handleOutput(output: Output): void {
    const { append, hardState, messagesAfterPersist: after } = output
    this.#deadline = output.deadline
    if (append !== undefined) {
      this.#log.length = (append.entries[0] as LogEntry).index - this.disk.baseIndex - 1
      this.#log.push(...append.entries)
    }
    if (output.commitIndex !== undefined) this.#committed = output.commitIndex
    for (const envelope of output.messages) this.#send(envelope)
    for (const asked of output.sendSnapshots) this.#sendSnapshot(asked)
    if (output.compactTo !== undefined) this.#compact(output.compactTo)
    const { entries = [], epoch = 0 } = append ?? {}
    if (hardState !== undefined || entries.length > 0) {
      const endsAt = Math.max(this.#world.now, this.#writes.at(-1)?.endsAt ?? 0) + DISK_MS
      this.#writes.push({ hardState: hardState ?? null, entries, epoch, after, endsAt })
    } else if (after.length > 0) {
      const last = this.#writes.pop()
      if (last === undefined) for (const envelope of after) this.#send(envelope)
      else this.#writes.push({ ...last, after: [...last.after, ...after] })
    }
    this.#apply()
    for (const { from, message } of output.chunks) this.#receiveSnapshot(from, message)
    if (output.snapshotDecision === 'install') this.#install()
  }

  #endWrite(): void {
    const { hardState, entries, epoch, after } = this.#writes.shift() as Write
    const { disk } = this
    const kept = entries[0] === undefined ? disk.log : disk.log.slice(0, entries[0].index - disk.baseIndex - 1)
    this.disk = { ...disk, hardState: hardState ?? disk.hardState, log: [...kept, ...entries] }
    this.#world.saved(this)
    for (const envelope of after) this.#send(envelope)
    this.step({ type: 'persisted', now: this.clock, hardState, index: entries.at(-1)?.index ?? 0, epoch })
  }

  #apply(): void {
    const { core } = this
    if (core === null) return
    const index = Math.min(this.#committed, core.state.persistedIndex)
    if (index > core.state.lastApplied) this.step({ type: 'applied', now: this.clock, index })
  }

  #send({ to, message }: Envelope): void {
    this.#world.send(this.id, to, message.type === 'appendRange' ? this.#fill(message) : message)
  }

  #fill({ first, last, prevLogIndex, prevLogTerm, term, addedAt, leaderCommit }: AppendRange): Message {
    const base = this.disk.baseIndex
    const entries = this.#log.slice(first - base - 1, last - base)
    return { type: 'appendEntries', term, addedAt, prevLogIndex, prevLogTerm, leaderCommit, entries }
  }

  #snapshotAt({ state }: SteppedCore, index: number): SnapshotMeta {
    const held = state.log.configurations.findLast((each) => each.index <= index)
    return {
      lastIncludedIndex: index,
      lastIncludedTerm: termAt(state.log, index) ?? 0,
      lastIncludedTimestamp: this.#log[index - this.disk.baseIndex - 1]?.timestamp ?? 0,
      configurationIndex: held?.index ?? 0,
      configuration: held?.configuration ?? this.#bootstrap,
    }
  }

  #compact(index: number): void {
    const dropped = index - this.disk.baseIndex
    const baseTerm = this.#log[dropped - 1]?.term ?? this.disk.baseTerm
    this.#log.splice(0, dropped)
    this.disk = { ...this.disk, baseIndex: index, baseTerm, log: this.disk.log.slice(dropped) }
  }

  /** Sends the snapshot in one message, because the state here is small. */
  #sendSnapshot({ to, term, addedAt, transfer }: SendSnapshot): void {
    const { snapshot: meta } = this.disk
    if (meta === null) return
    const content = { digest: new Uint8Array(32), sizeBytes: 0, offset: 0, chunk: new Uint8Array(0), chunkCrc: 0 }
    this.#world.send(this.id, to, { type: 'installSnapshot', term, addedAt, transfer, meta, ...content })
  }

  #receiveSnapshot(from: NodeId, { term, addedAt, transfer, meta }: InstallSnapshot): void {
    if (this.core?.state.installing !== null) return
    this.step({ type: 'snapshotReceived', now: this.clock, source: { from, term, addedAt, transfer }, meta })
  }

  #install(): void {
    const meta = this.core?.state.installing?.meta
    while (this.#writes.length > 0) this.#endWrite()
    if (meta === undefined) return
    const { lastIncludedIndex, lastIncludedTerm } = meta
    this.disk = { ...this.disk, snapshot: meta, baseIndex: lastIncludedIndex, baseTerm: lastIncludedTerm, log: [] }
    this.#log = []
    this.#committed = lastIncludedIndex
    this.step({ type: 'snapshotInstalled', now: this.clock, outcome: 'installed' })
  }
}
