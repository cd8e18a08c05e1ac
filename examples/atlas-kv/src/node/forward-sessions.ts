// Sessions through which this node forwards writes to the leader. If the leader changes, the session resends the write,
// which is still applied only once. Concurrent client writes share one session, which batches them into one proposal
// and reports each outcome separately. A session has one proposal in flight at a time, so later writes use another
// session if one is free. All connections share a small pool of sessions, because each session costs a log entry and a
// record on every node.
import { isRaftError, type Proposed, RaftError, type RaftNode, type Session } from 'helios-raft'
import { returnsValue, bytesIn } from '../state-machine/result-limits.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'

/** Maximum number of sessions per node. When all are in use, writes share them. */
export const MAX_FORWARD_SESSIONS = 64
/** Log time after which the cluster expires an idle session, whose node is gone or has nothing to forward. */
const SESSION_TTL_MS = 10 * 60 * 1_000
/** Maximum bytes of values that an idle session may retain in cached results. A session that exceeds it is closed. */
export const MAX_KEPT_BYTES: number = 64 * 1024
/** Timeout for closing a session. If closing fails, the session expires on its own. */
const CLOSE_MS = 5_000
/**
 * Maximum commands and bytes assigned to one session in one event loop turn. A session sends no more than this in one
 * proposal.
 */
export const TURN_COMMANDS = 256
export const TURN_BYTES: number = 256 * 1024

type SessionNode = Pick<RaftNode<KvCommand, KvResult>, 'openSession'>

/** A batch of writes from one client. */
interface ForwardedWrite {
  readonly commands: readonly KvCommand[]
  readonly sizeBytes: number
}

interface PooledSession {
  readonly session: Promise<Session<KvCommand, KvResult>>
  users: number
}

interface Turn {
  readonly lane: PooledSession
  count: number
  sizeBytes: number
}

export class ForwardSessions {
  readonly #node: SessionNode
  /** Sessions that accept writes. A removed session is closed once its last write has finished. */
  readonly #pool = new Set<PooledSession>()
  /** The session that takes this turn's writes, and how much has been assigned to it. */
  #current: Turn | null = null

  constructor(node: SessionNode) {
    this.#node = node
  }

  /** Whether the next write must open a session. */
  get isEmpty(): boolean {
    return this.#pool.size === 0
  }

  /**
   * Proposes the commands as one append and returns their results in order. Retries until the timeout expires.
   * @param timeLeftMs - returns the time left for the whole call; checked before each step
   * @throws RaftError; `rejected` when none of the commands was or will be applied
   */
  async propose(write: ForwardedWrite, timeLeftMs: () => number): Promise<readonly Proposed<KvResult>[]> {
    for (;;) {
      try {
        return await this.#proposeIn(this.#sessionFor(write, timeLeftMs()), write.commands, timeLeftMs)
      } catch (error) {
        const isExpired = isRaftError(error, 'RAFT_SESSION_EXPIRED') && error.outcome === 'rejected'
        if (!isExpired || timeLeftMs() === 0) throw error
        // Idle sessions are at least as old, so they have expired too.
        for (const lane of this.#pool) if (lane.users === 0) this.#pool.delete(lane)
      }
    }
  }

  async #proposeIn(
    lane: PooledSession,
    commands: readonly KvCommand[],
    timeLeftMs: () => number,
  ): Promise<readonly Proposed<KvResult>[]> {
    lane.users += 1
    try {
      const session = await lane.session
      const proposed = await session.proposeMany(commands, { timeoutMs: timeLeftMs() })
      if (proposed.reduce((sum, { result }) => sum + bytesIn(result), 0) > MAX_KEPT_BYTES) this.#pool.delete(lane)
      return proposed
    } catch (error) {
      // The session may have cached a result that never arrived here and that exceeds MAX_KEPT_BYTES.
      const mayKeepValue = isRaftError(error) && error.outcome === 'unknown' && commands.some(returnsValue)
      if (mayKeepValue || isRaftError(error, 'RAFT_SESSION_EXPIRED')) this.#pool.delete(lane)
      throw error
    } finally {
      lane.users -= 1
      if (lane.users === 0 && !this.#pool.has(lane)) close(lane)
    }
  }

  /** Returns the session already in use in this turn, or another one if that session's batch is full. */
  #sessionFor({ commands, sizeBytes }: ForwardedWrite, timeLeftMs: number): PooledSession {
    // A session caches a proposal's results until the next proposal, so allow at most one result that may be as large
    // as a value.
    if (commands.some(returnsValue)) return this.#take(timeLeftMs)
    if (this.#current === null) queueMicrotask(() => (this.#current = null))
    let current = this.#current
    const hasRoom =
      current !== null &&
      this.#pool.has(current.lane) &&
      current.count + commands.length <= TURN_COMMANDS &&
      current.sizeBytes + sizeBytes <= TURN_BYTES
    if (current === null || !hasRoom) current = { lane: this.#take(timeLeftMs), count: 0, sizeBytes: 0 }
    this.#current = current
    current.count += commands.length
    current.sizeBytes += sizeBytes
    return current.lane
  }

  /** Returns an idle session, else a new one, else the session with the fewest writes. */
  #take(timeLeftMs: number): PooledSession {
    let best: PooledSession | null = null
    for (const lane of this.#pool) {
      if (lane.users === 0) return lane
      if (best === null || lane.users < best.users) best = lane
    }
    return best === null || this.#pool.size < MAX_FORWARD_SESSIONS ? this.#open(timeLeftMs) : best
  }

  #open(timeLeftMs: number): PooledSession {
    const options = { ttlMs: SESSION_TTL_MS, timeoutMs: timeLeftMs, forgetAbandonedCalls: true }
    const session = this.#node.openSession(options).catch((error: unknown) => {
      this.#pool.delete(lane)
      throw asRejected(error)
    })
    const lane: PooledSession = { session, users: 0 }
    this.#pool.add(lane)
    return lane
  }
}

/** Closes a session in the background, ignoring errors. */
function close({ session }: PooledSession): void {
  session.then((opened) => opened.close({ timeoutMs: CLOSE_MS })).catch(() => {})
}

/**
 * Converts a failure to open a session into a `rejected` error: the session may or may not exist, but no write was sent
 * through it.
 */
function asRejected(error: unknown): unknown {
  if (!isRaftError(error) || error.outcome === 'rejected') return error
  return new RaftError(error.code, `no session could be opened: ${error.message}`, { cause: error })
}
