// Sessions by id, linked in a ring that defines the order of expiry checks. The order is the same on every node, and is
// part of snapshots. Each operation is O(1), whereas iterating a Map alone would have to skip deleted entries. Sessions
// captured by a snapshot are copied on write.
import { LiveSession, type SessionRecord } from './session-record.js'

export class SessionRing {
  readonly #sessions = new Map<string, LiveSession>()
  /** The least recently checked session. */
  #first: LiveSession | null = null

  get size(): number {
    return this.#sessions.size
  }

  get(id: string): LiveSession | undefined {
    return this.#sessions.get(id)
  }

  /**
   * Returns a session that is safe to modify (copy-on-write). If a snapshot may still be reading the session, it is
   * replaced by a copy, which is returned.
   */
  editable(session: LiveSession): LiveSession {
    if (!session.isCaptured) return session
    const copy = this.set(session, this.get(session.id))
    copy.hasOneClient = session.hasOneClient
    return copy
  }

  /**
   * Stores a copy of the record and returns the copy. A new session goes last in the order of expiry checks.
   * @param held - the stored session with the same id, whose place the copy takes
   */
  set(record: SessionRecord, held: LiveSession | undefined): LiveSession {
    const session = new LiveSession(record)
    this.#sessions.set(session.id, session)
    session.linkBefore(held ?? this.#first ?? session)
    if (this.#first === null || this.#first === held) this.#first = session
    held?.unlink()
    return session
  }

  delete(session: LiveSession): void {
    this.#sessions.delete(session.id)
    if (this.#first === session) this.#first = session.next === session ? null : session.next
    session.unlink()
  }

  /** Returns the next session to check for expiry, and moves it to the end of the round-robin order. */
  rotate(): LiveSession | undefined {
    const first = this.#first
    if (first === null) return undefined
    this.#first = first.next
    return first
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
    let session = from === undefined ? this.#first : this.#sessions.get(from)
    let bytes = 0
    for (let visited = 0; session && visited < count; visited++) {
      bytes += sizeOf(session)
      session = session.next === this.#first ? null : session.next
    }
    return { bytes, next: session?.id }
  }

  /** Returns all sessions in ring order, unaffected by later changes. */
  capture(): readonly SessionRecord[] {
    const sessions: SessionRecord[] = []
    for (let session = this.#first; session !== null && sessions.length < this.size; session = session.next) {
      session.isCaptured = true
      sessions.push(session)
    }
    return sessions
  }
}
