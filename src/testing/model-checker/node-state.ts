// One node of the cluster: the full state of its RaftCore and its disk. Interned node states are immutable, because
// steps are taken on a clone.
import type { Envelope } from '../../core/messages.js'
import type { Progress } from '../../core/progress.js'
import type { CoreState } from '../../core/state.js'
import type { HardState, Member, NodeId } from '../../core/types.js'
import type { Disk, PendingWrite } from './disk.js'
import { nodeNumber } from './model.js'
import { configurationsText } from './configurations.js'
import { messageText } from './packet.js'
import { snapshotText, termsHeld } from './snapshots.js'
import type { Permutation } from './symmetry.js'
import { type ReportedVersions, versionsText } from './versions.js'
import { type GhostState, ghostText } from './ghost-state.js'

export interface NodeState {
  /** Position of the node. */
  readonly node: number
  /** Number of the incarnation; always 1 in models without reads or versions, which don't depend on it. */
  readonly boot: number
  readonly core: CoreState
  readonly disk: Disk
  /** The state machine versions that peers have reported to this node. */
  readonly reported: ReportedVersions
  /** Ghost state for the rollback checks. Empty in models without disk rollbacks. */
  readonly ghost: GhostState
}

/** Returns a copy that shares nothing mutable with the original. */
export function cloneCore(state: CoreState): CoreState {
  const { log } = state
  return {
    ...state,
    log: { ...log, runs: log.runs.slice(), configurations: log.configurations.slice() },
    roundVotes: new Set(state.roundVotes),
    termVotes: new Set(state.termVotes),
    progress: cloneProgress(state.progress),
    forwardOrigins: new Map(
      [...state.forwardOrigins].map(([id, origin]) => [id, { ...origin, answers: new Map(origin.answers) }]),
    ),
    reads: state.reads.map((read) => ({ ...read })),
    forwardedReads: new Map(state.forwardedReads),
    changeOrigins: new Map(state.changeOrigins),
    peerStoreIds: new Map(state.peerStoreIds),
  }
}

function cloneProgress(progress: ReadonlyMap<NodeId, Progress>): Map<NodeId, Progress> {
  const clone = new Map<NodeId, Progress>()
  for (const [id, held] of progress) clone.set(id, { ...held, inflight: held.inflight.slice() })
  return clone
}

/** Returns a key that is equal for equal states, after applying the permutation. */
export function nodeText({ node, boot, core, disk, reported, ghost }: NodeState, permutation: Permutation): string {
  const name = (id: NodeId | null): string => (id === null ? '-' : String(permutation[nodeNumber(id)]))
  const names = (ids: Iterable<NodeId>): string => [...ids].map(name).sort().join('')
  const { currentTerm, votedFor, commitIndex, lastApplied, role, leaderId, persistedIndex, epoch } = core
  const hardState = (held: HardState): string => `${held.currentTerm}${name(held.votedFor)}`
  const diskText = (held: Disk): string =>
    `${held.isWiped ? 'wiped ' : ''}${hardState(held.hardState)} ${held.terms.join(',')} ${configurationsText(held.configurations, name)}`
  const parts = [
    `${permutation[node]}.${boot}`,
    `${role} ${currentTerm}${name(votedFor)} ${name(leaderId)} ${core.leaderContactAt > 0 ? 'led' : ''}`,
    `${core.log.baseIndex} ${termsHeld(core, disk).join(',')} ${configurationsText(core.log.configurations, name)} ${commitIndex} ${lastApplied}`,
    `${hardState(core.persistedHardState)} ${persistedIndex} ${epoch}`,
    `${names(core.roundVotes)}|${names(core.termVotes)}`,
    `${core.termFirstIndex} ${core.ledTerm} ${core.forgottenTerm}`,
    `${core.knownCommitIndex}:${core.knownCommitTerm} ${core.matchResetCount}`,
    [...core.progress]
      .map(([id, held]) => `${name(id)}${progressText(held)}`)
      .sort()
      .join(';'),
    `${core.readRound} ${[...core.forwardedReads.keys()].join(',')}`,
    core.reads
      .map(({ id, origin, boot: of, round, readIndex }) => `${id}${name(origin)}${of}.${round}.${readIndex}`)
      .join(),
    diskText(disk),
    ghostText(ghost, name, diskText),
    leadingText(core, name),
    leasesText(core, disk, name),
    snapshotsText(core, disk, name),
    versionsText(core, reported, name),
    writeText(disk.running, name),
    writeText(disk.next, name),
  ]
  return parts.join('/')
}

function progressText({ state, nextIndex, matchIndex, inflight, probeSent, ...rest }: Progress): string {
  const { confirmedRound, awaitsCommit, toldCommit, addedAt, transfer, transferIndex } = rest
  const sent = `${state} ${nextIndex} ${matchIndex} ${inflight.join(',')} ${probeSent}`
  return `${sent} ${confirmedRound} ${awaitsCommit} ${toldCommit} ${addedAt} ${transfer}.${transferIndex} ${repairText(rest)}`
}

/**
 * Formats a leader's state for repairing a peer that lost acknowledged entries. In models without disk rollbacks these
 * fields don't vary, so they add no states to the search.
 */
function repairText(progress: Pick<Progress, 'session' | 'deniedIndex' | 'lostEntries' | 'peerSentMs'>): string {
  const { session, deniedIndex, lostEntries: lost, peerSentMs } = progress
  const loss = lost === null ? '' : `${lost.firstIndex}-${lost.lastIndex} ${lost.isRepaired}`
  return `${session} ${deniedIndex} ${loss} ${peerSentMs}`
}

/** Formats the snapshot state; empty if there is none. */
function snapshotsText(core: CoreState, disk: Disk, name: (id: NodeId | null) => string): string {
  const { snapshotIndex, compactableIndex, installing, snapshotTransferCount } = core
  if (disk.snapshot === null && installing === null && snapshotTransferCount === 0) return ''
  const parts = [disk.snapshot, disk.installing].map((each) => (each === null ? '' : snapshotText(each, name)))
  const { from = null, term = 0, addedAt = 0, transfer = 0 } = installing?.source ?? {}
  const source = `${name(from)}${term}.${addedAt}.${transfer}`
  const isCommitted = disk.installing !== null && disk.installing === disk.snapshot
  return `${disk.baseIndex} ${snapshotIndex} ${compactableIndex} ${snapshotTransferCount} ${parts.join('|')} ${isCommitted} ${source}`
}

/** Formats the clock and the unexpired lease promises; empty without leases. */
function leasesText(core: CoreState, disk: Disk, name: (id: NodeId | null) => string): string {
  const { now, leaseWantedUntil, leasePromiseMs, persistedLeasePromiseMs, promisedUntil } = core
  if (leaseWantedUntil === Number.NEGATIVE_INFINITY) return ''
  const held = [...core.progress].map(([id, progress]) => `${name(id)}${progress.promisedUntil}`).sort()
  const own = `${held.join(' ')} ${core.hasEndedLease}`
  const promised = `${leasePromiseMs} ${persistedLeasePromiseMs} ${disk.leasePromiseMs}`
  return `${now} ${promised} ${promisedUntil}|${own}`
}

/** Formats any in-progress leadership transfer and membership change. */
function leadingText(core: CoreState, name: (id: NodeId | null) => string): string {
  const { transfer, change, committedConfigurationIndex, departingSince, founding } = core
  const handed =
    transfer === null ? '' : `${transfer.id}${name(transfer.to)}${transfer.timeoutNowAt === null ? '' : ' told'}`
  if (committedConfigurationIndex === -1 && change === null && founding === null) return handed
  return `${handed}|${founding === null ? '' : 'founding'}|${changeText(change, name)}|${committedConfigurationIndex} ${departingSince === null ? '' : 'departing'}`
}

function changeText(change: CoreState['change'], name: (id: NodeId | null) => string): string {
  if (change === null) return ''
  const { phase, asked, wanted, catchUps, confirmation } = change
  const rounds = catchUps.map(({ id, round, upTo }) => `${name(id)}${round}.${upTo}`).sort()
  const namesOf = (members: readonly Member[]): string =>
    members
      .map(({ id }) => name(id))
      .sort()
      .join('')
  return `${phase} ${namesOf(asked.members)} ${namesOf(wanted)} ${rounds.join()} ${confirmation?.round}.${confirmation?.index}`
}

function writeText(write: PendingWrite | null, name: (id: NodeId | null) => string): string {
  if (write === null) return ''
  const { hardState, first, terms, configurations, epoch, waiting, leasePromiseMs } = write
  const promised = leasePromiseMs === undefined ? '' : `promise ${leasePromiseMs} `
  const vote = hardState === null ? '' : `${hardState.currentTerm}${name(hardState.votedFor)}`
  return `${promised}${vote} ${first}:${terms.join(',')} ${configurationsText(configurations, name)} ${epoch} ${waiting
    .map((held) => envelopeText(held, name))
    .sort()
    .join('+')}`
}

function envelopeText({ to, message }: Envelope, name: (id: NodeId | null) => string): string {
  // In practice an `appendRange` message never waits for a disk write, because only a leader sends it, and a leader's
  // term is already durable.
  return `${name(to)} ${message.type === 'appendRange' ? JSON.stringify(message) : messageText(message, name)}`
}
