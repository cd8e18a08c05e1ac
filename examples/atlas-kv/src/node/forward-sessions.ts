// The sessions in which this node forwards writes to the leader. If the leader changes meanwhile, the session resends
// the write, and it runs only once. Concurrent client writes go through one session, which combines them into one
// proposal and gives each its own outcome. A session has one proposal in flight at a time, so later writes use another
// session if one is free. All connections share a few sessions, because each costs a log entry and a record on every
// node.
import { isRaftError, type Proposed, RaftError, type RaftNode, type Session } from 'helios-raft'
import { answersWithValue, bytesIn } from '../state-machine/answers.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'

/** Sessions of this node. When all of them are in use, writes share them. */
export const MAX_FORWARD_SESSIONS = 64
/** Log time after which the cluster forgets an unused session: its node is gone, or has nothing to pass on. */
const SESSION_TTL_MS = 10 * 60 * 1_000
/** Bytes of values in answers that an unused session may keep. With more it is closed. */
export const MAX_KEPT_BYTES: number = 64 * 1024
/** For closing a session. When that fails, it expires by itself. */
const CLOSE_MS = 5_000
/** Most commands and bytes that begin in one session in the same turn: a session has no more in one proposal. */
export const TURN_COMMANDS = 256
export const TURN_BYTES: number = 256 * 1024

type SessionNode = Pick<RaftNode<KvCommand, KvResult>, 'openSession'>

/** What one client writes. */
interface ForwardedWrite {
  readonly commands: readonly KvCommand[]
  readonly sizeBytes: number
}

interface Lane {
  readonly session: Promise<Session<KvCommand, KvResult>>
  users: number
}

interface Turn {
  readonly lane: Lane
  count: number
  sizeBytes: number
}

export class ForwardSessions {
  readonly #node: SessionNode
  /** Those that take writes. One that was removed is closed when its last write has ended. */
  readonly #lanes = new Set<Lane>()
  /** Where writes begin in this turn, and what has begun there. */
  #current: Turn | null = null

  constructor(node: SessionNode) {
    this.#node = node
  }

  /**
   * Makes one append; results are in order. Tries again by itself until the time is up.
   * @param timeLeftMs - for the whole call, read before each part of it
   * @throws RaftError; `rejected` when none of the commands was or will be applied
   */
  async propose(write: ForwardedWrite, timeLeftMs: () => number): Promise<readonly Proposed<KvResult>[]> {
    for (;;) {
      try {
        return await this.#proposeIn(this.#laneOf(write, timeLeftMs()), write.commands, timeLeftMs)
      } catch (error) {
        const isForgotten = isRaftError(error, 'RAFT_SESSION_EXPIRED') && error.outcome === 'rejected'
        if (!isForgotten || timeLeftMs() === 0) throw error
        // Unused sessions are at least as old, so they have expired, too.
        for (const lane of this.#lanes) if (lane.users === 0) this.#lanes.delete(lane)
      }
    }
  }

  async #proposeIn(
    lane: Lane,
    commands: readonly KvCommand[],
    timeLeftMs: () => number,
  ): Promise<readonly Proposed<KvResult>[]> {
    lane.users += 1
    try {
      const session = await lane.session
      const proposed = await session.proposeMany(commands, { timeoutMs: timeLeftMs() })
      if (proposed.reduce((sum, { result }) => sum + bytesIn(result), 0) > MAX_KEPT_BYTES) this.#lanes.delete(lane)
      return proposed
    } catch (error) {
      // An answer that never arrived may be larger than MAX_KEPT_BYTES, too.
      const mayKeepValue = isRaftError(error) && error.outcome === 'unknown' && commands.some(answersWithValue)
      if (mayKeepValue || isRaftError(error, 'RAFT_SESSION_EXPIRED')) this.#lanes.delete(lane)
      throw error
    } finally {
      lane.users -= 1
      if (lane.users === 0 && !this.#lanes.has(lane)) close(lane)
    }
  }

  /** The session that this turn has begun with, or another one when that has enough to send. */
  #laneOf({ commands, sizeBytes }: ForwardedWrite, timeLeftMs: number): Lane {
    // A session keeps the answers of a proposal until the next one, so it has at most one that may be as large as a value.
    if (commands.some(answersWithValue)) return this.#take(timeLeftMs)
    if (this.#current === null) queueMicrotask(() => (this.#current = null))
    let current = this.#current
    const hasRoom =
      current !== null &&
      this.#lanes.has(current.lane) &&
      current.count + commands.length <= TURN_COMMANDS &&
      current.sizeBytes + sizeBytes <= TURN_BYTES
    if (current === null || !hasRoom) current = { lane: this.#take(timeLeftMs), count: 0, sizeBytes: 0 }
    this.#current = current
    current.count += commands.length
    current.sizeBytes += sizeBytes
    return current.lane
  }

  /** An unused session, a new one, or the session with the fewest writes. */
  #take(timeLeftMs: number): Lane {
    let best: Lane | null = null
    for (const lane of this.#lanes) {
      if (lane.users === 0) return lane
      if (best === null || lane.users < best.users) best = lane
    }
    return best === null || this.#lanes.size < MAX_FORWARD_SESSIONS ? this.#open(timeLeftMs) : best
  }

  #open(timeLeftMs: number): Lane {
    const options = { ttlMs: SESSION_TTL_MS, timeoutMs: timeLeftMs, forgetAbandonedCalls: true }
    const session = this.#node.openSession(options).catch((error: unknown) => {
      this.#lanes.delete(lane)
      throw unsent(error)
    })
    const lane: Lane = { session, users: 0 }
    this.#lanes.add(lane)
    return lane
  }
}

/** Runs in the background: nobody waits for it. */
function close({ session }: Lane): void {
  session.then((opened) => opened.close({ timeoutMs: CLOSE_MS })).catch(() => {})
}

/** Whether the session was opened may be unknown, but no write was sent in it. */
function unsent(error: unknown): unknown {
  if (!isRaftError(error) || error.outcome === 'rejected') return error
  return new RaftError(error.code, `no session could be opened: ${error.message}`, { cause: error })
}
