// Dispatches events to a node's listeners. Events are emitted at the end of a turn, when the state is consistent and
// listeners may call any method. The corresponding log lines are written immediately. Each configuration is emitted
// once, when it is committed and not before (H45); the caller emits the initial one.
import type { LogView } from '../../core/log-trail.js'
import type { Output, RoleChange } from '../../core/output.js'
import type { Configuration, LogIndex, NodeId } from '../../core/types.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import type { Divergence } from '../digests/divergence.js'
import { reportProblem } from '../platform/fallback-logger.js'
import { DIVERGENCE_ADVICE, isReplayDifference, REPLAY_ADVICE } from '../failures/divergence-text.js'
import { ElectionMeter, RoleSpans } from './elections.js'
import type { NodeLogger } from './node-logger.js'
import type { RaftNodeEvents } from './node-events.js'
import { BlockedElectionWatch } from './standstill.js'
import { memberOf } from './status-facts.js'
import type { NodeRuntime } from '../runtime/runtime.js'

type Held = { readonly index: LogIndex; readonly configuration: Configuration }

/** Calls the listeners. Never throws. */
export type Emit = <Name extends keyof RaftNodeEvents>(event: Name, ...args: RaftNodeEvents[Name]) => void

export class EventDispatcher {
  readonly #runtime: NodeRuntime
  readonly #nodeLogger: NodeLogger
  readonly #emit: Emit
  readonly #configurations: ConfigurationTracker
  readonly #roleSpans: RoleSpans | null
  readonly #elections: ElectionMeter
  readonly standstill: BlockedElectionWatch
  #waiting: (() => void)[] = []

  constructor(runtime: NodeRuntime, nodeLogger: NodeLogger, emit: Emit) {
    const { options, state } = runtime
    this.#runtime = runtime
    this.#nodeLogger = nodeLogger
    this.#emit = emit
    this.#elections = new ElectionMeter(options)
    this.standstill = new BlockedElectionWatch(options, (standstill) => nodeLogger.onStandstill(standstill))
    this.#configurations = new ConfigurationTracker(state.log.configurations.at(-1) ?? null)
    this.#roleSpans = options.spans === null ? null : new RoleSpans(options.spans)
  }

  /** At the end of a turn: emits all queued events. Events added in the meantime wait for the next turn. */
  flush(): void {
    // Update the leaderless state before emitting events, because a listener may call `status()`, which reports it.
    this.standstill.update(this.#runtime.state)
    const events = this.#waiting
    if (events.length > 0) {
      this.#waiting = []
      for (const notice of events) notice()
    }
    this.#nodeLogger.onTurn(this.#runtime.state)
  }

  clear(): void {
    this.#roleSpans?.close()
    this.#waiting = []
  }

  onOutput(output: Output): void {
    const { state, options } = this.#runtime
    this.#nodeLogger.onOutput(output, state)
    if (output.repairs === undefined) return
    for (const repair of output.repairs) {
      this.#nodeLogger.onRepair(repair)
      if (!repair.isRepaired) options.meter?.count('raft_peer_rollbacks_total', 1, { peer: repair.peer })
    }
  }

  onApplied(index: LogIndex): void {
    this.#add(() => this.#emit('applied', index))
  }

  /**
   * @param origin - whether this node took the snapshot, or its leader sent it
   * @param settle - called after the listeners
   */
  onSnapshot(meta: SnapshotMeta, origin: RaftNodeEvents['snapshot'][1], settle?: () => void): void {
    this.#add(() => this.#emit('snapshot', structuredClone(meta), origin))
    if (settle !== undefined) this.#add(settle)
  }

  onDiverged(divergence: Divergence): void {
    const { id, logger } = this.#runtime.options
    const [text, advice] = isReplayDifference(divergence)
      ? ['Replaying the log gave another state than the majority had', REPLAY_ADVICE]
      : ['Members have different states', DIVERGENCE_ADVICE]
    reportProblem(logger, 'error', { node: id, ...divergence, advice }, text)
    this.#add(() => this.#emit('diverged', structuredClone(divergence)))
  }

  /** Queues an event for a configuration that was committed since the last call. */
  checkConfiguration(): void {
    const { state } = this.#runtime
    const held = this.#configurations.next(state.log, state.commitIndex)
    if (held === null) return
    this.#nodeLogger.onConfiguration(held.configuration, held.index)
    this.#add(() => this.#emit('configuration', structuredClone(held.configuration), held.index))
  }

  /** @param connected - peers whose connection is up */
  onChanges({ roles, leader }: Pick<Output, 'roles' | 'leader'>, connected: () => readonly NodeId[]): void {
    for (const change of roles) this.#onRole(change, connected())
    if (leader !== undefined) this.#onLeader(leader)
  }

  #onRole(change: RoleChange, connected: readonly NodeId[]): void {
    this.#nodeLogger.onRole(change, this.#runtime.state, connected)
    this.#roleSpans?.onRole(change)
    // A handover skips the pre-vote.
    if (change.role === 'candidate' && change.previous === 'preCandidate') {
      this.#runtime.options.meter?.count('raft_unplanned_elections_total', 1)
    }
    this.#add(() => this.#emit('role', { ...change }))
  }

  #onLeader({ id, term }: NonNullable<Output['leader']>): void {
    const { state } = this.#runtime
    const leader = id === null ? null : structuredClone(memberOf(state, id))
    this.#nodeLogger.onLeader(id, term)
    this.#elections.onLeader(id, state.now)
    this.#add(() => this.#emit('leader', leader, term))
  }

  #add(notice: () => void): void {
    this.#waiting.push(notice)
  }
}

/** Yields each committed configuration exactly once. */
class ConfigurationTracker {
  #announced: Held | null

  /** @param inForce - the active configuration at startup */
  constructor(inForce: Held | null) {
    this.#announced = inForce
  }

  /** Returns the latest committed configuration if it hasn't been announced yet; otherwise null. */
  next(log: LogView, commitIndex: LogIndex): Held | null {
    // Fast path: this runs for every Output, and the latest configuration has almost always been announced already.
    if (log.configurations.at(-1) === this.#announced) return null
    const held = log.configurations.findLast(({ index }) => index <= commitIndex) ?? null
    if (held === null || held === this.#announced || held.index === this.#announced?.index) return null
    // The configuration that was active at startup may not be committed yet. Don't announce the ones before it.
    if (
      this.#announced !== null &&
      this.#announced.index > held.index &&
      log.configurations.includes(this.#announced)
    ) {
      return null
    }
    this.#announced = held
    return held
  }
}
