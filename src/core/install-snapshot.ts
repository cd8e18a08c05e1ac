// Both sides of the InstallSnapshot RPC (§7, figure 13). The receiver checks its log before making a snapshot visible,
// so entries that it already has are never replaced (H54). No index changes during an installation. A snapshot's
// content is committed, so a change of leader, term or vote in the meantime can't invalidate it.
import { followLeader } from './append-entries.js'
import { assert } from './assert.js'
import { configurationProblem } from './configuration.js'
import type { Core } from './core.js'
import type { SnapshotInstalledEvent, SnapshotReceivedEvent, SnapshotWrittenEvent } from './event.js'
import { checkSnapshot } from './history-conflict.js'
import { raiseLogTime } from './log-time.js'
import { resetTo } from './log-trail.js'
import { adoptConfiguration } from './members.js'
import type { InstallSnapshot, InstallSnapshotResponse } from './messages.js'
import { settleFreshness } from './read-index.js'
import { onAcknowledged, sessionWith, setCommitIndex } from './replication.js'
import { send } from './send.js'
import { failTransfer, resetTransferBackoff } from './snapshot-transfer.js'
import type { SnapshotSource } from './state.js'
import { resetElectionTimer } from './timers.js'
import type { NodeId, SnapshotMeta } from './types.js'

/**
 * Handles InstallSnapshot on the receiver (figure 13). Like AppendEntries, each chunk counts as contact with the
 * leader.
 */
export function handleInstallSnapshot(core: Core, from: NodeId, message: InstallSnapshot): void {
  const { state, output } = core
  const { term, addedAt, transfer, meta } = message
  const source = { from, term, addedAt, transfer }
  if (term < state.currentTerm) {
    respond(core, source, { outcome: 'refused' })
    return
  }
  followLeader(core, from)
  if (configurationProblem(meta.configuration) !== null) respond(core, source, { outcome: 'refused' })
  else if (isCoveredByLog(core, meta)) respond(core, source, { outcome: 'installed', index: meta.lastIncludedIndex })
  else if (state.installing !== null) respond(core, source, { outcome: 'busy' })
  else output.chunks.push({ from, message })
}

/** Responds to the leader after the driver has stored a chunk or aborted the transfer. */
export function onSnapshotWritten(core: Core, { source, outcome, offset }: SnapshotWrittenEvent): void {
  respond(core, source, { outcome, offset })
}

/**
 * Decides whether to install a fully received snapshot. A node that is campaigning defers the decision: it keeps the
 * received data, and the next leader sends the snapshot again.
 */
export function onSnapshotReceived(core: Core, { source, meta }: SnapshotReceivedEvent): void {
  const { state, output } = core
  assert(
    state.installing === null,
    'snapshot %1 arrived during another install; expected: one snapshot is installed at a time',
    meta.lastIncludedIndex,
  )
  if (isCoveredByLog(core, meta)) {
    output.setSnapshotDecision('discard')
    respond(core, source, { outcome: 'installed', index: meta.lastIncludedIndex })
  } else if (state.role !== 'follower') {
    output.setSnapshotDecision('keep')
  } else {
    state.installing = { source, meta }
    output.setSnapshotDecision('install')
  }
}

/**
 * Completes an installation, so that the log starts after the snapshot. On failure, nothing is replaced and the leader
 * is asked to start over.
 */
export function onSnapshotInstalled(core: Core, { outcome }: SnapshotInstalledEvent): void {
  const { state } = core
  assert(
    state.installing !== null,
    'snapshotInstalled without an install in progress; expected: a snapshot is being installed',
  )
  const { source, meta } = state.installing
  state.installing = null
  // The election timeout may have passed while the snapshot was being installed, so restart the election timer as if
  // the leader had just made contact.
  resetElectionTimer(core)
  if (outcome === 'failed') {
    respond(core, source, { outcome: 'refused' })
    return
  }
  install(core, meta)
  state.matchedTerm = source.term
  respond(core, source, { outcome: 'installed', index: meta.lastIncludedIndex })
}

/**
 * Handles a peer's response to a snapshot chunk. The outcome `installed` acknowledges all entries that the snapshot
 * covers, even if the response belongs to an earlier snapshot transfer.
 */
export function handleInstallSnapshotResponse(core: Core, from: NodeId, message: InstallSnapshotResponse): void {
  const { state, output } = core
  const { outcome, transfer, offset, index } = message
  const progress = sessionWith(core, from, message)
  if (progress === null || index > state.log.lastIndex) return
  progress.contactAt = state.now
  if (outcome === 'installed') {
    // End the snapshot transfer even if the log has been compacted further in the meantime. In that case the peer is
    // sent a newer snapshot, not the same one again.
    if (transfer === progress.transfer) {
      progress.transfer = 0
      resetTransferBackoff(progress)
    }
    onAcknowledged(core, from, index)
  } else if (transfer === progress.transfer) {
    progress.transferOffset = offset
    output.snapshotAnswers.push({ from, transfer, outcome, offset })
    if (outcome === 'refused') failTransfer(core, progress)
  }
}

/**
 * Returns whether the log already contains everything that the snapshot covers. Installing it would then drop later
 * entries that were acknowledged and counted. The snapshot still proves that its entries are committed, so commitIndex
 * may advance.
 */
function isCoveredByLog(core: Core, meta: SnapshotMeta): boolean {
  const { state, rules } = core
  checkSnapshot(state, meta)
  if (!rules.holdsSnapshot(meta, state.log, state.commitIndex)) return false
  const advancesCommit = meta.lastIncludedIndex > state.commitIndex && state.installing === null
  if (advancesCommit) setCommitIndex(core, meta.lastIncludedIndex)
  return true
}

function install(core: Core, meta: SnapshotMeta): void {
  const { state, output } = core
  const { lastIncludedIndex: index, lastIncludedTerm: term, configurationIndex, configuration } = meta
  assert(state.role === 'follower', 'a %1 is installing snapshot %2', state.role, index)
  assert(index > state.commitIndex, "the installed snapshot %1 isn't above commitIndex %2", index, state.commitIndex)
  assert(
    term <= state.currentTerm,
    'snapshot term %1 exceeds currentTerm %2; expected: the snapshot of term %1 is not of a later one than %2',
    term,
    state.currentTerm,
  )
  resetTo(state.log, { index, term })
  state.log.termHistory = meta.termHistory ?? []
  state.log.configurations.push({ index: configurationIndex, configuration })
  adoptConfiguration(core)
  // Start a new epoch, so that writes still in progress, which belong to the replaced log, are ignored when they
  // complete.
  state.epoch += 1
  state.persistedIndex = index
  state.snapshotIndex = index
  state.compactableIndex = index
  setCommitIndex(core, index)
  state.lastApplied = index
  raiseLogTime(state, meta.lastIncludedTimestamp)
  settleFreshness(state)
  output.installed = meta
  output.endsBatch = true
}

/**
 * Responds to the current leader. A leader of an earlier term only gets rejections for the chunks that it still sends.
 */
function respond(
  core: Core,
  { from, term, addedAt, transfer }: SnapshotSource,
  verdict: Pick<InstallSnapshotResponse, 'outcome'> & Partial<Pick<InstallSnapshotResponse, 'offset' | 'index'>>,
): void {
  const { currentTerm } = core.state
  const isStaleRequest = verdict.outcome === 'refused' && term < currentTerm
  if (term !== currentTerm && !isStaleRequest) return
  const message = { type: 'installSnapshotResponse', term: currentTerm, addedAt, transfer } as const
  send(core, from, { ...message, offset: 0, index: 0, ...verdict })
}
