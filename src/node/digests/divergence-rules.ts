// The rules for members whose states differ: how a leader evaluates a comparison, what a member does with its verdict,
// and what it must reproduce at its next start. Pure functions; the other files of this folder do the I/O.
//
// A member is *starting* until it has agreed with a majority once, and *established* from then on. A starting member has
// rebuilt its state with a program that may be new, while an established one holds what clients were told. So starting
// members never outvote an established voter. They only break a tie between established voters that differ in the record
// of transactions: a skip shows that one of those is wrong, and a replay of the effects shows which.
import type { Dispute, DigestVerdict, Standing } from '../../core/digest-messages.js'
import { hasQuorum, isVoter, type Quorum } from '../../core/quorum.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import { groupsOf } from './divergence.js'
import type { Hashes } from './state-hashes.js'

/** How long a leader waits for answers, in election timeouts. It waits longer while voters that it needs advance. */
export const ANSWER_TIMEOUTS = 2.5
/** How long a starting member that has caught up waits for its first verdict, in election timeouts. */
export const STARTUP_TIMEOUTS = 6
/** Interval between two comparisons while a running member is contradicted, in election timeouts. */
export const DISPUTE_TIMEOUTS = 4

export type Outcome = DigestVerdict['outcome']

/** A member's state at one index. Two members are compared only by the keys that both have. */
export interface Answer {
  readonly hashes: Hashes
  readonly standing: Standing
}

/** What a leader knows about one comparison. */
export interface Ballot {
  readonly answers: ReadonlyMap<NodeId, Answer>
  readonly members: readonly NodeId[]
  readonly quorum: Quorum
  /** The latest unresolved dispute of an earlier comparison; null if there is none. */
  readonly earlier: Dispute | null
  /** The key of the record of transactions, if the state has one. */
  readonly recordKey?: number | null
}

export interface Evaluation {
  /** A member without an outcome waits for a later answer or comparison: silence is no agreement. */
  readonly outcomes: ReadonlyMap<NodeId, Outcome>
  /** The hashes that a majority of the voters share. */
  readonly majority: Hashes
  /** The keys in which the answers differ. */
  readonly differingKeys: readonly number[]
  /** The members that must agree again before the difference, which may be an earlier one, is resolved. */
  readonly suspects: readonly NodeId[]
  /** The established voters that have contradicted another voter, without a majority to settle it. */
  readonly objectors: readonly NodeId[]
  /** Whether every member is contradicted, because no state has a majority that may outvote the others. */
  readonly isSplit: boolean
}

type Group = readonly NodeId[]

export function hasMajorityAnswered({ answers, quorum }: Pick<Ballot, 'answers' | 'quorum'>): boolean {
  return hasQuorum(quorum, new Set(answers.keys()))
}

/** Whether all voters among these members have answered. */
export function haveVotersAnswered({ answers, quorum }: Ballot, ids: readonly NodeId[]): boolean {
  return ids.every((id) => answers.has(id) || !isVoter(quorum, id))
}

/**
 * Whether a comparison may be evaluated before its deadline. A majority that needs starting members isn't enough,
 * because an established voter that answers a moment later may contradict it.
 * @param awaited - the members that are up, and so will probably answer
 */
export function isConclusive(ballot: Ballot, awaited: readonly NodeId[]): boolean {
  if (haveVotersAnswered(ballot, awaited)) return true
  const { answers, quorum } = ballot
  const established = [...answers].filter(([, { standing }]) => standing === 'established').map(([id]) => id)
  return hasQuorum(quorum, new Set(established)) && differencesOf(answers).size === 0
}

/** Decides each member's outcome. */
export function evaluate(ballot: Ballot): Evaluation {
  const { answers, members, quorum, earlier } = ballot
  const differences = differencesOf(answers)
  const differingKeys = [...differences.keys()]
  const [, recordGroups = []] = differences.entries().find(([key]) => key === ballot.recordKey) ?? []
  const votes = new Votes(ballot, recordGroups)
  const { outvoted, contradicted, isSplit } = votes.count([...differences.values()])
  const uncontested = [...answers.keys()].filter((id) => !outvoted.has(id) && !contradicted.has(id))
  const agreeing = uncontested.filter((id) => answers.get(id)?.standing !== 'partial')
  const remaining = votes.remainingObjectors(agreeing)
  const involved = [...differences.values()].flat(2).filter((id) => votes.isProtected(id))
  const objectors = union(involved, remaining)
  const earlierSuspects = earlier?.suspects.filter((id) => members.includes(id)) ?? []

  if (isSplit || (remaining.length > 0 && earlier?.isSplit === true)) {
    const outcomes = outcomesFor(members, 'contradicted')
    return { outcomes, majority: new Map(), differingKeys, suspects: objectors, objectors, isSplit: true }
  }
  if (remaining.length > 0) {
    // The objection holds against each member that has yet to agree with a majority.
    const waiting = [...answers.keys()].filter((id) => !votes.isEstablished(id) || !uncontested.includes(id))
    const outcomes = outcomesFor(waiting, 'contradicted')
    const suspects = union(earlierSuspects, waiting)
    return { outcomes, majority: new Map(), differingKeys, suspects, objectors: remaining, isSplit: false }
  }
  const hasMajority = votes.isMajority(agreeing)
  const isVoterContradicted = [...contradicted].some((id) => isVoter(quorum, id))
  return {
    outcomes: new Map([
      ...outcomesFor(hasMajority ? agreeing : [], 'agreed'),
      ...outcomesFor([...contradicted], 'contradicted'),
      ...outcomesFor([...outvoted], 'outvoted'),
    ]),
    majority: votes.majorityAmong(uncontested),
    differingKeys,
    suspects: union(
      [...outvoted, ...contradicted],
      earlierSuspects.filter((id) => !agreeing.includes(id)),
    ),
    objectors: isVoterContradicted && !hasMajority ? objectors : [],
    isSplit: false,
  }
}

/** Returns the hash of the record of transactions if a majority shares it, whatever else those members differ in. */
export function majorityRecordOf({ answers, quorum, recordKey = null }: Ballot): Hashes {
  if (recordKey === null) return new Map()
  const idsByHash = Map.groupBy(answers.keys(), (id) => answers.get(id)?.hashes.get(recordKey))
  const [hash] = idsByHash.entries().find(([, ids]) => hasQuorum(quorum, new Set(ids))) ?? []
  return new Map(hash === undefined ? [] : [[recordKey, hash]])
}

function outcomesFor(ids: Group, outcome: Outcome): Map<NodeId, Outcome> {
  return new Map(ids.map((id) => [id, outcome]))
}

function union(some: Group, others: Group): Group {
  return [...new Set([...some, ...others])]
}

/** Counts the votes of one comparison. */
class Votes {
  readonly #ballot: Ballot
  /** Whether protected voters differ in the record of transactions. Another member's record says nothing about them. */
  readonly #doRecordsDiffer: boolean

  /** @param recordGroups - the members grouped by their record of transactions; empty if all have the same */
  constructor(ballot: Ballot, recordGroups: readonly Group[]) {
    this.#ballot = ballot
    this.#doRecordsDiffer = recordGroups.filter((group) => group.some((id) => this.isProtected(id))).length > 1
  }

  /** @param differences - for each key in which members differ, those members grouped by their hash */
  count(differences: readonly (readonly Group[])[]): {
    readonly outvoted: ReadonlySet<NodeId>
    readonly contradicted: ReadonlySet<NodeId>
    readonly isSplit: boolean
  } {
    const outvoted = new Set<NodeId>()
    const contradicted = new Set<NodeId>()
    const winners: Group[] = []
    let isSplit = false
    for (const groups of differences) {
      const winner = groups.find((group) => this.isMajority(group))
      if (winner === undefined) {
        isSplit ||= groups.filter((group) => group.some((id) => this.isProtected(id))).length > 1
        for (const id of this.#contradictedIn(groups)) contradicted.add(id)
      } else {
        winners.push(winner)
        for (const id of groups.flat()) if (!winner.includes(id)) outvoted.add(id)
      }
    }
    // Each field may have another majority, while no whole state has one.
    const remaining = winners.map((group) => group.filter((id) => !outvoted.has(id) && !contradicted.has(id)))
    if ([...outvoted].some((id) => this.isProtected(id))) {
      isSplit ||= !remaining.every((group) => this.mayOutvoteProtected(group))
    }
    if (remaining.every((group) => this.isMajority(group))) return { outvoted, contradicted, isSplit }
    return { outvoted: new Set(), contradicted: new Set([...contradicted, ...outvoted]), isSplit }
  }

  isMajority(ids: Group): boolean {
    return hasQuorum(this.#ballot.quorum, new Set(ids))
  }

  mayOutvoteProtected(ids: Group): boolean {
    const established = ids.filter((id) => this.isEstablished(id))
    if (!this.#doRecordsDiffer) return this.isMajority(established)
    return this.isMajority(ids) && established.some((id) => isVoter(this.#ballot.quorum, id))
  }

  /** Whether only established voters may outvote this member. An objector keeps that right if it restarts. */
  isProtected(id: NodeId): boolean {
    const { quorum, earlier } = this.#ballot
    return isVoter(quorum, id) && (this.isEstablished(id) || earlier?.objectors.includes(id) === true)
  }

  /**
   * Returns the earlier objectors whose objection stands against these members. A voter that falls silent hasn't
   * withdrawn it, and may hold the only state that clients have seen.
   */
  remainingObjectors(agreeing: Group): Group {
    const { quorum, earlier } = this.#ballot
    if (earlier === null || this.mayOutvoteProtected(agreeing)) return []
    const objectors = earlier.objectors.filter((id) => isVoter(quorum, id))
    // Except in a split, the objectors had one state, so any of them that still has it speaks for all.
    const isRepresented = !earlier.isSplit && objectors.some((id) => agreeing.includes(id) && this.isEstablished(id))
    return isRepresented ? [] : objectors.filter((id) => !agreeing.includes(id))
  }

  /** Returns the hashes that a majority of the voters has among these members, which agree with each other. */
  majorityAmong(ids: Group): Hashes {
    const hashesOf = (id: NodeId): Hashes => this.#ballot.answers.get(id)?.hashes ?? new Map()
    const all: Hashes = new Map()
    for (const id of ids) for (const [key, hash] of hashesOf(id)) all.set(key, hash)
    return new Map([...all].filter(([key]) => this.isMajority(ids.filter((id) => hashesOf(id).has(key)))))
  }

  /** Without a majority, a group is contradicted unless it has a more senior member than every other group. */
  #contradictedIn(groups: readonly Group[]): Group {
    const seniorityOf = (id: NodeId): number => (this.isProtected(id) ? 2 : Number(this.isEstablished(id)))
    const ranks = groups.map((group) => Math.max(...group.map(seniorityOf)))
    const highest = Math.max(...ranks)
    const senior = groups.filter((_, at) => ranks[at] === highest)
    return groups.filter((group) => senior.length > 1 || group !== senior[0]).flat()
  }

  isEstablished(id: NodeId): boolean {
    return this.#ballot.answers.get(id)?.standing === 'established'
  }
}

/** Returns each key in which the answers differ, with the members that have it, grouped by their hash. */
function differencesOf(answers: Ballot['answers']): Map<number, readonly Group[]> {
  const byKey = new Map<number, Map<NodeId, number>>()
  for (const [id, { hashes }] of answers) {
    for (const [key, hash] of hashes) byKey.set(key, (byKey.get(key) ?? new Map<NodeId, number>()).set(id, hash))
  }
  const differing = [...byKey].filter(([, holders]) => new Set(holders.values()).size > 1)
  return new Map(differing.map(([key, holders]) => [key, groupsOf(holders)]))
}

/** Whether a member's state isn't compared: it has no digest and no plain state, or abstains. */
export function hasNothingToCompare({ hashes, standing }: Answer): boolean {
  return hashes.size === 0 && standing !== 'partial'
}

/**
 * Decides whether a learner that has answered may get a vote; null if this comparison can't tell. While no state has a
 * majority, the leader's counts, because a repair replaces the other members' states by it.
 */
export function promotionOf(
  id: NodeId,
  { ballot, evaluation, leader }: { readonly ballot: Ballot; readonly evaluation: Evaluation; readonly leader: NodeId },
): 'agrees' | 'differs' | null {
  const outcome = evaluation.outcomes.get(id)
  if (outcome === 'agreed') return 'agrees'
  if (outcome === 'outvoted') return 'differs'
  const { answers, quorum } = ballot
  const own = answers.get(id)
  const leaders = answers.get(leader)
  if (own === undefined || leaders === undefined || evaluation.outcomes.get(leader) === 'outvoted') return null
  if (conflictingKeys(own.hashes, { hashes: [...leaders.hashes] }).length > 0) return 'differs'
  if (own.standing !== 'partial') return 'agrees'
  // Its digest fails. That is no reason to refuse it while the voters' digests fail too.
  const voters = [...answers].filter(([each]) => isVoter(quorum, each))
  const whole = voters.filter(([, { standing }]) => standing !== 'partial').map(([each]) => each)
  return whole.length < voters.length && !hasQuorum(quorum, new Set(whole)) ? 'agrees' : null
}

/** Returns the keys that both have, with different hashes. */
export function conflictingKeys(own: Hashes, { hashes }: Pick<DigestVerdict, 'hashes'>): readonly number[] {
  return hashes.filter(([key, hash]) => (own.get(key) ?? hash) !== hash).map(([key]) => key)
}

/**
 * What a member may do.
 * - `replaying`: it hasn't reached the index of its stored answer. It serves nothing, and takes no snapshot.
 * - `starting`: it holds back proposals, non-local reads, readiness and automatic snapshots.
 * - `contradicted`: likewise, but it refuses those calls, and waits without a limit.
 * - `outvoted`: it is about to stop.
 */
export type Phase = 'replaying' | 'starting' | 'serving' | 'contradicted' | 'outvoted'

/**
 * Returns the outcome of a verdict for this member; null if the verdict is about another state than the member's, such
 * as the one before its restart.
 * @param own - the member's latest answer
 */
export function outcomeOf(
  verdict: Pick<DigestVerdict, 'index' | 'outcome' | 'hashes'>,
  own: { readonly index: LogIndex; readonly hashes: Hashes } | null,
): Outcome | null {
  // In a split, a member is contradicted even if it hasn't answered.
  if (verdict.outcome === 'contradicted') return verdict.outcome
  if (own?.index !== verdict.index) return null
  const differs = conflictingKeys(own.hashes, verdict).length > 0
  return differs === (verdict.outcome === 'outvoted') ? verdict.outcome : null
}

export function phaseAfterVerdict(phase: Phase, outcome: Outcome): Phase {
  if (phase === 'replaying' || phase === 'outvoted') return phase
  return outcome === 'agreed' ? 'serving' : outcome
}

/** The circumstances of a member that has caught up and waits for a verdict. */
export interface Wait {
  readonly isSoleMember: boolean
  /** Whether its state has nothing to compare. */
  readonly isFutile: boolean
  /** Election timeouts since it caught up. */
  readonly timeoutCount: number
}

export function phaseAfterWait(phase: Phase, { isSoleMember, isFutile, timeoutCount }: Wait): Phase {
  if (phase === 'contradicted') return isSoleMember ? 'serving' : phase
  const isOver = isSoleMember || isFutile || timeoutCount >= STARTUP_TIMEOUTS
  return phase === 'starting' && isOver ? 'serving' : phase
}

/** The majority's last answer, as a member stores it. */
export interface AgreedState extends Pick<DigestVerdict, 'index' | 'hashes'> {
  /** Set if the member was outvoted: in `hashes`, or only in a window, which a replay doesn't check. */
  readonly outvotedIn?: 'hashes' | 'window' | undefined
}

/**
 * Decides whether a starting member checks its replay against its stored answer. If it can't, it has no way to show that
 * it no longer differs, so an outvoted member stays off.
 * @param restoredIndex - the highest index that its snapshot or a state on disk contains
 */
export function replayPlanOf(
  { index, outvotedIn }: AgreedState,
  { restoredIndex, isInLog }: { readonly restoredIndex: LogIndex; readonly isInLog: boolean },
): 'check' | 'skip' | 'refuse' {
  if (isInLog && restoredIndex <= index && outvotedIn !== 'window') return 'check'
  return outvotedIn === undefined ? 'skip' : 'refuse'
}
