// A span for the round trip of each message to a peer. Only for instruments that ask for individual messages.
import { NO_RESPONSE_LEASE_MS } from '../../core/commit-notice.js'
import type { Message } from '../../core/messages.js'
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'
import { NO_PARENT, type Span, type Spans } from '../options/spans.js'

/** Maximum number of messages awaiting an answer. The oldest are dropped. */
const MAX_AWAITED = 1_024

/**
 * The key that matches a response to its request: the request's type and the fields that the response echoes. It is a
 * range, because a response may echo either the start or the end of the request's entries.
 */
interface RequestKey {
  readonly type: Message['type']
  readonly from: number
  readonly to: number
}

interface Awaited extends RequestKey {
  readonly peer: NodeId
  readonly span: Span
}

export class MessageSpans {
  readonly #spans: Spans
  readonly #awaited = new Set<Awaited>()

  constructor(spans: Spans) {
    this.#spans = spans
  }

  sent(peer: NodeId, message: Message): void {
    const question = requestKeyOf(message)
    if (question === null) return
    const attributes = { 'raft.peer': peer, 'raft.term': message.term }
    const span = this.#spans.begin(`raft.${message.type}`, attributes, NO_PARENT)
    this.#awaited.add({ ...question, peer, span })
    const [oldest] = this.#awaited
    if (this.#awaited.size > MAX_AWAITED && oldest !== undefined) this.#giveUp(oldest, 'later messages wait too')
  }

  received(peer: NodeId, message: Message): void {
    const answered = answeredBy(message)
    if (answered === null) return
    for (const each of this.#awaited) {
      const isIt = each.type === answered.type && (each.from === answered.from || each.to === answered.to)
      if (!isIt || each.peer !== peer) continue
      this.#awaited.delete(each)
      each.span.end()
      return
    }
  }

  close(): void {
    for (const each of this.#awaited) this.#giveUp(each, 'this node is stopping')
  }

  #giveUp(awaited: Awaited, why: string): void {
    this.#awaited.delete(awaited)
    awaited.span.end(new RaftError('RAFT_TIMEOUT', `'${awaited.peer}' has not answered: ${why}`))
  }
}

/** Returns the key of a request; null for a message that expects no response. */
function requestKeyOf(message: Message): RequestKey | null {
  const { type } = message
  switch (type) {
    case 'preVote':
      return at(type, message.round)
    case 'requestVote':
    case 'installSnapshot':
    case 'stateVersionRequest':
      return at(type, 0)
    case 'appendEntries':
      return { type, from: message.prevLogIndex, to: message.prevLogIndex + message.entries.length }
    case 'heartbeat':
      return message.leaseMs === NO_RESPONSE_LEASE_MS ? null : at(type, message.sentMs)
    case 'proposeRequest':
    case 'readIndexRequest':
    case 'membershipRequest':
    case 'replicasRequest':
      return at(type, message.number)
    case 'digestRequest':
      return at(type, message.index)
    default:
      return null
  }
}

/** Returns the key of the request that `message` answers; null if it isn't a response. */
function answeredBy(message: Message): RequestKey | null {
  switch (message.type) {
    case 'preVoteResponse':
      return at('preVote', message.round)
    case 'requestVoteResponse':
      return at('requestVote', 0)
    case 'installSnapshotResponse':
      return at('installSnapshot', 0)
    case 'stateVersionResponse':
      return at('stateVersionRequest', 0)
    case 'appendEntriesResponse':
      return message.outcome === 'success'
        ? { type: 'appendEntries', from: -1, to: message.index }
        : { type: 'appendEntries', from: message.index, to: -1 }
    case 'heartbeatResponse':
      return at('heartbeat', message.echoMs)
    case 'proposeResponse':
      return at('proposeRequest', message.number)
    case 'readIndexResponse':
      return at('readIndexRequest', message.number)
    case 'membershipResponse':
      return at('membershipRequest', message.number)
    case 'replicasResponse':
      return at('replicasRequest', message.number)
    case 'digestResponse':
      return at('digestRequest', message.index)
    default:
      return null
  }
}

function at(type: Message['type'], position: number): RequestKey {
  return { type, from: position, to: position }
}
