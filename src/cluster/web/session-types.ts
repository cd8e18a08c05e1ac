// The public types of `sessionStore`. They fit those of express-session and @fastify/session without importing either.
import type { OutageOptions } from './outage.js'

/** Options of `sessionStore`. */
export interface SessionStoreOptions<Base> extends OutageOptions {
  /** `session.Store` of express-session, which needs its stores to extend it. Leave it out for @fastify/session. */
  readonly Store?: (abstract new () => Base) | undefined
  /** The map that holds the sessions. @defaultValue 'sessions' */
  readonly map?: string | undefined
  /** How long a session whose cookie has no end outlasts its last request, ms. @defaultValue a day */
  readonly ttlMs?: number | undefined
  /** With so many, a new one is refused with RAFT_OVERLOADED, so that visitors can't fill what all maps share. @defaultValue 250_000 */
  readonly maxSessions?: number | undefined
}

/** What the middlewares call. Errors go to `done`. The caller names the type of its sessions. */
export interface SessionStore {
  /** Gives null if there is no such session, or its time is over. */
  get<Session>(id: string, done: (error: Error | null, session?: Session | null) => void): void
  /** The session ends at its `cookie.expires`. Its values are kept as JSON. */
  set(id: string, session: object, done?: (error: Error | null) => void): void
  /** Takes over the cookie and its end. It does nothing if the session is gone, has other values by now, or was renewed by a later request. */
  touch(id: string, session: object, done?: (error: Error | null) => void): void
  destroy(id: string, done?: (error: Error | null) => void): void
  /** Each session with its `id`. */
  all<Session>(done: (error: Error | null, sessions?: (Session & { id: string })[]) => void): void
  ids(done: (error: Error | null, ids?: string[]) => void): void
  length(done: (error: Error | null, length?: number) => void): void
  /** Ends all sessions. */
  clear(done?: (error: Error | null) => void): void
}
