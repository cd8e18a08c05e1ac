// The door of this room: the calls of clients that wait, except proposals. Makes the parts of the room and passes on to each of
// them what the core says. Never changes the log.
import type {
  CancelChangeEvent,
  ChangeMembershipEvent,
  ReplicasEvent,
  Timeless,
  TransferEvent,
} from '../../core/event.js'
import { leaseEnd } from '../../core/lease.js'
import { LAST_JOIN_NUMBER } from '../../core/membership-calls.js'
import type { MembershipChange } from '../../core/membership-change.js'
import type { Output } from '../../core/output.js'
import type { CoreView } from '../../core/state.js'
import type { Configuration, LogIndex, NodeId } from '../../core/types.js'
import type { NotLeaderError } from '../../errors.js'
import type { ResolvedCallOptions, ResolvedMembershipOptions, ResolvedReadOptions } from '../options/call-options.js'
import type { Meter } from '../options/meter.js'
import type { Settings } from '../options/settings.js'
import type { Spans } from '../options/spans.js'
import type { Room } from '../wire/wire.js'
import type { NodeRules } from '../rules/node-rules.js'
import { Agreement, type AgreementContext } from '../agreement/agreement.js'
import { InnerCalls } from './inner-calls.js'
import { type Condition, Conditions } from './conditions.js'
import { Membership, type MembershipContext } from './membership.js'
import { OwnAddress, type OwnAddressContext } from './own-address.js'
import { PendingCalls } from './pending-call.js'
import { Readiness } from './readiness.js'
import { ReadTally } from './read-tally.js'
import { Reads } from './reads.js'
import { ReplicaCounts } from './replica-counts.js'
import { Transfers } from './transfers.js'

interface CallsContext
  extends Pick<MembershipContext, 'refusalOf'>,
    Pick<AgreementContext, 'send' | 'onDiverged' | 'onFatal'> {
  readonly options: OwnAddressContext['options'] & {
    readonly join: readonly string[]
    readonly settings: Settings
    readonly meter: Meter | null
    readonly spans: Spans | null
    readonly onDivergence: 'report' | 'stop'
    readonly stateMachine: { readonly stateDigest: (() => unknown) | undefined }
  }
  readonly rules: NodeRules
  /** The state of the core, as it is at each moment. */
  readonly state: CoreView
  readonly appliedIndex: () => LogIndex
  /** What has kept an entry from being applied for an election timeout, in words; null for nothing. */
  readonly applyDelay: () => string | null
  /** What this node waits for, as `status()` has it. */
  readonly explain: () => string | null
  /** Whether the cluster is being founded: nobody is served yet. */
  readonly isFounding: () => boolean
  /** A NotLeaderError that names the leader, if this node knows it. */
  readonly notLeader: (message: string) => NotLeaderError
  /** Into the inbox. `reads` asks for a turn in which the waiting reads are handed to the core. */
  readonly push: (
    event: Timeless<TransferEvent | ChangeMembershipEvent | CancelChangeEvent | ReplicasEvent> | { type: 'reads' },
  ) => void
  /** A read may run as soon as no apply is under way. */
  readonly onReadDue: () => void
  /** A transfer of leadership has ended: proposals that waited may go on. */
  readonly onTransferEnded: () => void
}

export class Calls implements Room {
  /** Every call of the node that has not settled, including those of other rooms. */
  readonly pending: PendingCalls
  /** Those that an `apply` made. */
  readonly inner: InnerCalls
  readonly reads: Reads
  readonly agreement: Agreement
  readonly #conditions: Conditions
  readonly #transfers: Transfers
  readonly #membership: Membership
  readonly #ownAddress: OwnAddress
  readonly #replicas: ReplicaCounts
  readonly #readiness: Readiness
  readonly #readTally: ReadTally | null

  constructor(context: CallsContext) {
    const { options, rules, state, push, notLeader, appliedIndex, refusalOf, isFounding } = context
    const { id, clock, logger, settings, transport, spans } = options
    this.inner = new InnerCalls(appliedIndex)
    const calls = new PendingCalls(clock, rules, this.inner, context.explain)
    this.pending = calls
    this.#conditions = new Conditions(calls)
    this.reads = new Reads({
      ...{ calls, rules, clock, state, settings, appliedIndex, applyDelay: context.applyDelay },
      leaseEnd: () => leaseEnd(state),
      wake: () => push({ type: 'reads' }),
      onDue: context.onReadDue,
    })
    this.#transfers = new Transfers({
      ...{ options, calls, state, notLeader },
      ask: (number, to) => push({ type: 'transfer', id: number, to }),
      onEnded: context.onTransferEnded,
    })
    this.#membership = new Membership({
      ...{ id, settings, clock, logger, spans, transport, calls, state, refusalOf },
      lastNumber: options.join.length === 0 ? 0 : LAST_JOIN_NUMBER,
      ask: (number, change, force) => push({ type: 'changeMembership', id: number, change, force }),
      cancel: (number) => push({ type: 'cancelChange', id: number }),
    })
    this.#ownAddress = new OwnAddress({
      ...{ options, state },
      mayAsk: () => this.#membership.isIdle && !calls.refusesNew,
      submit: (change, call) => this.#membership.change(change, call),
    })
    this.agreement = new Agreement({
      ...{ id, settings, state, stops: options.onDivergence === 'stop', digest: options.stateMachine.stateDigest },
      read: (query, how) => this.reads.read(query, how).promise,
      ...{ send: context.send, onDiverged: context.onDiverged, onFatal: context.onFatal },
    })
    this.#replicas = new ReplicaCounts({
      ...{ calls, clock, settings },
      ask: (number, index) => push({ type: 'replicas', id: number, index }),
    })
    this.#readiness = new Readiness({ id, state, reads: this.reads, isFounding })
    this.#readTally = options.meter === null ? null : new ReadTally(options.meter)
  }

  /** This node would serve a linearizable read without catching up. */
  get isReady(): boolean {
    return this.#readiness.isReady
  }

  /** Whether a client waits for a condition, so that a change is worth a turn. */
  get awaitsCondition(): boolean {
    return !this.#conditions.isEmpty
  }

  read(query: () => unknown, options: ResolvedReadOptions): Promise<{ value: unknown; index: LogIndex }> {
    this.#readTally?.add(options.consistency)
    return this.reads.read(query, options).promise
  }

  /** How many voters hold the entry durably. */
  countReplicas(index: LogIndex, count: number, options: ResolvedCallOptions): Promise<number> {
    return this.#replicas.wait(index, count, options)
  }

  /** Resolves when another node leads: `to`, or any node for null. @throws RaftError when the transfer can't begin */
  transfer(to: NodeId | null, options: ResolvedCallOptions): Promise<void> {
    return this.#transfers.transfer(to, options)
  }

  /** Resolves with the configuration that was committed. @throws RaftError when too many calls wait */
  changeMembership(change: MembershipChange, options: ResolvedMembershipOptions): Promise<Configuration> {
    this.#ownAddress.giveWay()
    return this.#membership.change(change, options)
  }

  /** The node begins to stop, and answers the calls of its clients: `onAnswered` is told of each. */
  refuseNew(onAnswered: () => void): void {
    this.pending.refuseNew(onAnswered)
    this.#ownAddress.giveWay()
  }

  /** Waits until the condition holds. @throws RaftError RAFT_OVERLOADED */
  watch<T>(options: ResolvedCallOptions, condition: Condition<T>): Promise<T> {
    return this.#conditions.watch(options, condition)
  }

  /** Takes what became of transfers and of changes to the membership. */
  onChanges(output: Output): void {
    this.#transfers.onOutput(output)
    for (const outcome of output.changes) this.#membership.onOutcome(outcome)
  }

  /** Takes the core's answers to reads and to questions about replicas. */
  onAnswers({ reads, replicas }: Output): void {
    for (const outcome of reads) this.reads.onOutcome(outcome)
    for (const answer of replicas) this.#replicas.onAnswer(answer)
  }

  /** Before entries are applied: the leader may have changed. */
  followLeader(): void {
    this.#readiness.probeLeader()
    this.#ownAddress.askIfMoved()
    this.agreement.compareIfDue()
  }

  /** At the end of a turn. */
  settleTransfers(): void {
    this.#transfers.settleFinished()
  }

  /** At the very end of a turn, when nothing else changes any more. */
  settleConditions(): void {
    this.#conditions.settleMet()
    this.#readTally?.tell()
  }

  close(): void {
    this.reads.close()
    this.#replicas.close()
    this.agreement.close()
  }

  /** No call uses a store. */
  async idle(): Promise<void> {}
}
