// Sessions by id, in a ring. The ring is the order in which they are checked for expiry. It is the same on every node, and is part of
// snapshots. Each step takes constant time; a Map alone would step over deleted entries. What a snapshot has captured must stay as it
// was, so the first change after that is made to a copy.
import { LiveSession, type SessionRecord } from './session-record.js'

interface Link {
  session: LiveSession
  /** A snapshot may still be reading `session`. */
  isCaptured: boolean
  previous: Link
  next: Link
}

export class SessionRing {
  readonly #links = new Map<string, Link>()
  /** The session that hasn't been checked for the longest time. */
  #first: Link | null = null

  get size(): number {
    return this.#links.size
  }

  get(id: string): LiveSession | undefined {
    return this.#links.get(id)?.session
  }

  /** Returns the session to change: the session itself, or a copy that takes its place if a snapshot has captured it. */
  editable(session: LiveSession): LiveSession {
    return this.#links.get(session.id)?.isCaptured === true ? this.set(session) : session
  }

  /** Puts a copy of the record in place of the session with its id, or at the end, and returns that copy. */
  set(record: SessionRecord): LiveSession {
    const session = new LiveSession(record)
    const held = this.#links.get(session.id)
    if (held !== undefined) {
      held.session = session
      held.isCaptured = false
      return session
    }
    const link = { session, isCaptured: false } as Link
    this.#links.set(session.id, link)
    this.#first ??= link
    link.next = this.#first
    link.previous = link === this.#first ? link : this.#first.previous
    link.previous.next = link
    link.next.previous = link
    return session
  }

  delete(id: string): void {
    const link = this.#links.get(id)
    if (link === undefined) return
    this.#links.delete(id)
    link.previous.next = link.next
    link.next.previous = link.previous
    if (this.#first === link) this.#first = link.next === link ? null : link.next
  }

  /** Returns the session that hasn't been checked for the longest time, and moves it to the end. */
  turn(): LiveSession | undefined {
    const first = this.#first
    if (first === null) return undefined
    this.#first = first.next
    return first.session
  }

  /** All sessions as they are now, in the order of the ring. Later changes don't affect them. */
  capture(): readonly SessionRecord[] {
    const sessions: SessionRecord[] = []
    let link = this.#first
    for (let count = 0; link !== null && count < this.#links.size; count++) {
      sessions.push(link.session)
      link.isCaptured = true
      link = link.next
    }
    return sessions
  }
}
