// Narrates trace steps in plain language. Each sentence explains which node did what and why, for readers who are new
// to Raft.
import type { NodeId } from 'helios-raft/core'
import type { StateView } from '../../../dist/testing/trace/format.js'
import { faultText } from './fault-text.js'
import { LOG_DESCRIBERS } from './log-narration.js'
import type { Narration } from './moment.js'
import {
  detail,
  type Fields,
  list,
  major,
  number,
  stateOf,
  type StepContext,
  type StepDescriber,
} from './step-context.js'

const DESCRIBERS: Readonly<Record<string, StepDescriber>> = {
  ...LOG_DESCRIBERS,
  start: (context) =>
    number(context.body, 'incarnation') > 1
      ? restart(context)
      : detail('plain', `${context.id} starts, and waits to hear from a leader.`),
  restart,
  failed: ({ id }) => major('trouble', `${id} detects a broken rule and stops itself.`),
  stop: ({ id }) => detail('plain', `${id} stops.`),
  pause: ({ id }) => major('trouble', `${id} is frozen and processes nothing.`),
  resume: ({ id }) => major('plain', `${id} resumes.`),
  impatience: ({ id }) => detail('scene', `The clock of ${id} jumps ahead to its election timeout.`),
  timeoutSkipped: ({ id }) => major('plain', `${id} can’t time out yet: it is still writing its own vote to disk.`),
  becomePreCandidate: preCandidate,
  becomeCandidate: ({ id, body }) =>
    major(
      'vote',
      `${id} starts an election for term ${number(body, 'term')}, votes for itself and asks the others for their votes.`,
    ),
  becomeLeader: leader,
  becomeFollower: follower,
  send: message,
  note: ({ body }) => major('scene', String(body['text'])),
  fault: ({ body, cuts }) => faultText(body['fault'] as Fields, cuts),
}

/** Returns the narration for a step; empty for steps that only interest experts. */
export function narrate(context: StepContext): readonly Narration[] {
  const told = Object.hasOwn(DESCRIBERS, context.body.step) ? DESCRIBERS[context.body.step]?.(context) : null
  return told === null || told === undefined ? [] : [told].flat()
}

function restart({ id, hasBug }: StepContext): Narration {
  return major('plain', hasBug ? `${id} restarts.` : `${id} restarts with the term, vote and log from its disk.`)
}

function preCandidate({ id, atMs, body, cause, before }: StepContext): Narration {
  const { from, message } = (cause['event'] ?? {}) as { readonly from?: NodeId; readonly message?: Fields }
  // The trace also reports a new round of pre-votes when a node abandons its round for a rival.
  if (message?.['type'] === 'preVote') {
    return major('vote', `${id} hears that ${from} is asking too, and gives way to avoid a split vote.`)
  }
  const next = number(body, 'term') + 1
  const quiet = Math.round(atMs - before.heardAt)
  return major(
    'vote',
    `${id} has not heard from a leader for ${quiet} ms, and asks whether the others would elect it in term ${next}.`,
  )
}

function leader({ id, body, nodes }: StepContext): Narration {
  const state = stateOf(body)
  const votes = list(state?.grants ?? [])
  const count = `${state?.grants.length ?? 0} of ${state?.voters.length ?? nodes.size}`
  return major('leader', `${id} leads term ${number(body, 'term')}: ${votes} voted for it, ${count}.`)
}

function follower({ id, body, before }: StepContext): Narration | null {
  const reason = String(body['reason'])
  const term = number(body, 'term')
  const leaderId = stateOf(body)?.leaderId ?? null
  if (body['previous'] === 'leader') {
    const why = reason.includes('quorum')
      ? 'can no longer reach a majority'
      : `learns of term ${term}, which is newer than its own`
    return major('trouble', `${id} ${why}, and steps down.`)
  }
  if (body['previous'] === 'follower') {
    return term > (before.state?.currentTerm ?? 0) ? detail('plain', `${id} moves to term ${term}.`) : null
  }
  if (leaderId !== null) return detail('plain', `${id} learns that ${leaderId} leads term ${term}, and follows it.`)
  return detail('plain', `${id} learns of term ${term}, and gives up its own election.`)
}

function message({ id, body, before, nodes }: StepContext): Narration | null {
  const to = String(body['to'])
  const sent = body['message'] as Fields
  const state = stateOf(body)
  if (sent['type'] === 'requestVoteResponse') {
    if (sent['voteGranted'] === true) return major('vote', `${id} votes for ${to} in term ${Number(sent['term'])}.`)
    // "Already voted" is routine. Where it decides an election, the scene points that out.
    const tone = state?.votedFor === to || state?.votedFor === null ? major : detail
    return tone('vote', `${id} doesn’t vote for ${to}: ${refusal(nodes.get(to)?.state ?? null, state, to)}.`)
  }
  // Round 0 is not a real pre-vote: it only announces the term.
  if (
    sent['type'] === 'preVoteResponse' &&
    sent['voteGranted'] !== true &&
    before.state !== null &&
    sent['round'] !== 0
  ) {
    return detail('vote', `${id} wouldn’t vote for ${to}: ${refusal(nodes.get(to)?.state ?? null, state, to)}.`)
  }
  if (sent['type'] === 'appendEntriesResponse' && sent['outcome'] === 'mismatch') {
    return detail('entry', `${id} lacks the entry before these, so ${to} has to start further back.`)
  }
  // Don't narrate messages to a node that is down: the reader knows that, although the sender doesn't.
  if (nodes.get(to)?.isUp !== true) return null
  if (sent['type'] === 'installSnapshot') {
    return major('entry', `${to} needs entries that ${id} has discarded, so ${id} sends its snapshot.`)
  }
  if (sent['type'] === 'timeoutNow') return major('vote', `${id} asks ${to} to take over at once.`)
  return null
}

/** Explains why a node denied a candidate its vote. */
function refusal(candidate: StateView | null, own: StateView | null, candidateId: NodeId): string {
  if (own === null || candidate === null) return 'the request is out of date'
  const isNewer =
    own.lastTerm === candidate.lastTerm ? own.lastIndex > candidate.lastIndex : own.lastTerm > candidate.lastTerm
  if (isNewer) return 'its own log is newer'
  if (own.leaderId !== null) return `it still hears from its leader, ${own.leaderId}`
  const { votedFor, currentTerm } = own
  if (votedFor !== null && votedFor !== candidateId) return `it already voted for ${votedFor} in term ${currentTerm}`
  return `it is already in term ${currentTerm}`
}
