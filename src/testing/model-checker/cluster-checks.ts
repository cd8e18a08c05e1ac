// The cross-node invariants, checked incrementally after each step, and the history that they need.
import { hasQuorum } from '../../core/quorum.js'
import type { Term } from '../../core/types.js'
import { quorumSets } from './configurations.js'
import { type CommittedEntry, type History, NO_HISTORY } from './history.js'
import type { BrokenInvariant, Invariant } from './invariants.js'
import { nodeId } from './model.js'
import {
  checkDenied,
  checkLedOnce,
  type Holder,
  type SecondFailure,
  secondFailureOfElection,
} from './rollback-checks.js'
import type { Packet } from './packet.js'
import { LEASED_READ } from './node-run.js'
import { hasRolledBackDisk, type NodeFacts, type Tables, type Transition } from './tables.js'
import { versionMismatch } from './version-checks.js'

/** The effects of a step, other than the change to one node's state. */
interface StepDone {
  /** Position of the node that stepped. */
  readonly node: number
  readonly transition: Transition
  readonly isCrash: boolean
  /** Whether the step requested a membership change. */
  readonly isChange: boolean
  /** Id of the read that the step requested; 0 if none. */
  readonly read: number
}

/** Thrown when a cross-node invariant is violated. */
class Violation extends Error {
  readonly broken: BrokenInvariant

  constructor(invariant: Invariant, detail: string) {
    super(detail)
    this.broken = { invariant, detail }
  }
}

export class ClusterChecks {
  readonly #tables: Tables
  readonly #ignores: readonly Invariant[]
  readonly #admits: SecondFailure | undefined
  /** Cached log matching result for each pair of logs: the first index at which they wrongly differ, or 0. */
  readonly #mismatches = new Map<string, number>()

  constructor(tables: Tables, ignores: readonly Invariant[] = [], admits?: SecondFailure) {
    this.#tables = tables
    this.#ignores = ignores
    this.#admits = admits
  }

  /**
   * Checks the invariants after a step. Returns the id of the resulting history, or the violation. Returns null if the
   * run is abandoned because it combines a disk rollback with a second failure, which the core doesn't claim to
   * tolerate.
   * @param nodes - state id of each node after the step
   * @param packets - the packets in the network before the step
   */
  after(
    nodes: readonly number[],
    history: number,
    step: StepDone,
    packets: readonly number[],
  ): number | BrokenInvariant | null {
    const { transition } = step
    if (transition.broken !== null) return transition.broken
    const facts = nodes.map((node) => this.#tables.nodes[node] as NodeFacts)
    try {
      return this.#checked(facts, history, step, packets)
    } catch (error) {
      if (error instanceof Violation) return error.broken
      throw error
    }
  }

  #checked(facts: readonly NodeFacts[], historyId: number, step: StepDone, packets: readonly number[]): number | null {
    const before = this.#tables.histories[historyId] as History
    const stepped = facts[step.node] as NodeFacts
    const leaders = leadersAfter(before, stepped, step.node)
    // An old leader may commit using an acknowledgement sent before a disk rollback, after a newer leader has committed
    // a different entry. So first check whether the newer leader's election was legitimate.
    const mayCommitLate = step.transition.commits.length > 0 && facts.some(hasRolledBackDisk)
    if (mayCommitLate && !this.#checkLeaders(facts, committedAfter(NO_HISTORY, stepped, step))) return null
    const committed = committedAfter(before, stepped, step)
    const asked = askedAfter(before, step)
    if (stepped.isCandidate) this.#checkPreVotes(stepped, step.node, packets)
    for (const other of facts) if (other.log !== stepped.log) this.#checkMatching(other, stepped)
    if (this.#tables.hasVersions) for (const other of facts) checkVersions(other, stepped)
    if (!this.#checkLeaders(facts, committed)) return null
    if (facts.some(hasRolledBackDisk)) checkAfterRollback(facts)
    else this.#checkQuorum(facts, committed)
    const crashes = before.crashes + (step.isCrash ? 1 : 0)
    const changes = before.changes + (step.isChange ? 1 : 0)
    const isSame =
      leaders === before.leaders &&
      committed === before.committed &&
      asked === before.asked &&
      crashes === before.crashes &&
      changes === before.changes
    return isSame ? historyId : this.#tables.history({ crashes, changes, leaders, committed, asked })
  }

  /**
   * Checks Leader Completeness for all current leaders and all recorded past leaders. Returns false if the run is
   * abandoned because it combines a disk rollback with a second failure.
   */
  #checkLeaders(facts: readonly NodeFacts[], committed: readonly CommittedEntry[]): boolean {
    let areComplete = true
    for (const node of facts) {
      const { state } = node
      if (node.isLeader && !this.#checkCompleteness(node, facts, committed)) areComplete = false
      for (const { term, terms } of state.ghost.led) {
        if (!this.#checkCompleteness({ state, term, terms }, facts, committed)) areComplete = false
      }
    }
    return areComplete
  }

  /**
   * Checks that a leader holds every entry committed in an earlier term. Returns false, instead of throwing, if an
   * entry is missing because of a disk rollback combined with a second failure, which the core doesn't claim to
   * tolerate.
   */
  #checkCompleteness(leader: Holder, facts: readonly NodeFacts[], committed: readonly CommittedEntry[]): boolean {
    const { term, terms, state } = leader
    let isComplete = true
    committed.forEach((entry, at) => {
      if (entry.inTerm >= term || terms[at] === entry.term) return
      isComplete = false
      const failure = secondFailureOfElection(facts, { leader, index: at + 1, entry })
      if (failure !== null && failure !== this.#admits) return
      const detail = `${nodeId(state.node)} leads term ${term} without entry ${at + 1} of term ${entry.term}, committed in term ${entry.inTerm}`
      throw new Violation('leader completeness', detail)
    })
    return isComplete
  }

  /**
   * Checks that, as long as no disk was rolled back, each committed entry is durable on the quorum that committed it.
   */
  #checkQuorum(facts: readonly NodeFacts[], committed: readonly CommittedEntry[]): void {
    const invariant = 'committed is durable on a quorum'
    if (this.#ignores.includes(invariant)) return
    committed.forEach(({ term, incoming, outgoing }, at) => {
      let holders = 0
      facts.forEach(({ durableTerms }, node) => {
        if (durableTerms[at] === term) holders |= 1 << node
      })
      if (isMajority(incoming, holders) && isMajority(outgoing, holders)) return
      const count = `${sizeOf(holders)} of ${facts.length}`
      throw new Violation(invariant, `entry ${at + 1} of term ${term} is committed, and durable on ${count}`)
    })
  }

  /** Checks that two logs with an entry of the same index and term agree on all preceding entries. */
  #checkMatching(one: NodeFacts, other: NodeFacts): void {
    const pair = `${one.log} ${other.log}`
    const mismatch = this.#mismatches.getOrInsertComputed(pair, () => mismatchOf(one.terms, other.terms))
    if (mismatch === 0) return
    const detail = `[${one.terms.join(' ')}] and [${other.terms.join(' ')}] differ at ${mismatch} and agree after it`
    throw new Violation('log matching', detail)
  }

  /** Checks that a candidate has pre-votes from a quorum. Skipped in models that don't send pre-votes. */
  #checkPreVotes(candidate: NodeFacts, node: number, packets: readonly number[]): void {
    if (!this.#tables.hasPreVotes || candidate.state.core.persistedHardState.currentTerm === candidate.term) return
    // A node that received TimeoutNow needs no pre-votes.
    const isTimeoutNow = ({ to, message }: Packet): boolean => to === node && message.type === 'timeoutNow'
    if (packets.some((packetId) => isTimeoutNow(this.#tables.packets[packetId] as Packet))) return
    const granted = new Set([nodeId(node)])
    for (const packetId of packets) {
      const packet = this.#tables.packets[packetId]
      if (packet?.message.type !== 'preVoteResponse' || packet.to !== node) continue
      if (packet.message.voteGranted && packet.message.term === candidate.term) granted.add(nodeId(packet.from))
    }
    if (hasQuorum(candidate.state.core.quorum, granted)) return
    const detail = `${nodeId(node)} campaigns in term ${candidate.term}, and ${granted.size} would vote for it`
    throw new Violation('a candidate asked a quorum first', detail)
  }
}

/** Checks that two nodes have committed the same state machine version at each index. */
function checkVersions({ state: one }: NodeFacts, { state: other }: NodeFacts): void {
  const index = versionMismatch(one.core, other.core)
  if (index === 0) return
  const detail = `${nodeId(one.node)} and ${nodeId(other.node)} committed different versions at ${index}`
  throw new Violation('one version at each index', detail)
}

function leadersAfter({ leaders }: History, { isLeader, term }: NodeFacts, node: number): History['leaders'] {
  if (!isLeader || leaders[term - 1] === node) return leaders
  const earlier = leaders[term - 1] ?? -1
  if (earlier >= 0) {
    throw new Violation('election safety', `${nodeId(node)} and ${nodeId(earlier)} both led term ${term}`)
  }
  const all = leaders.slice()
  while (all.length < term) all.push(-1)
  all[term - 1] = node
  return all
}

function committedAfter({ committed }: History, facts: NodeFacts, step: StepDone): History['committed'] {
  const { commitIndex, terms } = facts
  const { commits } = step.transition
  for (let at = 0; at < Math.min(commitIndex, committed.length); at++) {
    if (committed[at]?.term === terms[at]) continue
    const detail = `${nodeId(step.node)} commits entry ${at + 1} of term ${terms[at]}, which is of term ${committed[at]?.term}`
    throw new Violation('state machine safety', detail)
  }
  if (commitIndex <= committed.length) return committed
  const all = committed.slice()
  for (let at = committed.length; at < commitIndex; at++) {
    const quorum = commits.find(({ index }) => index > at)?.quorum ?? facts.state.core.quorum
    all.push({ term: terms[at] as Term, inTerm: facts.term, ...quorumSets(quorum) })
  }
  return all
}

function checkAfterRollback(facts: readonly NodeFacts[]): void {
  for (const node of facts) {
    const broken = checkLedOnce(node) ?? checkDenied(facts, node)
    if (broken !== null) throw new Violation(broken.invariant, broken.detail)
  }
}

function askedAfter({ asked, committed }: History, { read, transition }: StepDone): History['asked'] {
  if (read === 0 && transition.reads.length === 0) return asked
  const after = asked.slice()
  if (read > 0) after.push(committed.length)
  for (const outcome of transition.reads) {
    const isLeaseRead = outcome.id === LEASED_READ
    const mustSee = isLeaseRead ? committed.length : (after[outcome.id - 1] ?? -1)
    if (outcome.type === 'ready' && outcome.readIndex < mustSee) {
      const detail = `read ${outcome.id} is answered with ${outcome.readIndex}, and ${mustSee} was committed when it was asked`
      throw new Violation('reads are linearizable', detail)
    }
    if (!isLeaseRead) after[outcome.id - 1] = -1
  }
  return after
}

/** Returns the first index at which two logs differ although they agree at a later index; 0 if there is none. */
function mismatchOf(one: readonly Term[], other: readonly Term[]): number {
  let first = 0
  for (let at = 0; at < Math.min(one.length, other.length); at++) {
    const agrees = one[at] === other[at]
    if (!agrees && first === 0) first = at + 1
    if (agrees && first > 0) return first
  }
  return 0
}

/** Returns whether more than half of the voters are among the holders. True for an empty set of voters. */
function isMajority(voters: number, holders: number): boolean {
  return voters === 0 || 2 * sizeOf(voters & holders) > sizeOf(voters)
}

function sizeOf(set: number): number {
  let size = 0
  for (let left = set; left !== 0; left &= left - 1) size += 1
  return size
}
