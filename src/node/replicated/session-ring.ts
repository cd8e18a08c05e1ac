// Sessions by id, linked in a ring that defines the order of expiry checks. The order is the same on every node, and is
// part of snapshots. Each operation is O(1), whereas iterating a Map alone would have to skip deleted entries. Sessions
// captured by a snapshot are copied on write.
import { LiveSession, type SessionRecord } from './session-record.js'

interface Link {
  session: LiveSession
  /** Whether a snapshot may still be reading `session`. */
  isCaptured: boolean
  previous: Link
  next: Link
}

export class SessionRing {
  readonly #links = new Map<string, Link>()
  /** The least recently checked session. */
  #first: Link | null = null

  get size(): number {
    return this.#links.size
  }

  get(id: string): LiveSession | undefined {
    return this.#links.get(id)?.session
  }

  /**
   * Returns a session that is safe to modify (copy-on-write). If a snapshot may still be reading the session, it is
   * replaced by a copy, which is returned.
   */
  editable(session: LiveSession): LiveSession {
    return this.#links.get(session.id)?.isCaptured === true ? this.set(session) : session
  }

  /**
   * Stores a copy of the record and returns the copy. It replaces the session with the same id; a new session goes last
   * in the order of expiry checks.
   */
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

  /** Returns the next session to check for expiry, and moves it to the end of the round-robin order. */
  rotate(): LiveSession | undefined {
    const first = this.#first
    if (first === null) return undefined
    this.#first = first.next
    return first.session
  }

  /**
   * Sums `sizeOf` over at most `count` sessions in ring order, starting at the id `from` or at the first. Also returns
   * the id to continue at, which is undefined after the last session.
   */
  sum(
    sizeOf: (session: SessionRecord) => number,
    count: number,
    from?: string,
  ): { bytes: number; next?: string | undefined } {
    let link = from === undefined ? this.#first : this.#links.get(from)
    let bytes = 0
    for (let visited = 0; link && visited < count; visited++) {
      bytes += sizeOf(link.session)
      link = link.next === this.#first ? null : link.next
    }
    return { bytes, next: link?.session.id }
  }

  /** Returns all sessions in ring order, unaffected by later changes. */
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
