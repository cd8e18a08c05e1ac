// What the listeners of a node are told, and when: at the end of a turn, when nothing is half done and they may call anything.
// The log lines about the same news are written at once. Each configuration is told once, when it is committed and not before
// (H45); the one that a node starts with is told by the caller.
import type { LogView } from '../../core/log-trail.js'
import type { Output, RoleChange } from '../../core/output.js'
import type { CoreView } from '../../core/state.js'
import type { Configuration, LogIndex, NodeId } from '../../core/types.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import type { Divergence } from '../agreement/divergence.js'
import { ElectionMeter } from './election-meter.js'
import type { Narrator } from './narrator.js'
import type { RaftNodeEvents } from './node-events.js'
import { RoleSpans } from './role-spans.js'
import type { RunningOptions } from '../wire/wire.js'
import { type Standstill, StandstillWatch } from './standstill.js'
import { memberOf } from './status.js'

type Held = { readonly index: LogIndex; readonly configuration: Configuration }

export interface NoticesContext {
  /** Tells the listeners. Never throws. */
  readonly emit: <Name extends keyof RaftNodeEvents>(event: Name, ...args: RaftNodeEvents[Name]) => void
  readonly narrator: Narrator
  /** The state of the core, as it is at each moment. */
  readonly state: CoreView
  readonly options: Pick<RunningOptions, 'id' | 'meter' | 'spans' | 'settings'>
}

export class Notices {
  readonly #context: NoticesContext
  readonly #configurations: ConfigurationNews
  readonly #roleSpans: RoleSpans | null
  readonly #elections: ElectionMeter
  readonly #standstill: StandstillWatch
  #waiting: (() => void)[] = []

  constructor(context: NoticesContext) {
    this.#context = context
    this.#elections = new ElectionMeter(context.options)
    this.#standstill = new StandstillWatch(context.options, (standstill) => context.narrator.onStandstill(standstill))
    this.#configurations = new ConfigurationNews(context.state.log.configurations.at(-1) ?? null)
    this.#roleSpans = context.options.spans === null ? null : new RoleSpans(context.options.spans)
  }

  get standstill(): Standstill | null {
    return this.#standstill.current
  }

  /** At the end of a turn: tells everything that has waited. What is added meanwhile waits for the next turn. */
  tell(): void {
    // First, because a listener may ask for the status.
    this.#standstill.update(this.#context.state)
    const notices = this.#waiting
    if (notices.length > 0) {
      this.#waiting = []
      for (const notice of notices) notice()
    }
    this.#context.narrator.onTurn(this.#context.state)
  }

  clear(): void {
    this.#roleSpans?.close()
    this.#waiting = []
  }

  onOutput(output: Output): void {
    const { narrator, state, options } = this.#context
    narrator.onOutput(output, state)
    if (output.repairs === undefined) return
    for (const repair of output.repairs) {
      narrator.onRepair(repair)
      if (!repair.isRepaired) options.meter?.count('raft_peer_rollbacks_total', 1, { peer: repair.peer })
    }
  }

  onApplied(index: LogIndex): void {
    this.#add(() => this.#context.emit('applied', index))
  }

  /**
   * @param origin - whether this node took the snapshot, or its leader sent it
   * @param settle - called behind the listeners
   */
  onSnapshot(meta: SnapshotMeta, origin: RaftNodeEvents['snapshot'][1], settle?: () => void): void {
    this.#add(() => this.#context.emit('snapshot', structuredClone(meta), origin))
    if (settle !== undefined) this.#add(settle)
  }

  onDiverged(divergence: Divergence): void {
    this.#context.narrator.onDiverged(divergence)
    this.#add(() => this.#context.emit('diverged', structuredClone(divergence)))
  }

  /** Makes news of a configuration that was committed since the last call. */
  noteConfiguration(): void {
    const { state, narrator, emit } = this.#context
    const held = this.#configurations.next(state.log, state.commitIndex)
    if (held === null) return
    narrator.onConfiguration(held.configuration, held.index)
    this.#add(() => emit('configuration', structuredClone(held.configuration), held.index))
  }

  /** @param connected - peers whose connection is up */
  onChanges({ roles, leader }: Pick<Output, 'roles' | 'leader'>, connected: () => readonly NodeId[]): void {
    for (const change of roles) this.#onRole(change, connected())
    if (leader !== undefined) this.#onLeader(leader)
  }

  #onRole(change: RoleChange, connected: readonly NodeId[]): void {
    const { narrator, state, emit } = this.#context
    narrator.onRole(change, state, connected)
    this.#roleSpans?.onRole(change)
    this.#add(() => emit('role', { ...change }))
  }

  #onLeader({ id, term }: NonNullable<Output['leader']>): void {
    const { narrator, state, emit } = this.#context
    const leader = id === null ? null : memberOf(state, id)
    narrator.onLeader(id, term)
    this.#elections.onLeader(id, state.now)
    this.#add(() => emit('leader', leader, term))
  }

  #add(notice: () => void): void {
    this.#waiting.push(notice)
  }
}

/** Finds each committed configuration once. */
class ConfigurationNews {
  #told: Held | null

  /** @param inForce - at the start */
  constructor(inForce: Held | null) {
    this.#told = inForce
  }

  /** The newest committed one, when it has not been told yet. */
  next(log: LogView, commitIndex: LogIndex): Held | null {
    // Called with each Output, and nearly always the newest configuration was told long ago.
    if (log.configurations.at(-1) === this.#told) return null
    const held = log.configurations.findLast(({ index }) => index <= commitIndex) ?? null
    if (held === null || held === this.#told || held.index === this.#told?.index) return null
    // What was in force at the start may not be committed yet: what lies before it is no news.
    if (this.#told !== null && this.#told.index > held.index && log.configurations.includes(this.#told)) return null
    this.#told = held
    return held
  }
}
