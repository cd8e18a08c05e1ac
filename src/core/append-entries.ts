// The follower's side of §5.3: AppendEntries and the heartbeat of the leader of this term. Only entries that this message verified are
// acknowledged, and nothing at or below commitIndex is ever dropped.
import { assert } from './assert.js'
import { observeFreshness } from './read-index.js'
import type { Core } from './core.js'
import { reportUnansweredForward } from './large-messages.js'
import { promiseTo } from './lease.js'
import { adoptConfiguration, noteConfiguration } from './members.js'
import { noteLogTime } from './log-time.js'
import { appendRun, lastIndexOfTermAtMost, type LogTrail, matchesLeader, termAt, truncateFrom } from './log-trail.js'
import type { AppendEntries, AppendEntriesResponse, Heartbeat } from './messages.js'
import { noteKnownCommit, voteForLeader } from './disk-rollback.js'
import { setCommitIndex } from './replication.js'
import { becomeFollower, setLeader } from './roles.js'
import { send } from './send.js'
import { resetElectionTimer } from './timers.js'
import type { LogEntry, NodeId } from './types.js'

interface AppendContext {
  readonly from: NodeId
  /** Bytes of entries that the node can still take in. */
  readonly budgetBytes: number
}

/** AppendEntries RPC, receiver implementation, 1 to 5 (figure 2). */
export function handleAppendEntries(core: Core, message: AppendEntries, context: AppendContext): void {
  const { state, rules } = core
  const { prevLogIndex, prevLogTerm, entries } = message
  const { from } = context
  if (message.term < state.currentTerm) {
    // Our term tells a leader of an earlier term that it was replaced (H10). Index 0 says nothing about its log: by now, it may lead our
    // term.
    answer(core, from, message, { outcome: 'mismatch', index: 0 })
    return
  }
  followLeader(core, from)
  noteKnownCommit(core, from, message)
  if (state.installing !== null) {
    // A snapshot is about to replace the log, so nothing is compared with it or added to it.
    answer(core, from, message, { outcome: 'busy', index: prevLogIndex })
    return
  }
  if (!matchesLeader(state.log, prevLogIndex, prevLogTerm)) {
    const hintIndex = lastIndexOfTermAtMost(state.log, prevLogIndex, prevLogTerm)
    const hintTerm = termAt(state.log, hintIndex) ?? 0
    answer(core, from, message, { outcome: 'mismatch', index: prevLogIndex, hintIndex, hintTerm })
    return
  }
  const firstNew = rules.firstNewEntry(entries, state.log)
  const newEntries = firstNew === -1 ? [] : entries.slice(firstNew)
  if (sizeBytes(newEntries) > context.budgetBytes) {
    answer(core, from, message, { outcome: 'busy', index: prevLogIndex })
    return
  }
  if (newEntries.length > 0) {
    replaceSuffix(core, newEntries)
    noteLogTime(state, newEntries.at(-1) as LogEntry, message)
  }
  const verified = rules.acknowledgedIndex(prevLogIndex, entries)
  commitUpTo(core, rules.followerCommit(message.leaderCommit, verified))
  answer(core, from, message, { outcome: 'success', index: verified })
}

/** The leader is alive. Answered without waiting for entries, so that a slow disk doesn't look like a dead follower. */
export function handleHeartbeat(core: Core, from: NodeId, message: Heartbeat): void {
  const { state, options, rules } = core
  const { addedAt, round, prevLogIndex, prevLogTerm } = message
  let index = 0
  const isOfThisTerm = message.term === state.currentTerm
  if (isOfThisTerm) {
    followLeader(core, from)
    noteKnownCommit(core, from, message)
    reportUnansweredForward(core, from)
    if (state.installing === null) {
      const isFound = matchesLeader(state.log, prevLogIndex, prevLogTerm)
      index = isFound ? Math.min(prevLogIndex, state.persistedIndex) : -1
      if (isFound) commitUpTo(core, rules.followerCommit(message.leaderCommit, prevLogIndex))
    }
    if (message.echoBoot === options.boot && message.echoMs >= 0 && message.echoMs > state.clockJumpedAt) {
      observeFreshness(state, message.echoMs - message.quorumAgeMs, message.leaderCommit)
    }
  }
  // The answer carries our term. If it echoed the round and clock of an earlier term's heartbeat, it could confirm reads that came later:
  // the sender may have restarted, be counting its rounds from 1 again, and be the leader of our term by now (H64).
  const confirmed = isOfThisTerm
    ? { round, echoMs: message.sentMs, leaseMs: promiseTo(core, message) }
    : { round: 0, echoMs: 0, leaseMs: 0 }
  const { currentTerm: term, now: sentMs } = state
  send(core, from, { type: 'heartbeatResponse', term, addedAt, index, sentMs, boot: options.boot, ...confirmed })
}

/**
 * A valid message from this term's leader: apart from a granted vote request, the only message that restarts the election timer (H15).
 */
export function followLeader(core: Core, leader: NodeId): void {
  const { state } = core
  assert(state.role !== 'leader', '% leads term %, which this node leads', leader, state.currentTerm)
  assert(state.leaderId === null || state.leaderId === leader, 'term % has one leader', state.currentTerm)
  if (state.role !== 'follower') becomeFollower(core, state.currentTerm, `heard the leader ${leader}`)
  setLeader(core, leader)
  voteForLeader(core, leader)
  state.leaderContactAt = state.now
  resetElectionTimer(core)
}

/** Drops the suffix that conflicts, if there is one, and appends. */
function replaceSuffix(core: Core, entries: readonly LogEntry[]): void {
  const { state, output } = core
  const { index: first } = entries[0] as LogEntry
  const inForce = state.log.configurations.at(-1)
  if (first <= state.log.lastIndex) {
    assert(first > state.commitIndex, 'entry % is committed and never dropped', first)
    truncateFrom(state.log, first)
    state.persistedIndex = Math.min(state.persistedIndex, first - 1)
    state.epoch += 1
    output.endsBatch = true
  }
  noteEntries(state.log, entries)
  if (state.log.configurations.at(-1) !== inForce) adoptConfiguration(core)
  output.addEntries(entries, state.epoch)
}

function commitUpTo(core: Core, index: number): void {
  if (index > core.state.commitIndex) setCommitIndex(core, index)
}

function answer(
  core: Core,
  to: NodeId,
  { addedAt }: AppendEntries,
  verdict: Pick<AppendEntriesResponse, 'outcome' | 'index'> & { hintIndex?: number; hintTerm?: number },
): void {
  const { outcome, index, hintIndex = 0, hintTerm = 0 } = verdict
  const term = core.state.currentTerm
  send(core, to, { type: 'appendEntriesResponse', term, addedAt, outcome, index, hintIndex, hintTerm })
}

function sizeBytes(entries: readonly LogEntry[]): number {
  let bytes = 0
  for (const entry of entries) bytes += entry.data.length
  return bytes
}

/** Adds the entries to the log trail: a run for each term, nearly always only one, and the configurations. */
function noteEntries(log: LogTrail, entries: readonly LogEntry[]): void {
  const { index: first, term } = entries[0] as LogEntry
  let run = { first, last: first - 1, term }
  for (const entry of entries) {
    assert(entry.index === run.last + 1, 'entry % follows the one before it', entry.index)
    if (entry.term !== run.term) {
      appendRun(log, run)
      run = { first: entry.index, last: entry.index, term: entry.term }
    } else run.last = entry.index
    if (entry.type === 'configuration') noteConfiguration(log, entry)
  }
  appendRun(log, run)
}
