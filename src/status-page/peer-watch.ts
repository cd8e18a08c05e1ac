// Turns successive statuses of the leader into timeline events about its peers. Each event is dated when it happened.
// If a status doesn't reveal that time, the event is marked as approximate rather than given the time of the
// observation.
import type { Member, NodeId } from '../core/types.js'
import { evidenceOf } from '../node/diagnosis/evidence.js'
import { isAbsenceHarmless } from '../node/diagnosis/votes.js'
import type { PeerStatus } from '../node/reporting/peer-status.js'
import type { RaftStatus } from '../node/reporting/status.js'
import { between, type PageEvent, type Timeline, type When } from './timeline.js'

type Contact = 'heard' | 'silent' | 'refused'

export class PeerWatch {
  readonly #timeline: Timeline
  #contacts: ReadonlyMap<NodeId, Contact> = new Map()
  #observedAtMs: number | null = null
  #election: { readonly term: number; readonly when: When } | null = null
  /** The nodes that have been members ever since that election. Only their silence can date from it. */
  #membersSinceElection: readonly Member[] = []

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  /** Records when the leader of `term` was elected. */
  onElection(term: number, when: When, members: readonly Member[]): void {
    this.#election = { term, when }
    this.#membersSinceElection = members
  }

  onMembers(members: readonly Member[]): void {
    this.#membersSinceElection = members.filter(({ id }) => this.#isMemberSinceElection(id))
  }

  /** @param atMs - when the leader reported this status, ms since 1970 */
  observe(leader: RaftStatus, atMs: number): void {
    const evidence = evidenceOf([leader])
    const contacts = new Map<NodeId, Contact>()
    for (const peer of leader.peers) {
      const before = this.#contacts.get(peer.id)
      const seen = contactOf(peer)
      // Don't record an event when a non-voter that has left goes silent, because every deployment leaves some of those
      // behind.
      const isExpected = seen === 'silent' && evidence !== null && isAbsenceHarmless(peer.id, evidence)
      const contact = isExpected || seen === null ? before : seen
      if (contact === undefined) continue
      contacts.set(peer.id, contact)
      if (contact === before) continue
      if (contact === 'silent') this.#onSilence(leader, peer, atMs)
      else if (contact === 'refused') this.#add('trouble', `The leader refused '${peer.id}'`, this.#by(atMs))
      else if (before !== undefined) this.#add('relief', `'${peer.id}' is back`, this.#by(atMs))
    }
    this.#contacts = contacts
    this.#observedAtMs = atMs
  }

  #onSilence({ currentTerm }: RaftStatus, { id, lastContactMs }: PeerStatus, atMs: number): void {
    if (lastContactMs !== null) return this.#add('trouble', `'${id}' stopped answering`, { atMs: atMs - lastContactMs })
    if (this.#election?.term === currentTerm && this.#isMemberSinceElection(id)) {
      this.#add('trouble', `'${id}' did not answer the new leader`, this.#election.when)
    } else {
      this.#add('trouble', `'${id}' did not answer the leader`, this.#by(atMs))
    }
  }

  #isMemberSinceElection(id: NodeId): boolean {
    return this.#membersSinceElection.some((member) => member.id === id)
  }

  /**
   * Returns the time to show for an event that happened between the previous status observation and the one at `atMs`.
   */
  #by(atMs: number): When {
    return between({ afterMs: this.#observedAtMs, atMs })
  }

  #add(kind: PageEvent['kind'], text: string, when: When): void {
    this.#timeline.add({ ...when, kind, text, topic: null })
  }
}

/**
 * Classifies the leader's contact with a peer; null while it is too early to tell, because a new leader hasn't heard
 * from it yet.
 */
function contactOf({ refusal, silent, lastContactMs }: PeerStatus): Contact | null {
  if (refusal !== null) return 'refused'
  if (silent) return 'silent'
  return lastContactMs === null ? null : 'heard'
}
