// The safety checks of the `rollouts` profile. They follow the messages, the disks and the states, and never ask a node
// what it believes. The acknowledged state is the one that the original release computes; any other is *changed*.
//
// A member that answers from a changed state, or stores a snapshot of it, violates a check, and so does a majority that
// agrees on it, unless the run is one of the cases that the rules can't detect. Those are its excuses.
import type { DigestVerdict } from '../../../../dist/core/digest-messages.js'
import type { Message } from '../../../../dist/core/messages.js'
import type { LogIndex, NodeId, Term } from '../../../../dist/core/types.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import { hex } from '../../../../dist/stores/snapshot-rules.js'
import type { MemberRecord } from './member-record.js'
import { type Deposit, hashAfter, type Ledger, type LedgerMachine } from './releases.js'
import { type RolloutSettings, UNIT_MS } from './rollout-settings.js'

export type RolloutCluster = Cluster<Deposit, Ledger, LedgerMachine>

/** The cases that the rules can't detect; test/tools/excuses.md defines them. Each counts once in a run. */
export const ROLLOUT_EXCUSES = [
  'beforeComparison',
  'startupTimeout',
  'soleVoter',
  'lateChange',
  'noWitness',
  'objectorUpgraded',
  'spreadSnapshot',
  'copiedVote',
  'changedSnapshot',
  'lastCopy',
  'changeAfterAddition',
] as const

/** The signs that a rule came into play. Each counts once in a run. */
const DEPLOYMENT_WITNESSES = [
  'replayStopped',
  'outvoted',
  'contradicted',
  'split',
  'agreedAgain',
  'refused',
  'halted',
  'recovered',
] as const

/** Likewise, for the members that are added after the recovery. */
const ADDITION_WITNESSES = ['promoted', 'slowPromoted', 'changedRefused', 'brokenRefused', 'repairedPromoted'] as const

export const ROLLOUT_WITNESSES = [...DEPLOYMENT_WITNESSES, ...ADDITION_WITNESSES] as const

type Excuse = (typeof ROLLOUT_EXCUSES)[number]
type Witness = (typeof DEPLOYMENT_WITNESSES)[number]
type AdditionWitness = (typeof ADDITION_WITNESSES)[number]

/** How long a starting member waits for a verdict. It isn't imported, so that a change of the rule is noticed. */
const STARTUP_MS = 6 * UNIT_MS
/** After this long without a fault or a restart, a leader must be in contact with every running member. */
const CALM_MS = 4 * UNIT_MS

/** A member's part in a comparison. */
interface Vote {
  readonly member: MemberRecord
  readonly isChanged: boolean
  readonly isEstablished: boolean
  /** The voters that it knows to have contradicted another. */
  readonly objectors: readonly NodeId[]
}

export class RolloutChecker {
  /** Whether the voters have, or may get, a changed state. From then on, the rules protect that state instead. */
  isChangeAdopted = false
  /** The last time at which the network was faulty; Infinity while it is. */
  disturbedAtMs = 0
  readonly #cluster: RolloutCluster
  readonly #voterCount: number
  readonly #members = new Map<NodeId, MemberRecord>()
  /** The hash of the acknowledged state, by the number of commands in it. */
  readonly #hashes = [0]
  #lastCommandIndex: LogIndex = 0
  /** By member, term and index: the last answer that it has sent, and those that have reached the leader. */
  readonly #sent = new Map<string, Vote>()
  readonly #received = new Map<string, Vote>()
  /** `changedAt` of the snapshots by member and index, and of those that were stored by their digest. */
  readonly #taken = new Map<string, LogIndex>()
  readonly #stored = new Map<string, LogIndex>()
  readonly #counted = new Set<string>()

  constructor(cluster: RolloutCluster, { shape }: RolloutSettings) {
    this.#cluster = cluster
    this.#voterCount = shape.voters
    cluster.onSend = (from, message) => this.#onSend(from, message)
    cluster.onArrival = (from, to, message) => this.#onArrival({ from, to }, message)
  }

  /** The members whose disks give the acknowledged state under the original release. */
  get holders(): readonly NodeId[] {
    return this.#cluster.ids.filter((id) => this.#changedAtOnDisk(id) === 0)
  }

  /** Counts something that happened up to the recovery. The members that are added later would hide a lack of it. */
  witness(name: Witness): void {
    if (!this.#counted.has('recovered')) this.countOnce(name)
  }

  excuse(name: Excuse): void {
    this.countOnce(`excuse.${name}`)
  }

  /** Ends the run, because the rules can't keep the changed release from the voters. */
  adopt(excuse: Excuse): void {
    this.isChangeAdopted = true
    this.excuse(excuse)
  }

  countOnce(name: Witness | AdditionWitness | `excuse.${Excuse}`): void {
    if (!this.#counted.has(name)) this.#cluster.coverage.count(`rollouts.${name}`)
    this.#counted.add(name)
  }

  onStart(member: MemberRecord): void {
    this.#members.set(member.start.id, member)
  }

  onCommand({ cents }: Deposit, index: LogIndex): void {
    if (index <= this.#lastCommandIndex) return
    this.#lastCommandIndex = index
    this.#hashes.push(hashAfter(this.#hashes.at(-1) ?? 0, cents))
  }

  /** Called when a member answers a proposal or a non-local read. */
  onAnswer(member: MemberRecord, { count, hash, changedAt }: Ledger): void {
    const { id } = member.start
    const { contradiction } = member
    if (contradiction !== null) {
      const problem = `${id} answers a call, although it was ${contradiction.outcome} at index ${contradiction.index}`
      this.#fail('contradicted-is-silent', problem)
    } else if (changedAt > 0) {
      this.#checkUse(member, changedAt, 'answers from')
    } else if (hash !== this.#hashes[count]) {
      this.#fail('call-result', `${id} answers with another state than the first ${count} commands give`)
    }
  }

  /** Called when a member begins an automatic snapshot. */
  onSnapshot(member: MemberRecord, index: LogIndex): void {
    const { id, state } = member.start
    this.#taken.set(`${id} ${index}`, state.changedAt)
    if (state.changedAt > 0) this.#checkUse(member, state.changedAt, 'takes a snapshot of')
  }

  /** Called when a snapshot, the member's own or a leader's, has become durable. */
  onSnapshotStored(id: NodeId, { index, digest }: { readonly index: LogIndex; readonly digest: Uint8Array }): void {
    const own = this.#taken.get(`${id} ${index}`)
    const changedAt = this.#stored.get(hex(digest)) ?? own ?? 0
    this.#stored.set(hex(digest), changedAt)
    const member = this.#members.get(id)
    if (member === undefined || changedAt === 0 || this.isChangeAdopted) return
    if (own !== changedAt) this.#onForeignChange(member)
    // Each of these snapshots has been checked, and had an excuse.
    if (this.holders.length === 0) this.excuse('lastCopy')
  }

  #onForeignChange(member: MemberRecord): void {
    const { id } = member.start
    member.hasForeignChange = true
    const isLast = member.start.state.changedAt === 0 && this.holders.length === 0
    const leader = this.#members.get(this.#cluster.leader?.id ?? id) ?? member
    if (isLast && [member, leader].some(({ contradiction }) => contradiction !== null)) {
      this.#fail('last-copy-is-kept', `${id} replaces the last acknowledged state, although states are known to differ`)
    }
    this.excuse('spreadSnapshot')
  }

  #changedAtOnDisk(id: NodeId): LogIndex {
    const snapshot = this.#cluster.process(id)?.disk.snapshots.latest ?? null
    return snapshot === null ? 0 : (this.#stored.get(hex(snapshot.digest)) ?? 0)
  }

  /** Checks a member that relies on a changed state. */
  #checkUse(member: MemberRecord, changedAt: LogIndex, verb: string): void {
    if (this.isChangeAdopted) return
    const { id, atMs, isVoter } = member.start
    const fail = (reason: string): void =>
      this.#fail('change-is-contained', `${id} ${verb} a state that differs since index ${changedAt}, ${reason}`)
    if (member.contradiction !== null) fail('although it has been contradicted')
    else if (member.couldNoticeInReplay(changedAt)) fail('although its stored answer covers that index')
    else if (this.#voterCount === 1 && isVoter) this.adopt('soleVoter')
    else if (member.isEstablished) this.excuse('beforeComparison')
    else if (this.#cluster.nowMs - atMs >= STARTUP_MS / this.#cluster.clockRates.fastest) this.excuse('startupTimeout')
    else fail('before its first comparison')
  }

  #onSend(from: NodeId, message: Message): void {
    const member = this.#members.get(from)
    if (member === undefined) return
    if (message.type === 'digestResponse') {
      member.answered.push(message.index)
      this.#sent.set(keyOf(from, message), voteOf(member, message.index))
    } else if (message.type === 'digestVerdict') {
      this.#onVerdictSent(member, message)
    }
  }

  #onArrival({ from, to }: { readonly from: NodeId; readonly to: NodeId }, message: Message): void {
    if (message.type === 'digestResponse') {
      const vote = this.#sent.get(keyOf(from, message))
      if (vote !== undefined) this.#received.set(keyOf(from, message), vote)
    }
    const member = this.#members.get(to)
    if (message.type !== 'digestVerdict' || member === undefined) return
    // The other outcomes are about one answer, which may be that of an earlier incarnation.
    if (message.outcome === 'contradicted' || member.answered.at(-1) === message.index) this.#deliver(member, message)
  }

  #deliver(member: MemberRecord, verdict: DigestVerdict): void {
    const before = member.contradiction
    member.hear(verdict)
    if (verdict.outcome === 'outvoted') this.witness('outvoted')
    if (verdict.outcome === 'contradicted') this.witness(verdict.dispute?.isSplit === true ? 'split' : 'contradicted')
    if (before !== null && member.contradiction === null) this.witness('agreedAgain')
  }

  /** A leader sends itself no message, so its own verdict is derived from what it tells the others. */
  #onVerdictSent(leader: MemberRecord, verdict: DigestVerdict): void {
    const { id } = leader.start
    const { dispute, index, outcome } = verdict
    const hasAnswered = (this.#cluster.process(id)?.current?.observer.state?.lastApplied ?? 0) >= index
    const isSuspect = dispute?.suspects.includes(id) === true
    if (outcome === 'agreed') this.#checkAgreement(verdict, hasAnswered ? [voteOf(leader, index)] : [])
    if (dispute?.isSplit === true) this.#deliver(leader, verdict)
    else if (isSuspect && dispute.index === index && dispute.groups.flat().includes(id)) {
      this.#deliver(leader, { ...verdict, outcome: 'contradicted' })
    } else if (outcome === 'agreed' && hasAnswered && !isSuspect) this.#deliver(leader, verdict)
  }

  #checkAgreement(verdict: DigestVerdict, own: readonly Vote[]): void {
    if (this.isChangeAdopted) return
    const others = this.#cluster.ids.flatMap((id) => this.#received.get(keyOf(id, verdict)) ?? [])
    const votes = [...own, ...others].filter(({ member }) => member.start.isVoter)
    const changed = votes.filter(({ isChanged }) => isChanged)
    if (!this.#isMajority(changed)) return
    const fail = (reason: string): void => {
      const ids = changed.map(({ member }) => member.start.id).join()
      this.#fail('change-is-contained', `${ids} agree on a changed state at index ${verdict.index}, although ${reason}`)
    }
    const unchecked = changed.find(({ member }) => member.couldNoticeInReplay(member.start.state.changedAt))
    const established = changed.filter(({ isEstablished }) => isEstablished)
    const witness = this.#witnessAmong(votes, verdict.index)
    const objectors = votes.flatMap((vote) => vote.objectors)
    const silent = objectors.find((id) => !changed.some(({ member }) => member.start.id === id) && this.#isOriginal(id))
    if (unchecked !== undefined) fail(`the stored answer of ${unchecked.member.start.id} covers the change`)
    else if (this.#voterCount === 1) this.adopt('soleVoter')
    else if (this.#isMajority(established.filter(({ member }) => !member.hasForeignChange))) this.adopt('lateChange')
    else if (this.#isMajority(established)) this.adopt('copiedVote')
    else if (witness !== undefined) fail(`${witness} is an established voter with the acknowledged state`)
    else if (silent !== undefined) fail(`${silent} has not withdrawn its objection`)
    else this.adopt(objectors.length > 0 ? 'objectorUpgraded' : 'noWitness')
  }

  /** Returns an established voter with the acknowledged state that has answered, or that the leader had to wait for. */
  #witnessAmong(votes: readonly Vote[], index: LogIndex): NodeId | undefined {
    const isCalm = this.#cluster.nowMs - this.disturbedAtMs >= CALM_MS
    const running = [...this.#members.values()].filter(({ start }) => this.#cluster.process(start.id)?.isUp === true)
    const awaited = isCalm ? running.map((member) => voteOf(member, index)) : []
    const isWitness = ({ member, isChanged, isEstablished }: Vote): boolean =>
      member.start.isVoter && isEstablished && !isChanged
    return [...votes, ...awaited].find(isWitness)?.member.start.id
  }

  /** Whether the member's latest incarnation hasn't met the changed rule. */
  #isOriginal(id: NodeId): boolean {
    return this.#members.get(id)?.start.state.changedAt === 0
  }

  #isMajority(votes: readonly Vote[]): boolean {
    return 2 * votes.length > this.#voterCount
  }

  #fail(check: Check, problem: string): void {
    this.#cluster.invariants.fail(check, problem)
  }
}

function keyOf(id: NodeId, { term, index }: { readonly term: Term; readonly index: LogIndex }): string {
  return `${id} ${term} ${index}`
}

function voteOf(member: MemberRecord, index: LogIndex): Vote {
  const { changedAt } = member.start.state
  const { dispute } = member.contradiction ?? {}
  return {
    member,
    isChanged: changedAt > 0 && changedAt <= index,
    isEstablished: member.isEstablished,
    objectors: dispute?.objectors ?? [],
  }
}
