// A message in flight, and a text key that is equal for equal messages. Times and PreVote round numbers are normalized;
// see the README.
import type { AppendRange, Envelope, Message } from '../../core/messages.js'
import type { CoreState } from '../../core/state.js'
import { decodeConfiguration, encodeConfiguration } from '../../core/configuration-codec.js'
import { termAt } from '../../core/log-trail.js'
import type { LogEntry, LogIndex, Term } from '../../core/types.js'
import { type KeptTimes, NOW } from './abstract-time.js'
import { configurationText, type NameOf } from './configurations.js'
import { nodeNumber } from './model.js'
import { receivedSnapshot, snapshotText } from './snapshots.js'

export interface Packet {
  /** Positions of the sender and the receiver. */
  readonly from: number
  readonly to: number
  readonly message: Message
}

const NO_DATA = new Uint8Array(0)

/**
 * Builds the log entry at `index`. Commands need no payload, because index and term identify them: each term has one
 * leader, whose first entry is a no-op.
 */
function entryOf(index: LogIndex, { log }: CoreState): LogEntry {
  const common = { index, term: termAt(log, index) ?? 0, timestamp: 0 } as const
  const held = log.configurations.find((each) => each.index === index)
  if (held === undefined) return { ...common, type: 'command', data: NO_DATA }
  return { ...common, type: 'configuration', data: encodeConfiguration(held.configuration) }
}

/**
 * Returns the packet for an outgoing message. An `appendRange` is turned into an AppendEntries with entries from the
 * current log and the latest commitIndex, as the real node's `Outbound` does.
 */
export function packetOf(
  from: number,
  { to, message }: Envelope,
  state: CoreState,
  keeps: Partial<KeptTimes> = {},
): Packet {
  const filled = message.type === 'appendRange' ? fill(message, state) : message
  return { from, to: nodeNumber(to), message: normalizeMessage(filled, keeps) }
}

function fill(range: AppendRange, state: CoreState): Message {
  const { first, last, prevLogIndex, prevLogTerm, term, addedAt } = range
  const entries: LogEntry[] = []
  for (let index = first; index <= last; index++) entries.push(entryOf(index, state))
  const leaderCommit = Math.max(range.leaderCommit, state.commitIndex)
  return { type: 'appendEntries', term, addedAt, prevLogIndex, prevLogTerm, leaderCommit, entries }
}

/** Returns the message with its times and attempt numbers normalized. */
export function normalizeMessage(message: Message, keeps: Partial<KeptTimes> = {}): Message {
  switch (message.type) {
    case 'preVote':
    case 'preVoteResponse':
      return { ...message, round: 0 }
    case 'heartbeat': {
      const sentMs = message.leaseMs > 0 ? message.sentMs : NOW
      const echoMs = keeps.echoes === true && message.echoMs >= 0 ? NOW : -1
      return { ...message, sentMs, echoMs, echoBoot: 0, quorumAgeMs: 0 }
    }
    case 'heartbeatResponse': {
      const echoMs = message.leaseMs > 0 ? message.echoMs : 0
      return { ...message, sentMs: NOW, echoMs, boot: keeps.boots === true ? message.boot : 0 }
    }
    default:
      return message
  }
}

const OWN_NAME: NameOf = (id) => id

/** Returns whether the message's text contains node names, so that a permutation changes it. */
export function namesNodes(message: Message): boolean {
  if (message.type === 'installSnapshot') return true
  return message.type === 'appendEntries' && message.entries.some(({ type }) => type === 'configuration')
}

/** Formats the whole message, without sender and receiver. @param name - renames nodes */
export function messageText(message: Message, name: NameOf = OWN_NAME): string {
  switch (message.type) {
    case 'preVote':
      return `asks for a pre-vote in term ${message.term}, last entry ${position(message)}`
    case 'preVoteResponse':
      return `${message.voteGranted ? 'grants' : 'refuses'} a pre-vote, term ${message.term}`
    case 'requestVote':
      return `asks for a vote in term ${message.term}, last entry ${position(message)}${message.leadershipTransfer ? ', told to' : ''}`
    case 'timeoutNow':
      return `tells to campaign now, term ${message.term}`
    case 'requestVoteResponse':
      return `${message.voteGranted ? 'grants' : 'refuses'} a vote, term ${message.term}`
    case 'appendEntries': {
      const { term, prevLogIndex, prevLogTerm, entries, leaderCommit } = message
      const terms = entries.map((entry) => entryText(entry, name)).join(' ')
      return `appends [${terms}] after ${prevLogIndex}:${prevLogTerm}, commit ${leaderCommit}, term ${term}${session(message)}`
    }
    case 'appendEntriesResponse': {
      const { term, outcome, index, hintIndex, hintTerm } = message
      const hint = outcome === 'mismatch' ? ` (hint ${hintIndex}:${hintTerm})` : ''
      return `answers append: ${outcome} ${index}${hint}, term ${term}${session(message)}`
    }
    case 'heartbeat': {
      const { term, prevLogIndex, prevLogTerm, leaderCommit, round, leaseMs, sentMs } = message
      const lease = leaseMs === 0 ? '' : `, asks for ${leaseMs} ms at ${sentMs}`
      const commit = message.echoMs < 0 ? leaderCommit : `${leaderCommit} of this term`
      return `heartbeat after ${prevLogIndex}:${prevLogTerm}, commit ${commit}, round ${round}, term ${term}${session(message)}${lease}`
    }
    case 'heartbeatResponse': {
      const lease = message.leaseMs === 0 ? '' : `, promises ${message.leaseMs} ms from ${message.echoMs}`
      return `answers heartbeat: index ${message.index}, round ${message.round}, term ${message.term}${session(message)}${lease}${bootText(message)}`
    }
    case 'readIndexRequest':
      return `asks for a read index: read ${message.number}, boot ${message.boot}, term ${message.term}${message.byLease ? ', by lease' : ''}`
    case 'readIndexResponse': {
      const { number, boot, readIndex, term } = message
      return `answers read ${number}: index ${readIndex}, boot ${boot}, term ${term}`
    }
    case 'installSnapshot':
      return `sends snapshot ${snapshotText(receivedSnapshot(message), name)}, ${transferText(message)}`
    case 'installSnapshotResponse':
      return `answers snapshot: ${message.outcome} ${message.index}, ${transferText(message)}`
    case 'stateVersionRequest':
      return `asks which version it can apply, term ${message.term}${session(message)}`
    case 'stateVersionResponse':
      return `can apply version ${message.version}, term ${message.term}${session(message)}${bootText(message)}`
    default:
      // No model sends the other types, because models don't forward requests.
      return JSON.stringify(message)
  }
}

function transferText({ transfer, term, addedAt }: { transfer: number; term: Term; addedAt: LogIndex }): string {
  return `transfer ${transfer}, term ${term}${session({ addedAt })}`
}

/**
 * Formats the replication session number, by which a leader recognizes stale messages. Empty for session 0: an initial
 * member that has never reported lost entries.
 */
function session({ addedAt }: { readonly addedAt: LogIndex }): string {
  return addedAt === 0 ? '' : `, session ${addedAt}`
}

/** Formats the sender's boot number; empty in models where it doesn't matter. */
function bootText({ boot }: { readonly boot: number }): string {
  return boot === 0 ? '' : `, boot ${boot}`
}

/** Formats a log entry as its term, followed by the members if it is a configuration entry. */
function entryText({ type, term, data }: LogEntry, name: NameOf): string {
  const configuration = type === 'configuration' ? decodeConfiguration(data) : null
  return configuration === null ? String(term) : `${term}${configurationText(configuration, name)}`
}

function position({ lastLogIndex, lastLogTerm }: { lastLogIndex: LogIndex; lastLogTerm: Term }): string {
  return `${lastLogIndex}:${lastLogTerm}`
}

/**
 * Returns the term from which the packet is obsolete: once the receiver's durable term reaches that value, the packet
 * has no effect and can be removed from the network. Infinity if the packet can always have an effect.
 */
export function deadFromTerm({ message }: Packet): Term {
  const { type, term } = message
  if (type === 'preVoteResponse') return term
  if (type === 'requestVoteResponse') return message.voteGranted ? term + 1 : term
  if (type === 'appendEntriesResponse' || type === 'heartbeatResponse' || type === 'timeoutNow') return term + 1
  if (type === 'installSnapshotResponse') return term + 1
  if (type === 'stateVersionRequest' || type === 'stateVersionResponse') return term + 1
  return Number.POSITIVE_INFINITY
}
