// The public types of `sessionStore`. They are compatible with express-session and @fastify/session without importing
// either.
import type { OutageOptions } from './circuit-breaker.js'

/** Options of `sessionStore`. */
export interface SessionStoreOptions<Base> extends OutageOptions {
  /** express-session's `session.Store`, which its stores must extend. Omit it for `@fastify/session`. */
  readonly Store?: (abstract new () => Base) | undefined
  /** The map that holds the sessions. @defaultValue 'sessions' */
  readonly map?: string | undefined
  /** How long a session is kept after its last request if its cookie has no expiry, in ms. @defaultValue a day */
  readonly ttlMs?: number | undefined
  /**
   * Maximum number of sessions. Beyond it, or beyond the cluster's `limits.sessionBytes`, sessions are evicted: first
   * those that no request has used since their creation, oldest first.
   * @defaultValue 250_000
   */
  readonly maxSessions?: number | undefined
  /**
   * How long saves to a destroyed session's id are ignored, in ms, so that a request that began before a logout doesn't
   * undo the logout. Use 0 if your `genid` reuses session ids for new logins.
   * @defaultValue a day
   */
  readonly logoutMs?: number | undefined
}

/** The methods that the middlewares call. Errors go to `done`. The caller specifies the type of its sessions. */
export interface SessionStore {
  /**
   * Loads a session. Passes null to `done` if the session doesn't exist or has expired. Passes an error if this process
   * can't reach the cluster, unless it has `failOpen` and a copy of the session.
   */
  get<Session>(id: string, done: (error: Error | null, session?: Session | null) => void): void
  /** Saves a session as JSON. It expires at its `cookie.expires`. Does nothing if it was destroyed: see `logoutMs`. */
  set(id: string, session: object, done?: (error: Error | null) => void): void
  /**
   * Replaces a session, for `@fastify/session` 11.2 and later. Passes an error with the code `ENOENT` if the session no
   * longer exists, or was regenerated and so has another generation.
   */
  compareAndSet(id: string, generation: string, session: object, done?: (error: Error | null) => void): void
  /**
   * Updates the cookie and its expiry. Does nothing if the session no longer exists, has changed, or was renewed by a
   * later request.
   */
  touch(id: string, session: object, done?: (error: Error | null) => void): void
  destroy(id: string, done?: (error: Error | null) => void): void
  /** Lists all sessions, each with its `id`. Fails with RAFT_TOO_LARGE if they wouldn't fit in memory. */
  all<Session>(done: (error: Error | null, sessions?: (Session & { id: string })[]) => void): void
  ids(done: (error: Error | null, ids?: string[]) => void): void
  length(done: (error: Error | null, length?: number) => void): void
  /** Destroys all sessions. */
  clear(done?: (error: Error | null) => void): void
}
