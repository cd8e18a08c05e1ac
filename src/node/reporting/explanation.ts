// The `explanation` of a status: what a node that can't serve is waiting for.
import { findMember } from '../../core/configuration.js'
import { commitsWithout, peersWithoutEntries } from '../../core/large-messages.js'
import { isVoter } from '../../core/quorum.js'
import type { CoreView } from '../../core/state.js'
import type { Configuration, NodeId } from '../../core/types.js'
import { rejoinAdvice } from '../bootstrap/bootstrap.js'
import { VOTE_RESPONSE_TIMEOUTS } from '../peers/peers.js'
import { RULES } from '../../core/rules.js'
import { successorOf } from '../../core/storage-stall.js'
import type { SuccessorContext } from '../../core/successor.js'
import { oneLine } from '../../base/values.js'
import { LARGE_MESSAGES_ADVICE, largeMessagesText } from './large-message-text.js'
import {
  DIVERGENCE_ADVICE,
  DIVERGENCE_GUIDE,
  divergenceText,
  isReplayDifference,
  skipText,
} from '../failures/divergence-text.js'
import { spaceText } from '../free-space/space-status.js'
import { standstillText } from './rollback-text.js'
import { explainSnapshot } from './snapshot-explanation.js'
import { isQuorumOk, memberOf, type StatusFacts } from './status-facts.js'

/** Returns the sanitized explanation. It contains member names and addresses that came from other nodes. */
export function explanationOf(state: CoreView, facts: StatusFacts, configuration: Configuration | null): string | null {
  const explanation = explain(state, facts, configuration)
  return explanation === null ? null : oneLine(explanation)
}

function explain(state: CoreView, facts: StatusFacts, configuration: Configuration | null): string | null {
  const { options, settings, diskSpace } = facts
  if (facts.digests.refusal !== null) return `${facts.digests.refusal}.`
  if (diskSpace?.level === 'full') return `${spaceText(options.id, diskSpace)}; ${diskSpace.advice}.`
  const hint = facts.lastRefusal === null ? '' : ` Last refused peer: ${facts.lastRefusal}`
  const stall = explainStall(state, { id: options.id, settings, now: facts.now })
  const stuck = explainApplyStall(state, facts)
  // If a write or an apply has stalled, report the stall rather than the snapshot installation that is waiting for it.
  const snapshot = (stall ?? stuck) === null ? explainSnapshot(state, facts, isQuorumOk(state, facts)) : null
  if (snapshot !== null) return snapshot
  if (facts.bootstrapExplanation !== null) return `${facts.bootstrapExplanation}.${hint}`
  if (configuration === null && state.leaderId !== null) {
    return `This node is being added by the leader '${state.leaderId}', and waits for the entries that name the members.${hint}`
  }
  if (configuration === null) {
    return `This node has no configuration: it waits to be added to a cluster, or to be given a bootstrap list. ${rejoinAdvice(options)}.${hint}`
  }
  if (stall !== null) return stall
  if (state.leaderId === null) return `${stuck === null ? '' : `${stuck} `}${explainLeaderless(state, facts, hint)}`
  if (findMember(configuration, options.id) === null) return 'This node is not a member of the configuration it knows.'
  if (!isQuorumOk(state, facts)) {
    const within = `within ${settings.electionTimeoutMs} ms`
    if (state.role === 'leader') return `This leader heard no quorum of ${votersText(state)} ${within}.${hint}`
    // A non-voter never starts an election.
    return isVoter(state.quorum, options.id)
      ? `The leader '${state.leaderId}' was not heard ${within}: an election will start soon.${hint}`
      : `The leader '${state.leaderId}' was not heard ${within}, and ${explainNoVote(state, facts)}${hint}`
  }
  if (stuck !== null) return stuck
  const lost = explainLostEntries(state, facts)
  if (lost !== null) return lost
  if (facts.isReady) return explainComparison(state, facts)
  return explainUnready(state, facts, hint)
}

/** Explains why a member that is in contact with its cluster can't serve a linearizable read yet. */
function explainUnready(state: CoreView, { appliedIndex }: StatusFacts, hint: string): string {
  if (state.role === 'leader' && state.commitIndex < state.termFirstIndex) {
    return `This leader waits for a quorum of ${votersText(state)} to commit the first entry of term ${state.currentTerm}.${hint}`
  }
  const commitIndex = Math.max(state.commitIndex, state.knownCommitIndex)
  if (appliedIndex < commitIndex) {
    return `This node is catching up: it has applied ${appliedIndex} of ${commitIndex} entries that it knows to be committed.`
  }
  return state.role === 'leader'
    ? `This leader has applied every committed entry, and waits for a quorum of ${votersText(state)} to confirm that it still leads.`
    : `This node has applied every entry that it knows to be committed, and waits for the leader '${state.leaderId}' to confirm that it is up to date.`
}

function explainLeaderless(state: CoreView, facts: StatusFacts, hint: string): string {
  const { options, standstill } = facts
  if (standstill) return `No leader is known. ${standstillText(standstill)}.${explainUnreached(state, facts)}${hint}`
  if (!state.quorum.incoming.includes(options.id)) {
    return `No leader is known, and ${explainNoVote(state, facts)}${hint}`
  }
  if (state.role === 'follower') {
    return `No leader is known: this node waits for one, or for its own election timeout.${hint}`
  }
  // Suggest that this node was removed from the cluster only if it has been a pre-candidate for a long time. Missing
  // votes are normal at the start of an election, and a full candidate has already won the pre-vote.
  const askedMs = state.role === 'preCandidate' ? facts.now - (facts.leaderlessSince ?? facts.now) : 0
  const asked = askedMs >= VOTE_RESPONSE_TIMEOUTS * facts.settings.electionTimeoutMs ? facts.longConnected : []
  const deaf = asked.filter((id) => state.quorum.incoming.includes(id) && !state.roundVotes.has(id))
  const others = deaf.map((id) => `'${id}'`).join(', ')
  const removed =
    deaf.length === 0
      ? ''
      : ` ${others} can be reached and did not agree: this node may have been removed from the cluster, ask ${deaf.length === 1 ? 'it' : 'them'} for the members. If it is still a member, it may lack committed entries. Diagnose the cluster before you restart any node.`
  const away = explainUnreached(state, facts)
  const votes = `${state.roundVotes.size} of ${state.quorum.incoming.length} voters agreed so far`
  return state.role === 'preCandidate'
    ? `No leader is known: this node asks whether it could win an election of term ${state.currentTerm + 1}; ${votes}.${away}${removed}${hint}`
    : `No leader is known: this node is a candidate in term ${state.currentTerm}; ${votes}.${away}${hint}`
}

function explainNoVote(state: CoreView, facts: StatusFacts): string {
  return `this node is not a voter: it waits for ${votersText(state)}.${explainUnreached(state, facts)}`
}

/** Lists the voters that this node isn't connected to, with their last known addresses. */
function explainUnreached(state: CoreView, { options, connected, digests }: StatusFacts): string {
  const away = votersOf(state).filter((id) => id !== options.id && !connected.includes(id))
  if (away.length === 0) return ''
  const places = away.map((id) => `'${id}' (last known at ${memberOf(state, id).address})`).join(', ')
  if (digests.divergence !== null && !isReplayDifference(digests.divergence)) {
    return ` It has no connection to ${places}. ${divergenceText(digests.divergence)} ${DIVERGENCE_ADVICE}.`
  }
  return ` It has no connection to ${places}: start any that are not running, and tell this node where they are if they have moved.`
}

function votersText(state: CoreView): string {
  return `the voters ${votersOf(state).join(', ')}`
}

/** Returns the incoming and outgoing voters. Outgoing voters are needed until the joint consensus ends. */
function votersOf({ quorum }: CoreView): readonly NodeId[] {
  return [...new Set([...quorum.incoming, ...quorum.outgoing])]
}

interface StallFacts {
  readonly id: NodeId
  readonly settings: SuccessorContext['options']
}

/** Whether this leader keeps its leadership despite its slow disk, because no other voter is a better choice. */
export function hasNoSuccessor(state: CoreView, { settings }: StallFacts): boolean {
  return state.transfer === null && successorOf({ state, options: settings, rules: RULES }) === null
}

/** Explains that this leader can't commit because its entries aren't being delivered; null if they reach a quorum. */
function explainLostEntries(state: CoreView, facts: StatusFacts): string | null {
  const { id } = facts.options
  const peers = peersWithoutEntries(state, facts.settings.electionTimeoutMs)
  const options = { id, electionTimeoutMs: facts.settings.electionTimeoutMs }
  if (peers.length === 0 || commitsWithout({ state, options, rules: RULES }, peers)) return null
  return `${largeMessagesText(id, peers)} Nothing is committed. This leader transfers leadership if the others can elect one of them. ${LARGE_MESSAGES_ADVICE}`
}

/** Explains what the comparison of states means for a node that has caught up; null if nothing. */
function explainComparison(state: CoreView, { digests, options }: StatusFacts): string | null {
  const { phase, divergence, outvotedAt, unconfirmedSkip = null } = digests
  if (unconfirmedSkip !== null) {
    return `${skipText(unconfirmedSkip)}. This node waits until a comparison shows that a majority of the voters has skipped them too.`
  }
  if (phase !== 'serving') {
    return "This node has caught up, and waits until its state has been compared with the others'."
  }
  // Applications may treat an explanation as ill health, which only their own digest should cause on a node that serves.
  if (
    state.role === 'leader' &&
    divergence !== null &&
    divergence.fields === undefined &&
    !isReplayDifference(divergence)
  ) {
    return divergenceText(divergence)
  }
  if (outvotedAt === 0) return null
  return `At index ${outvotedAt} a majority had a different state from '${options.id}': the members run different code, or the state machine is not deterministic. See ${DIVERGENCE_GUIDE}.`
}

/** Explains how this node responds to a stalled apply; null if there is no stall. */
function explainApplyStall(state: CoreView, { applyStall, options }: StatusFacts): string | null {
  if (applyStall === null) return null
  const stall = `${applyStall.charAt(0).toUpperCase()}${applyStall.slice(1)}.`
  if (state.role !== 'leader') {
    return `${stall} Until that ends this node answers no calls, and leaves elections to others where it can.`
  }
  const hasOthers = state.quorum.incoming.some((id) => id !== options.id)
  return hasOthers
    ? `${stall} This leader asks the other voters to take over, and remains the leader if they are stuck too.`
    : `${stall} This node remains the leader, because it is the only voter.`
}

/** Explains how this node responds to a stalled write; null if there is no stall. */
function explainStall(state: CoreView, facts: StallFacts & { readonly now: number }): string | null {
  const { since } = state.storageStall
  if (since === null) return null
  const write = `A log write has been in progress for ${Math.round(facts.now - since)} ms: the disk of this node hangs or is slow.`
  if (state.role !== 'leader') {
    return `${write} Until it ends the node acknowledges nothing and does not start an election.`
  }
  if (!hasNoSuccessor(state, facts)) return `${write} This leader transfers leadership to a voter whose disk is faster.`
  const why = state.quorum.incoming.some((id) => id !== facts.id)
    ? 'it hears no voter that has space and holds more of the log durably than itself, or no quorum without itself'
    : 'it is the only voter'
  return `${write} This node remains the leader, because no other node can take over: ${why}.`
}
