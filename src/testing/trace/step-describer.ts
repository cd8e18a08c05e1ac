// Turns the steps of one core into trace lines: each event, then its consequences in the paper's terms, each with the
// resulting state. Both the trace writer and the replay use it, so that they can be compared line by line. It never
// modifies the core.
import { lastTerm } from '../../core/log-trail.js'
import type { CoreEvent, CoreView, LogIndex, Output, RoleChange, Term } from '../../core/index.js'
import type { CoreStart } from '../../node/runtime/internals.js'
import { encodeEntry, encodeEvent, encodeRestored } from './event-codec.js'
import type { StateView, StepBody } from './format.js'
import { hashOf } from './hash.js'

/** Fields of the core's state saved after each step, to detect what the next step changes. */
interface Before {
  readonly currentTerm: Term
  readonly lastIndex: LogIndex
  readonly commitIndex: LogIndex
  readonly baseIndex: LogIndex
  readonly preVoteRound: number
  readonly configuration: unknown
}

/** The name of the first trace line for each type of core event. */
const EVENT_STEPS: Readonly<Record<Exclude<CoreEvent['type'], 'tick'>, string>> = Object.freeze({
  receive: 'receive',
  propose: 'propose',
  persisted: 'persist',
  storageStalled: 'storageStalled',
  applyStalled: 'applyStalled',
  applied: 'apply',
  read: 'read',
  replicas: 'replicas',
  peerStatus: 'peerStatus',
  outboundDropped: 'outboundDropped',
  snapshotTaken: 'snapshotTaken',
  snapshotUnsent: 'snapshotUnsent',
  snapshotWritten: 'snapshotWritten',
  snapshotReceived: 'snapshotReceived',
  snapshotInstalled: 'snapshotInstalled',
  transfer: 'transfer',
  changeMembership: 'changeMembership',
  cancelChange: 'cancelChange',
  learnerChecked: 'learnerChecked',
  found: 'found',
  reconfigure: 'reconfigure',
})

/** Turns each event that one node's core processes into trace lines. A new one is created when the node restarts. */
export class StepDescriber {
  #before: Before | null = null
  #output: Output | null = null
  #entryCount = 0
  #roleCount = 0
  #state: StateView | null = null

  /** The state after the last step; null before the first. */
  get state(): StateView | null {
    return this.#state
  }

  /** Returns whether the last event used this Output. */
  hasLast(output: Output): boolean {
    return this.#output === output
  }

  /** Returns the lines for the creation of the core. */
  init(start: CoreStart, state: CoreView): readonly StepBody[] {
    const view = this.#view(state)
    const { options, restored, now } = start
    const digest = hashOf(start, state)
    const bodies: StepBody[] = [{ step: 'init', options, restored: encodeRestored(restored), now, digest, state: view }]
    if (state.log.configurations.length > 0) bodies.push(configurationBody(state, view))
    this.#remember(state)
    return bodies
  }

  /**
   * Returns the lines for one step.
   * @param output - the event's Output; the same object as last time if the event was merged into it
   */
  step(event: CoreEvent, output: Output, state: CoreView): readonly StepBody[] {
    const joins = this.hasLast(output)
    if (!joins) {
      this.#output = output
      this.#entryCount = 0
      this.#roleCount = 0
    }
    const before = this.#before as Before
    const view = this.#view(state)
    const roles = output.roles.slice(this.#roleCount)
    const digest = hashOf(event, output, state)
    const isTimeout = event.type === 'tick' && (roles.length > 0 || state.preVoteRound > before.preVoteRound)
    const step = event.type === 'tick' ? (isTimeout ? 'timeout' : 'tick') : EVENT_STEPS[event.type]
    const bodies: StepBody[] = [{ step, event: encodeEvent(event), joins, digest, state: view }]
    for (const { role, ...change } of rolesOf(before, roles, state)) {
      bodies.push({ step: `become${role.charAt(0).toUpperCase()}${role.slice(1)}`, ...change, state: view })
    }
    const entries = output.append?.entries.slice(this.#entryCount) ?? []
    const first = entries[0]?.index ?? 0
    if (first > 0) {
      const truncatesFrom = first <= before.lastIndex ? first : null
      bodies.push({ step: 'append', truncatesFrom, entries: entries.map(encodeEntry), state: view })
    }
    if (state.commitIndex > before.commitIndex) {
      bodies.push({ step: 'commit', first: before.commitIndex + 1, last: state.commitIndex, state: view })
    }
    if (state.log.baseIndex > before.baseIndex) {
      bodies.push({ step: 'compact', first: before.baseIndex + 1, last: state.log.baseIndex, state: view })
    }
    if (state.log.configurations.at(-1) !== before.configuration) bodies.push(configurationBody(state, view))
    this.#remember(state)
    return bodies
  }

  #remember(state: CoreView): void {
    const { currentTerm, commitIndex, preVoteRound, log } = state
    const configuration = log.configurations.at(-1)
    const { lastIndex, baseIndex } = log
    this.#before = { currentTerm, lastIndex, commitIndex, baseIndex, preVoteRound, configuration }
    this.#entryCount = this.#output?.append?.entries.length ?? 0
    this.#roleCount = this.#output?.roles.length ?? 0
  }

  #view(state: CoreView): StateView {
    const { currentTerm, votedFor, role, leaderId, commitIndex, lastApplied, log, persistedHardState, quorum } = state
    const peers = [...state.progress].map(([id, { nextIndex, matchIndex }]) => [id, { nextIndex, matchIndex }] as const)
    this.#state = {
      currentTerm,
      votedFor,
      role,
      leaderId,
      commitIndex,
      lastApplied,
      lastIndex: log.lastIndex,
      lastTerm: lastTerm(log),
      persisted: { ...persistedHardState, index: state.persistedIndex },
      voters: quorum.incoming.slice(),
      votersOutgoing: quorum.outgoing.slice(),
      grants: [...state.termVotes],
      preVotes: role === 'preCandidate' ? [...state.roundVotes] : [],
      peers: Object.fromEntries(peers),
    }
    return this.#state
  }
}

/**
 * Returns the role changes of one step for the trace. Includes a repeated pre-vote or a new term, which the core
 * doesn't report because the role stays the same.
 */
function rolesOf(
  before: Before,
  told: readonly RoleChange[],
  { role, currentTerm, preVoteRound }: CoreView,
): readonly RoleChange[] {
  if (told.length > 0) return told
  if (preVoteRound > before.preVoteRound) {
    return [{ role: 'preCandidate', previous: role, term: currentTerm, reason: 'election timeout' }]
  }
  if (currentTerm === before.currentTerm) return told
  return [{ role: 'follower', previous: role, term: currentTerm, reason: 'saw a later term' }]
}

function configurationBody({ log }: CoreView, view: StateView): StepBody {
  const held = log.configurations.at(-1)
  return { step: 'configuration', index: held?.index ?? 0, configuration: held?.configuration ?? null, state: view }
}
