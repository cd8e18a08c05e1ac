// A node that runs: the core, and one door to each room around it. Wires the rooms to each other, carries each Output out in the
// order that durability demands, and turns any failure into one end. Owns no rule of the protocol.
import { currentConfiguration } from '../../core/core.js'
import type { MembershipChange } from '../../core/membership-change.js'
import type { Output } from '../../core/output.js'
import type { Configuration, LogIndex, Member, NodeId, Term } from '../../core/types.js'
import { NotLeaderError, type RaftError } from '../../errors.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import type { TransportLocal } from '../../interfaces/transport.js'
import { Calls } from '../calls/calls.js'
import type { Condition } from '../calls/conditions.js'
import { NodeLog } from '../log/node-log.js'
import type {
  ResolvedCallOptions,
  ResolvedMembershipOptions,
  ResolvedProposeOptions,
  ResolvedReadOptions,
  ResolvedSessionOptions,
} from '../options/call-options.js'
import type { SettingValues } from '../options/settings.js'
import { Peers } from '../peers/peers.js'
import { LogThrottle } from '../platform/logger.js'
import type { Room } from '../platform/room.js'
import type { Proposal } from '../proposals/proposal-call.js'
import { Proposals } from '../proposals/proposals.js'
import type { Recovered } from '../recovery/recovery.js'
import { invariantError, storeError } from '../rules/failures.js'
import { type Internals, nodeRulesOf, type SteppedCore } from '../rules/internals.js'
import type { NodeRules } from '../rules/node-rules.js'
import type { Session } from '../sessions/session.js'
import { Sessions } from '../sessions/sessions.js'
import { Snapshots } from '../snapshots/snapshots.js'
import { EventLoop, PROPOSALS_WAIT } from './event-loop.js'
import { handOver } from './hand-over.js'
import { makeCore } from './make-core.js'
import { Narrator } from './narrator.js'
import { Notices, type NoticesContext } from './notices.js'
import { reconfigure } from './reconfigure.js'
import type { RunningOptions } from './running-options.js'
import { isOutside, leaderOf, type RaftStatus, runningStatus } from './status.js'

/** What a driver tells its owner. */
export interface DriverHooks extends Pick<NoticesContext, 'emit'> {
  /** After each turn: the term that this node leads and whose first entry it has applied; null for none. Never throws. */
  readonly onLeading: (term: Term | null) => void
  /** The driver failed and has closed itself. */
  readonly onFailure: (error: RaftError) => void
}

export class Driver {
  readonly #options: RunningOptions
  readonly #hooks: DriverHooks
  readonly #rules: NodeRules
  readonly #core: SteppedCore
  readonly #narrator: Narrator
  readonly #notices: Notices
  readonly #calls: Calls
  readonly #log: NodeLog
  readonly #peers: Peers
  readonly #proposals: Proposals
  readonly #sessions: Sessions
  readonly #snapshots: Snapshots
  readonly #loop: EventLoop
  /** Closed, in this order, and waited for at the end. */
  readonly #rooms: readonly Room[]
  #lastTerm: Term
  #isClosed = false

  constructor(options: RunningOptions, recovered: Recovered, internals: Internals, hooks: DriverHooks) {
    this.#options = options
    this.#hooks = hooks
    this.#rules = nodeRulesOf(internals)
    this.#core = makeCore(options, recovered, internals)
    const { state } = this.#core
    this.#lastTerm = state.currentTerm
    const throttle = new LogThrottle(options.clock)
    this.#narrator = new Narrator(options, options.logger, { throttle, lastIndex: state.log.lastIndex })
    this.#notices = new Notices({ emit: hooks.emit, narrator: this.#narrator, state, options })
    this.#calls = this.#makeCalls()
    this.#log = this.#makeLog(recovered, internals)
    this.#peers = this.#makePeers(recovered)
    this.#proposals = this.#makeProposals()
    this.#sessions = this.#makeSessions(recovered)
    this.#snapshots = this.#makeSnapshots(recovered)
    this.#loop = this.#makeLoop(internals)
    this.#rooms = [this.#loop, this.#peers, this.#log, this.#proposals, this.#snapshots, this.#calls]
    internals.observe?.(state, null, null)
  }

  /** What the transport is given. */
  get local(): TransportLocal {
    return this.#peers.local
  }

  get isLeader(): boolean {
    return this.#core.state.role === 'leader' && !this.#peers.isFounding
  }

  get leader(): Member | null {
    return this.#peers.hidesLeader ? null : leaderOf(this.#core.state)
  }

  /** The configuration in force, and its index. */
  get configuration(): { readonly index: LogIndex; readonly configuration: Configuration } | null {
    return this.#core.state.log.configurations.at(-1) ?? null
  }

  /** This node knows its cluster and is no member of it: removed, or not added yet. */
  get isOutside(): boolean {
    return isOutside(this.#core.state, this.#options.id)
  }

  /** Less than half of `limits.uncommittedBytes` is in use. */
  get isWritable(): boolean {
    return this.#log.budget.isHalfFree(this.isLeader)
  }

  /** This node leads, and knows what was committed before its term (§8). */
  #termLed(): Term | null {
    const { currentTerm, termFirstIndex } = this.#core.state
    const knowsAll = this.#log.appliedIndex >= termFirstIndex
    return this.isLeader && knowsAll && !this.#isClosed ? currentTerm : null
  }

  /** From here on events are stepped. */
  begin(): void {
    // A listener or the logger may have stopped the node a moment ago: no timer may begin after that.
    if (this.#isClosed) return
    this.#loop.begin()
    this.#peers.begin()
    this.#snapshots.begin()
  }

  propose(proposal: Proposal, options: ResolvedProposeOptions): Promise<unknown> {
    return this.#proposals.propose(proposal, options).promise
  }

  openSession(
    options: ResolvedSessionOptions,
    encode: (commands: readonly unknown[]) => Uint8Array[],
  ): Promise<Session<unknown, unknown>> {
    return this.#sessions.open(options, encode)
  }

  read(query: () => unknown, options: ResolvedReadOptions): Promise<{ value: unknown; index: LogIndex }> {
    return this.#calls.read(query, options)
  }

  /** How many voters hold the entry durably. */
  replicas(index: LogIndex, count: number, options: ResolvedCallOptions): Promise<number> {
    return this.#calls.countReplicas(index, count, options)
  }

  /** Resolves when another node leads. @throws RaftError when it can't be begun */
  transfer(to: NodeId | null, options: ResolvedCallOptions): Promise<void> {
    return this.#calls.transfer(to, options)
  }

  /** Resolves with the configuration that was committed. */
  changeMembership(change: MembershipChange, options: ResolvedMembershipOptions): Promise<Configuration> {
    return this.#calls.changeMembership(change, options)
  }

  watch<T>(options: ResolvedCallOptions, condition: Condition<T>): Promise<T> {
    return this.#calls.watch(options, condition)
  }

  takeSnapshot(options: ResolvedCallOptions): Promise<SnapshotMeta> {
    return this.#snapshots.take(options)
  }

  backup(options: ResolvedCallOptions): AsyncIterator<Uint8Array, undefined> {
    return this.#snapshots.backup(options)
  }

  /** Before a stop, within `timeoutMs`: the calls that wait are answered, and another voter takes over. Never rejects. */
  handOver(timeoutMs: number): Promise<void> {
    const [options, calls] = [this.#options, this.#calls]
    return handOver({ options, state: this.#core.state, calls, wake: () => this.#loop.wake() }, timeoutMs)
  }

  /** Changes the settings. @throws RaftError RAFT_INVALID_OPTION, and nothing was changed then */
  reconfigure(values: SettingValues): void {
    const [peers, log, snapshots] = [this.#peers, this.#log, this.#snapshots]
    const parts = { peers, log, snapshots, narrator: this.#narrator, loop: this.#loop }
    reconfigure(parts, this.#options, values)
  }

  status(): RaftStatus {
    return runningStatus(this.#core.state, {
      ...{ options: this.#options, settings: this.#options.settings },
      ...{ now: this.#options.clock.now(), wallTimeMs: this.#options.clock.wallTime() },
      ...{ isReady: this.#calls.isReady, agreement: this.#calls.agreement, standstill: this.#notices.standstill },
      ...this.#log.facts,
      pendingProposals: this.#proposals.pendingCount,
      uncommittedBytes: this.#log.budget.usedBytes(this.isLeader),
      snapshotBytes: this.#snapshots.latestBytes,
      ...this.#peers.facts,
    })
  }

  /** Takes nothing more in, sends and writes nothing more, and ends every call. Idempotent. */
  close(cause?: unknown): void {
    if (this.#isClosed) return
    this.#isClosed = true
    for (const room of this.#rooms) room.close()
    this.#notices.clear()
    this.#hooks.onLeading(null)
    this.#calls.pending.endAll(cause)
  }

  /** When the writes and the reads that were under way are over: the stores may be closed. Never rejects. */
  async idle(): Promise<void> {
    if (!this.#rules.awaitsWrites()) return
    await Promise.all(this.#rooms.map((room) => room.idle()))
  }

  #handOut(output: Output): void {
    const { state } = this.#core
    // First, before any code of the application runs: a call that ends from here on may be in a log (H36).
    this.#proposals.onOutput(output)
    if (output.transfers.length > 0 || output.changes.length > 0) this.#calls.onChanges(output)
    this.#notices.onOutput(output)
    if (output.append !== undefined) this.#log.append(output.append.entries)
    if (output.leasePromiseMs !== undefined) this.#peers.promise(output.leasePromiseMs)
    this.#peers.send(output.messages)
    this.#log.write(output)
    if (output.isFounded) this.#onFounded()
    if (output.compactTo !== undefined) {
      this.#narrator.onCompacted(output.compactTo)
      this.#log.compact(output.compactTo)
    }
    this.#snapshots.onOutput(output)
    if (output.installed !== undefined) this.#onInstalled(output.installed)
    this.#notices.noteConfiguration()
    if (output.reads.length > 0 || output.replicas.length > 0) this.#calls.onAnswers(output)
    this.#onChanges(output)
    if (state.currentTerm === this.#lastTerm) return
    this.#lastTerm = state.currentTerm
    this.#proposals.onTerm(state.currentTerm)
  }

  /** The core is done for this turn. Code of the application runs now, and may call anything (H99). */
  #afterTurn(): void {
    this.#log.advance()
    this.#peers.pump()
    this.#calls.followLeader()
    this.#log.apply()
    this.#notices.tell()
    this.#hooks.onLeading(this.#termLed())
    this.#calls.settleTransfers()
    this.#proposals.endTurn()
    this.#snapshots.endTurn()
    this.#calls.settleConditions()
  }

  /** Written behind the entry that founds the cluster: after a crash in between the founder goes on. */
  #onFounded(): void {
    this.#peers.founded()
    this.#narrator.onFounded(this.#peers.clusterId, this.#core.state)
    this.#proposals.release()
  }

  /** A snapshot of the leader took the place of log and state. */
  #onInstalled(meta: SnapshotMeta): void {
    this.#snapshots.installed(meta)
    this.#proposals.onJumped(meta.lastIncludedIndex)
    this.#narrator.onInstalled(meta)
    this.#notices.onSnapshot(meta, 'leader')
    this.#notices.onApplied(meta.lastIncludedIndex)
  }

  #onChanges(output: Output): void {
    this.#notices.onChanges(this.#peers.newsOf(output), () => this.#peers.connected)
    if ((output.leader?.id ?? null) !== null) this.#calls.reads.onLeader()
    const mayGoOn = output.leader !== undefined || output.roles.length > 0
    if (mayGoOn && this.#proposals.hasWaiting) this.#loop.push(PROPOSALS_WAIT)
  }

  #fail(error: RaftError): void {
    if (this.#isClosed) return
    this.close(error)
    this.#hooks.onFailure(error)
  }

  #notLeader(message: string): NotLeaderError {
    return new NotLeaderError('RAFT_NOT_LEADER', message, { leader: leaderOf(this.#core.state) })
  }

  // The wiring: a room that is made later is reached by a function.

  #makeCalls(): Calls {
    return new Calls({
      ...{ options: this.#options, rules: this.#rules, state: this.#core.state },
      appliedIndex: () => this.#log.appliedIndex,
      applyDelay: () => this.#log.applyDelay,
      explain: () => this.status().explanation,
      isFounding: () => this.#peers.isFounding,
      refusalOf: (peer, withinMs) => this.#peers.refusalOf(peer, withinMs),
      notLeader: (message) => this.#notLeader(message),
      push: (event) => this.#loop.push(event),
      send: (to, message) => this.#peers.send([{ to, message }]),
      onDiverged: (divergence) => this.#notices.onDiverged(divergence),
      onFatal: (error) => this.#fail(error),
      // While events are stepped the end of the turn is still to come.
      onReadDue: () => {
        if (!this.#loop.isDraining) this.#loop.wake()
      },
      onTransferEnded: () => this.#proposals.release(),
    })
  }

  #makeLog({ snapshot }: Recovered, { answersWait }: Internals): NodeLog {
    const { stateMachine } = this.#options
    return new NodeLog({
      ...{ options: this.#options, rules: this.#rules, answersWait, state: this.#core.state, news: this.#narrator },
      reads: this.#calls.reads,
      apply: this.#calls.inner.madeBy((entry) => stateMachine.applyEntry(entry)),
      onApplyStalled: () => this.#calls.inner.endAll(),
      appliedTimestamp: snapshot?.lastIncludedTimestamp,
      checkpoint: () => this.#snapshots.checkpoint(),
      release: (envelopes) => this.#peers.send(envelopes),
      push: (event) => this.#loop.push(event),
      onEntry: (index, term, result) => this.#proposals.onApplied(index, term, result),
      onBatch: (index) => {
        this.#notices.onApplied(index)
        this.#loop.push({ type: 'applied', index })
      },
      yieldTurn: () => this.#loop.wake(),
      onFailure: (error) => this.#fail(storeError(error)),
    })
  }

  #makePeers({ identity }: Recovered): Peers {
    const { state } = this.#core
    return new Peers({
      ...{ options: this.#options, identity, rules: this.#rules, state, log: this.#log, news: this.#narrator },
      configuration: () => currentConfiguration(state),
      isClosed: () => this.#isClosed,
      intercepts: (from, message) =>
        this.#calls.agreement.intercepts(from, message) || this.#proposals.intercepts(from, message),
      push: (event) => this.#loop.push(event),
      onFailure: (error) => this.#fail(storeError(error)),
    })
  }

  #makeProposals(): Proposals {
    const { settings, forwardProposals, transport, clock, meter, spans } = this.#options
    return new Proposals({
      ...{ settings, forwardProposals, clock, meter, spans, rules: this.#rules },
      ...{ state: this.#core.state, budget: this.#log.budget, calls: this.#calls.pending },
      maxMessageBytes: transport.maxMessageBytes,
      isTakenForStranger: () => this.#peers.isTakenForStranger,
      appliedIndex: () => this.#log.appliedIndex,
      applyDelay: () => this.#log.applyDelay,
      notLeader: (message) => this.#notLeader(message),
      send: (to, message) => this.#peers.send([{ to, message }]),
      wake: () => this.#loop.push(PROPOSALS_WAIT),
      onReleased: () => {
        if (this.#proposals.hasWaiting) this.#loop.push(PROPOSALS_WAIT)
        else if (this.#calls.awaitsCondition) this.#loop.wake()
      },
    })
  }

  #makeSessions({ identity: { storeId, bootCount } }: Recovered): Sessions {
    const { clock, settings, forwardProposals, resultCodec, spans } = this.#options
    return new Sessions({
      ...{ clock, settings, forwardProposals, resultCodec, spans, rules: this.#rules, calls: this.#calls.pending },
      runId: `${storeId}.${bootCount}`,
      submit: (proposal, options) => this.#proposals.propose(proposal, options),
      reserve: (sizeBytes, isHeld) => this.#proposals.reserve(sizeBytes, isHeld),
      unreserve: (sizeBytes) => this.#proposals.unreserve(sizeBytes),
    })
  }

  #makeSnapshots(latest: Recovered): Snapshots {
    return new Snapshots({
      ...{ options: this.#options, rules: this.#rules, state: this.#core.state },
      ...{ log: this.#log, calls: this.#calls, latest, news: this.#narrator },
      clusterId: () => this.#peers.clusterId,
      send: (to, message) => this.#peers.sendSnapshot(to, message),
      push: (event) => this.#loop.push(event),
      wake: () => this.#loop.wake(),
      isClosed: () => this.#isClosed,
      onTaken: (meta, settle) => this.#notices.onSnapshot(meta, 'local', settle),
      onFatal: (error) => this.#fail(error),
    })
  }

  #makeLoop({ observe, observeHandOut, observeFailure }: Internals): EventLoop {
    const { clock, settings } = this.#options
    return new EventLoop({
      ...{ core: this.#core, clock, settings, observe, observeHandOut, observeFailure },
      ...{ budget: this.#log.budget, proposals: this.#proposals, reads: this.#calls.reads },
      handOut: (output) => this.#handOut(output),
      afterTurn: () => this.#afterTurn(),
      onFailure: (error) => this.#fail(invariantError(error)),
    })
  }
}
