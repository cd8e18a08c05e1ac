// A running node: passes each call to its room, and carries out each Output of the core in the order that durability requires. `Wiring`
// creates and connects the rooms. Contains no protocol rules.
import type { MembershipChange } from '../../core/membership-change.js'
import type { Output } from '../../core/output.js'
import type { Configuration, LogIndex, Member, NodeId, Term } from '../../core/types.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import type { TransportLocal } from '../../interfaces/transport.js'
import type { Condition } from '../calls/conditions.js'
import type { Channels } from '../channels/channels.js'
import type {
  ResolvedCallOptions,
  ResolvedMembershipOptions,
  ResolvedProposeOptions,
  ResolvedReadOptions,
  ResolvedSessionOptions,
} from '../options/call-options.js'
import type { SettingValues } from '../options/settings.js'
import type { Proposal } from '../proposals/proposal-call.js'
import type { Recovered } from '../recovery/recovery.js'
import type { Internals } from '../rules/internals.js'
import type { Session } from '../sessions/session.js'
import { PROPOSALS_WAIT, type RunningOptions } from '../wire/wire.js'
import { handOver } from './hand-over.js'
import { reconfigure } from './reconfigure.js'
import { isOutside, leaderOf, type RaftStatus, runningStatus } from './status.js'
import { type DriverHooks, Wiring } from './wiring.js'

export class Driver {
  readonly #wiring: Wiring
  readonly #hooks: DriverHooks
  #lastTerm: Term

  constructor(options: RunningOptions, recovered: Recovered, internals: Internals, hooks: DriverHooks) {
    this.#hooks = hooks
    this.#wiring = new Wiring(options, recovered, internals, {
      ...hooks,
      handOut: (output) => this.#handOut(output),
      afterTurn: () => this.#afterTurn(),
      explain: () => this.status().explanation,
    })
    this.#lastTerm = this.#wiring.state.currentTerm
  }

  /** What the transport is given. */
  get local(): TransportLocal {
    return this.#wiring.peers.local
  }

  get channels(): Channels {
    return this.#wiring.channels
  }

  get isLeader(): boolean {
    return this.#wiring.state.role === 'leader' && !this.#wiring.peers.isFounding
  }

  get leader(): Member | null {
    return this.#wiring.peers.hidesLeader ? null : leaderOf(this.#wiring.state)
  }

  /** The configuration in force, and its index. */
  get configuration(): { readonly index: LogIndex; readonly configuration: Configuration } | null {
    return this.#wiring.state.log.configurations.at(-1) ?? null
  }

  /** This node knows its cluster but isn't a member of it: removed, or not added yet. */
  get isOutside(): boolean {
    return isOutside(this.#wiring.state, this.#wiring.options.id)
  }

  /** Less than half of `limits.uncommittedBytes` is in use. */
  get isWritable(): boolean {
    return this.#wiring.log.budget.isHalfFree(this.isLeader)
  }

  /** This node leads, and knows what was committed before its term (§8). */
  #termLed(): Term | null {
    const { currentTerm, termFirstIndex } = this.#wiring.state
    const knowsAll = this.#wiring.log.appliedIndex >= termFirstIndex
    return this.isLeader && knowsAll && !this.#wiring.isClosed ? currentTerm : null
  }

  /** From here on events are stepped. */
  begin(): void {
    // A listener or the logger may have stopped the node a moment ago: no timer may begin after that.
    if (this.#wiring.isClosed) return
    this.#wiring.loop.begin()
    this.#wiring.peers.begin()
    this.#wiring.snapshots.begin()
  }

  announce(): void {
    this.#wiring.peers.announce()
  }

  propose(proposal: Proposal, options: ResolvedProposeOptions): Promise<unknown> {
    return this.#wiring.proposals.propose(proposal, options).promise
  }

  openSession(
    options: ResolvedSessionOptions,
    encode: (commands: readonly unknown[]) => Uint8Array[],
  ): Promise<Session<unknown, unknown>> {
    return this.#wiring.sessions.open(options, encode)
  }

  read(query: () => unknown, options: ResolvedReadOptions): Promise<{ value: unknown; index: LogIndex }> {
    return this.#wiring.calls.read(query, options)
  }

  /** How many voters hold the entry durably. */
  replicas(index: LogIndex, count: number, options: ResolvedCallOptions): Promise<number> {
    return this.#wiring.calls.countReplicas(index, count, options)
  }

  /** Resolves when another node leads. @throws RaftError when it can't be started */
  transfer(to: NodeId | null, options: ResolvedCallOptions): Promise<void> {
    return this.#wiring.calls.transfer(to, options)
  }

  /** Resolves with the configuration that was committed. */
  changeMembership(change: MembershipChange, options: ResolvedMembershipOptions): Promise<Configuration> {
    return this.#wiring.calls.changeMembership(change, options)
  }

  rejoin(): void {
    const { peers, calls } = this.#wiring
    peers.rejoin(() => calls.nextChangeNumber())
  }

  watch<T>(options: ResolvedCallOptions, condition: Condition<T>): Promise<T> {
    return this.#wiring.calls.watch(options, condition)
  }

  takeSnapshot(options: ResolvedCallOptions): Promise<SnapshotMeta> {
    return this.#wiring.snapshots.take(options)
  }

  backup(options: ResolvedCallOptions): AsyncIterator<Uint8Array, undefined> {
    return this.#wiring.snapshots.backup(options)
  }

  /** Before a stop, within `timeoutMs`: pending calls are answered, and another voter takes over. Never rejects. */
  handOver(timeoutMs: number): Promise<void> {
    return handOver(this.#wiring, this.#wiring.calls, timeoutMs)
  }

  /** Changes the settings. @throws RaftError RAFT_INVALID_OPTION, in which case nothing was changed */
  reconfigure(values: SettingValues): void {
    reconfigure(this.#wiring, values)
  }

  status(): RaftStatus {
    const { state, options, settings, clock, calls, notices, log, proposals, snapshots, peers } = this.#wiring
    return runningStatus(state, {
      // An object that begins with a spread takes V8 twenty times as long to create.
      options,
      ...{ settings, now: clock.now(), wallTimeMs: clock.wallTime() },
      ...{ isReady: calls.isReady, agreement: calls.agreement, standstill: notices.standstill },
      leaderlessSince: notices.leaderlessSince,
      ...log.facts,
      pendingProposals: proposals.pendingCount,
      uncommittedBytes: log.budget.usedBytes(this.isLeader),
      snapshotBytes: snapshots.latestBytes,
      ...peers.facts,
    })
  }

  /** Stops receiving, sending and writing, and ends every call. Idempotent. */
  close(cause?: unknown): void {
    this.#wiring.close(cause)
  }

  /** Resolves when all writes and reads in progress have finished, so the stores may be closed. Never rejects. */
  idle(): Promise<void> {
    return this.#wiring.idle()
  }

  #handOut(output: Output): void {
    const { state, proposals, calls, notices, narrator, log, peers, snapshots } = this.#wiring

    // Notify. Proposals first, before any application code runs: a call that ends from here on may be in a log (H36).
    proposals.onOutput(output)
    if (output.transfers.length > 0 || output.changes.length > 0) calls.onChanges(output)
    notices.onOutput(output)

    // Send and write. These messages are sent immediately, while the disk works; the log holds back those that need the write (H111).
    if (output.append !== undefined) log.append(output.append.entries)
    if (output.leasePromiseMs !== undefined) peers.promise(output.leasePromiseMs)
    peers.send(output.messages)
    log.write(output)
    if (output.isFounded) this.#onFounded()
    if (output.compactTo !== undefined) {
      narrator.onCompacted(output.compactTo)
      log.compact(output.compactTo)
    }
    snapshots.onOutput(output)

    // Settle: listeners and waiting calls learn what has changed.
    if (output.installed !== undefined) this.#onInstalled(output.installed)
    notices.noteConfiguration()
    if (output.reads.length > 0 || output.replicas.length > 0) calls.onAnswers(output)
    this.#onChanges(output)
    if (state.currentTerm === this.#lastTerm) return
    this.#lastTerm = state.currentTerm
    proposals.onTerm(state.currentTerm)
  }

  /** The core is done for this turn. Application code runs now, and may call anything (H99). */
  #afterTurn(): void {
    const { log, peers, calls, notices, proposals, snapshots } = this.#wiring
    log.advance()
    peers.pump()
    calls.followLeader()
    log.apply()
    notices.tell()
    this.#hooks.onLeading(this.#termLed())
    calls.settleTransfers()
    proposals.endTurn()
    snapshots.endTurn()
    calls.settleConditions()
  }

  /** Written after the entry that creates the cluster: after a crash in between, the founder resumes. */
  #onFounded(): void {
    const { state, peers, narrator, proposals } = this.#wiring
    peers.founded()
    narrator.onFounded(peers.clusterId, state)
    proposals.release()
  }

  /** A snapshot from the leader replaced the log and the state. */
  #onInstalled(meta: SnapshotMeta): void {
    const { snapshots, proposals, narrator, notices } = this.#wiring
    snapshots.installed(meta)
    this.#wiring.noteWantedVersion()
    proposals.onJumped(meta.lastIncludedIndex)
    narrator.onInstalled(meta)
    notices.onSnapshot(meta, 'leader')
    notices.onApplied(meta.lastIncludedIndex)
  }

  #onChanges(output: Output): void {
    const { notices, peers, calls, proposals, loop } = this.#wiring
    notices.onChanges(peers.newsOf(output), () => peers.connected)
    if ((output.leader?.id ?? null) !== null) calls.reads.onLeader()
    const mayGoOn = output.leader !== undefined || output.roles.length > 0
    if (mayGoOn && proposals.hasWaiting) loop.push(PROPOSALS_WAIT)
  }
}
