// Narrates trace steps in plain language. Each sentence explains which node did what and why, for readers who are new
// to Raft.
import type { NodeId } from 'helios-raft/core'
import type { StateView, StepBody } from '../../../dist/testing/trace/format.js'
import { textOf } from './entries.js'
import { faultText } from './fault-text.js'
import type { NodeView, Narration, Tone } from './moment.js'

export interface StepContext {
  readonly id: NodeId | 'world'
  readonly atMs: number
  readonly body: StepBody
  /** The node's state before the step. */
  readonly before: NodeView
  /** The state of all nodes after the step. */
  readonly nodes: ReadonlyMap<NodeId, NodeView>
  /** Whether a rule is switched off, in which case the narration omits Raft's guarantees. */
  readonly hasBug: boolean
}

type Fields = Readonly<Record<string, unknown>>
type StepDescriber = (context: StepContext) => Narration | null

const major = (tone: Tone, text: string): Narration => ({ text, tone, isMinor: false })
const detail = (tone: Tone, text: string): Narration => ({ text, tone, isMinor: true })

const DESCRIBERS: Readonly<Record<string, StepDescriber>> = {
  start: (context) =>
    number(context.body, 'incarnation') > 1
      ? restart(context)
      : detail('plain', `${context.id} starts, and waits to hear from a leader.`),
  restart,
  crash: ({ id }) => major('trouble', `${id} is down. Anything it had only in memory is lost.`),
  failed: ({ id }) => major('trouble', `${id} detects a broken rule and stops itself.`),
  stop: ({ id }) => detail('plain', `${id} stops.`),
  pause: ({ id }) => major('trouble', `${id} is frozen and processes nothing.`),
  resume: ({ id }) => major('plain', `${id} resumes.`),
  impatience: ({ id }) => detail('scene', `The clock of ${id} jumps ahead to its election timeout.`),
  becomePreCandidate: preCandidate,
  becomeCandidate: ({ id, body }) =>
    major(
      'vote',
      `${id} starts an election for term ${number(body, 'term')}, votes for itself and asks the others for their votes.`,
    ),
  becomeLeader: leader,
  becomeFollower: follower,
  append,
  commit,
  compact: ({ id, body, before }) =>
    before.baseIndex >= number(body, 'last')
      ? null
      : major(
          'entry',
          `${id} discards ${range(number(body, 'first'), number(body, 'last'))}: its snapshot covers that part of the log.`,
        ),
  snapshotInstalled: ({ id }) =>
    major('entry', `${id} installs the leader’s snapshot, and no longer needs the entries it covers.`),
  propose: proposalOnNonLeader,
  unheard: ({ body: { to } }) =>
    major(
      'trouble',
      typeof to === 'string' ? `A client can’t reach ${to}, which is down.` : 'A client finds no leader.',
    ),
  send: message,
  note: ({ body }) => major('scene', String(body['text'])),
  fault: ({ body }) => faultText(body['fault'] as Fields),
}

/** Returns the narration for a step; empty for steps that only interest experts. */
export function narrate(context: StepContext): readonly Narration[] {
  const told = Object.hasOwn(DESCRIBERS, context.body.step) ? DESCRIBERS[context.body.step]?.(context) : null
  return told === null || told === undefined ? [] : [told]
}

function restart({ id, hasBug }: StepContext): Narration {
  return major('plain', hasBug ? `${id} restarts.` : `${id} restarts with the term, vote and log from its disk.`)
}

function preCandidate({ id, atMs, body, before }: StepContext): Narration {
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

function append({ id, body, before }: StepContext): Narration {
  const entries = body['entries'] as readonly Fields[]
  const first = Number(entries[0]?.['index'])
  const last = Number(entries.at(-1)?.['index'])
  const state = stateOf(body)
  const which = range(first, last)
  if (state?.role === 'leader') {
    if (entries[0]?.['type'] === 'noop') {
      return detail(
        'entry',
        `${id} opens its term with the empty entry ${first}. Committing it also commits all earlier entries.`,
      )
    }
    if (entries[0]?.['type'] === 'configuration') {
      return major('entry', `${id} appends a new list of members as ${which}.`)
    }
    const text = entries.map((entry) => textOf(String(entry['data']))).join(', ')
    return major(
      'entry',
      `${id} appends ${quoted(text)} from a client to its log as ${which}. A majority must store it before it is committed.`,
    )
  }
  const from = state?.leaderId ?? 'its leader'
  const dropped = body['truncatesFrom']
  if (typeof dropped === 'number') {
    const end = before.baseIndex + before.log.length
    return major(
      'trouble',
      `${id} drops ${range(dropped, end)}, which ${from} doesn’t have, and accepts ${which} instead.`,
    )
  }
  return detail('entry', `${id} receives ${which} from ${from}.`)
}

function commit({ id, body, before, nodes, hasBug }: StepContext): Narration | null {
  const first = number(body, 'first')
  const last = number(body, 'last')
  // These entries arrived as part of a snapshot.
  if (last <= before.baseIndex) return null
  const state = stateOf(body)
  const which = range(first, last)
  const [is, them] = first === last ? ['is', 'it'] : ['are', 'them']
  if (state?.role !== 'leader') {
    return detail('commit', `${id} learns that ${which} ${is} committed, and applies ${them}.`)
  }
  const peers = Object.entries(state.peers).filter(([peer, { matchIndex }]) => peer !== id && matchIndex >= last)
  const holders = [id, ...peers.map(([peer]) => peer)]
  const share = `${holders.length} of ${state.voters.length || nodes.size}`
  const promise = hasBug ? '' : ` Every later leader will have ${them}.`
  return major(
    'commit',
    `${capital(which)} ${is} committed: ${list(holders)} ${holders.length === 1 ? 'has' : 'have'} ${them}, ${share}.${promise}`,
  )
}

function proposalOnNonLeader({ id, body }: StepContext): Narration | null {
  const state = stateOf(body)
  if (state?.role === 'leader') return null
  const { commands } = body['event'] as { readonly commands: readonly string[] }
  const text = quoted(commands.map(textOf).join(', '))
  if (state?.leaderId !== null) return detail('entry', `${id} forwards ${text} to the leader, ${state?.leaderId}.`)
  return major('trouble', `${id} has no leader, and can’t accept ${text}.`)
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

const stateOf = (body: StepBody): StateView | null => (body['state'] as StateView | null | undefined) ?? null
const number = (body: StepBody, field: string): number => Number(body[field])
const quoted = (text: string): string => (text === '' ? 'a command' : `“${text}”`)
const range = (first: number, last: number): string =>
  first >= last ? `entry ${first}` : `entries ${first} to ${last}`
const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

/** Formats names as `n1, n2 and n3`. */
export function list(names: readonly string[]): string {
  return names.length < 2 ? (names[0] ?? 'nobody') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}
