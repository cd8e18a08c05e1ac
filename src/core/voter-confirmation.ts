// Confirms that a majority of the future voters can store entries, before the leader appends a change of voters. That
// entry takes effect immediately, so without such a majority nothing could commit again, not even a change back. A disk
// that hangs in an idle cluster goes unnoticed, like one that fails just after the change.
import type { Core } from './core.js'
import { sendHeartbeat } from './heartbeat.js'
import { votersOf } from './membership-change.js'
import { diskLevelOf } from './peer-disks.js'
import type { Change } from './state.js'
import type { LogIndex, NodeId } from './types.js'

type Confirmation = NonNullable<Change['confirmation']>
type Verdict = 'confirmed' | 'failed' | 'waiting'

/** Number of election timeouts within which the future voters must confirm a heartbeat round. */
const CONFIRMATION_TIMEOUTS = 2

/** Factor by which a voter's backlog may grow before the change fails. It allows for bursts of writes. */
const MAX_BACKLOG_GROWTH = 2

/** A voter's lag must fall to this share within this many rounds. A smaller gain can't be told from jitter. */
const SHRUNK_SHARE = 0.9
const MAX_STEADY_ROUNDS = 10

/**
 * Checks whether a majority of the future voters has confirmed a new heartbeat round, which the first call starts. The
 * arrival of a response is no proof, because its sender may have died before the change was requested. A voter must
 * also have the committed entries and disk space, because one with a full or hung disk still answers heartbeats.
 */
export function confirmVoters(core: Core, change: Change): Verdict {
  const { state, options } = core
  const voters = votersOf(change.wanted)
  const confirmation = change.confirmation ?? startRound(core, change, { index: state.commitIndex })
  const { round, index, sentAt, positions } = confirmation
  const confirmedVoters = voters.filter((id) => {
    if (id === options.id) return state.persistedIndex >= index
    const progress = state.progress.get(id)
    if (progress === undefined || diskLevelOf(core, id) === 'full') return false
    return progress.confirmedRound >= round && progress.matchIndex >= index
  })
  if (confirmedVoters.length > voters.length / 2) return confirmBacklog(core, change, confirmation, confirmedVoters)
  const waitedMs = state.now - Math.max(sentAt, state.quorumCheckSince)
  if (waitedMs < CONFIRMATION_TIMEOUTS * options.electionTimeoutMs) return 'waiting'
  const isCatchingUp = (id: NodeId, at: number): boolean => {
    const progress = state.progress.get(id)
    // A peer that is restoring a snapshot acknowledges nothing, and responds with `busy`.
    if (progress?.state === 'snapshot' && progress.busyAt > sentAt) return true
    return matchIndexOf(core, id) < index && positionOf(core, id) !== positions[at]
  }
  if (!voters.some(isCatchingUp)) return 'failed'
  // The others must confirm again, because they may die during a long wait. The index stays, so that the wait ends.
  const awaited = voters.filter((id) => !confirmedVoters.includes(id))
  startRound(core, change, { ...confirmation, isRepeat: true, awaited })
  return 'waiting'
}

/** Names a future voter that is still a learner and hasn't confirmed the latest round; undefined if there is none. */
export function unconfirmedLearnerText({ state }: Core, { catchUps, confirmation }: Change): string | undefined {
  const { round = 0, index = 0 } = confirmation ?? {}
  const learner = catchUps.find(({ id }) => {
    const { confirmedRound = 0, matchIndex = 0 } = state.progress.get(id) ?? {}
    return confirmedRound < round || matchIndex < index
  })
  return (
    learner &&
    `'${learner.id}' stays a learner, because it has stopped answering or storing entries. See its log: its apply may have thrown`
  )
}

/**
 * After a long wait, the voters must also store the entries that were committed meanwhile, or all writes would stall
 * until they have them (H46). That backlog shrinks each time, unless writes outrun a voter or keep it at a steady lag.
 */
function confirmBacklog(core: Core, change: Change, last: Confirmation, voters: readonly NodeId[]): Verdict {
  if (!last.isRepeat) return 'confirmed'
  const index = core.state.commitIndex
  const backlog = index - last.index
  const { firstBacklog = backlog, lowMark: mark } = last
  // A voter acknowledges whole batches, so a small gain shows in its lag long before it shortens a round.
  const lag = index - Math.min(...voters.map((id) => matchIndexOf(core, id)))
  const hasShrunk = mark === undefined || lag < SHRUNK_SHARE * mark.lag
  const lowMark = hasShrunk ? { lag, roundsSince: 0 } : { ...mark, roundsSince: mark.roundsSince + 1 }
  if (backlog > MAX_BACKLOG_GROWTH * firstBacklog || lowMark.roundsSince >= MAX_STEADY_ROUNDS) return 'failed'
  startRound(core, change, { ...last, index, firstBacklog, lowMark, isRepeat: false })
  return 'waiting'
}

function startRound(
  core: Core,
  change: Change,
  target: Omit<Confirmation, 'round' | 'sentAt' | 'positions'>,
): Confirmation {
  const { state } = core
  const voters = votersOf(change.wanted)
  state.readRound += 1
  const positions = voters.map((id) => positionOf(core, id))
  const confirmation = { ...target, round: state.readRound, sentAt: state.now, positions }
  state.change = { ...change, confirmation }
  // The scheduled heartbeats repeat the round if these are lost.
  for (const [peer, progress] of state.progress) if (voters.includes(peer)) sendHeartbeat(core, peer, progress)
  return confirmation
}

function matchIndexOf({ state }: Core, id: NodeId): LogIndex {
  return state.progress.get(id)?.matchIndex ?? state.persistedIndex
}

/** Returns a number that changes whenever the member stores entries or a chunk of a snapshot. */
function positionOf({ state }: Core, id: NodeId): number {
  const progress = state.progress.get(id)
  return progress === undefined ? state.persistedIndex : progress.matchIndex + progress.transferOffset
}
