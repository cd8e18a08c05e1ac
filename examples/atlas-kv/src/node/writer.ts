// Gets client writes, from both RESP and HTTP, into the log. A leader proposes them directly. Any other node forwards
// them through a session, so that it can resend them after a leader change without applying anything twice. A leader
// doesn't need that overhead: if it loses leadership but stays up, it still learns the outcome of its writes.
import { isRaftError, type Proposed, RaftError, type RaftNode } from 'helios-raft'
import { returnsValue } from '../state-machine/result-limits.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import { commandSize } from '../state-machine/command-codec.js'
import { Admission } from './admission.js'
import { DataCapacity, NO_LIMITS } from './data-capacity.js'
import { ForwardSessions } from './forward-sessions.js'
import { growthOf } from './growth.js'
import { SharedTurns } from './shared-turns.js'

/** Timeout for a write, including all retries, in ms. */
export const WRITE_MS = 5_000

type WriterNode = Pick<RaftNode<KvCommand, KvResult>, 'isLeader' | 'proposeMany' | 'openSession'>

interface WriterOptions {
  readonly node: WriterNode
  /** Returns monotonic time, in ms. */
  readonly now: () => number
  /** Tracks the memory limits for data. @defaultValue no limits */
  readonly room?: DataCapacity
  /** Whether writes join their callers' traces, which adds overhead to each write. @defaultValue false */
  readonly isTraced?: boolean
  /** Returns whether the node refuses every write for lack of disk space. @defaultValue never */
  readonly isDiskFull?: () => boolean
}

type Results = readonly Proposed<KvResult>[]

/** A batch of writes from one client, proposed as one append. */
interface Write {
  readonly commands: readonly KvCommand[]
  readonly count: number
  readonly sizeBytes: number
  /** Estimated number of bytes that the writes may add to the data. */
  readonly addedBytes: number
}

export class Writer {
  /** The remaining capacity for data. Callers check it before a write that adds data. */
  readonly room: DataCapacity
  readonly #options: WriterOptions
  readonly #sessions: ForwardSessions
  readonly #turns: SharedTurns
  readonly #admission: Admission

  constructor(options: WriterOptions) {
    this.#options = options
    this.room = options.room ?? new DataCapacity(NO_LIMITS, () => ({ bytes: 0, heapBytes: 0 }))
    this.#sessions = new ForwardSessions(options.node)
    this.#turns = new SharedTurns({ now: options.now })
    this.#admission = new Admission({ now: options.now })
  }

  /**
   * Returns whether the command must be the last in its append. A session caches the results of an append until the
   * next one, so only one of them may be as large as a value.
   */
  endsAppend(command: KvCommand): boolean {
    return returnsValue(command) && !this.#options.node.isLeader
  }

  /**
   * Proposes the commands as one append and returns their results in order.
   * @throws RaftError; if the outcome is unknown, a prefix of the commands may be applied
   */
  write(commands: readonly KvCommand[], ageMs = 0): Promise<Results> {
    if (this.room.noPeersRefusal !== null) return refuse(this.room.noPeersRefusal)
    const write = writeOf(commands)
    if (this.#canUseFastPath(commands) && this.#admission.enter(write)) return this.#writeFast(write)
    return this.#admit(write, () => this.#write(write, this.#deadline()), ageMs)
  }

  /**
   * Waits until the commands are admitted, then runs `call`, which proposes them.
   * @param ageMs - how long the oldest command has already waited
   * @throws RaftError RAFT_OVERLOADED, `rejected`, if the wait takes too long; RAFT_INVALID_CONFIGURATION while the
   * node lacks its peers
   */
  admit<T>(commands: readonly KvCommand[], call: () => Promise<T>, ageMs = 0): Promise<T> {
    if (this.room.noPeersRefusal !== null) return refuse(this.room.noPeersRefusal)
    return this.#admit(writeOf(commands), call, ageMs)
  }

  /** Current limit on a client's commands in one append, so that other clients get their share. */
  get share(): number {
    return this.#admission.share
  }

  #admit<T>({ count, sizeBytes, addedBytes }: Write, call: () => Promise<T>, ageMs: number): Promise<T> {
    return this.room.during(addedBytes, () => this.#admission.run({ count, sizeBytes, ageMs }, call))
  }

  #canUseFastPath(commands: readonly KvCommand[]): boolean {
    const { node, isTraced = false } = this.#options
    return !isTraced && node.isLeader && canUseSession(commands)
  }

  /** Fast path of `#write` on a leader. It uses fewer promises, because they cost more than most commands do. */
  #writeFast(write: Write): Promise<Results> {
    const { commands, addedBytes } = write
    const timeLeftMs = this.#deadline()
    const leave = (isAnswered: boolean): void => {
      this.#turns.end(1)
      this.room.reserve(-addedBytes)
      this.#admission.leave(write, isAnswered)
    }
    this.room.reserve(addedBytes)
    return new Promise((resolve, reject) => {
      const onResults = (results: Results): void => {
        leave(true)
        resolve(results)
      }
      const onError = (error: unknown): void => {
        leave(false)
        if (isRejectedAsNonLeader(error)) resolve(this.#admit(write, () => this.#forward(write, timeLeftMs), 0))
        else reject(error)
      }
      this.#turns.begin(() => void this.#append(commands).then(onResults, onError))
    })
  }

  #deadline(): () => number {
    const { now } = this.#options
    const end = now() + WRITE_MS
    return () => Math.max(0, end - now())
  }

  async #write(write: Write, timeLeftMs: () => number): Promise<Results> {
    const { node } = this.#options
    const { commands } = write
    if (!canUseSession(commands)) return node.proposeMany(commands)
    if (node.isLeader) {
      try {
        return await this.#turns.run(() => this.#append(commands))
      } catch (error) {
        if (!isRejectedAsNonLeader(error)) throw error
      }
    }
    return this.#forward(write, timeLeftMs)
  }

  /** Forwards a write to the leader. Writes that start in the same turn are sent together. */
  #forward(write: Write, timeLeftMs: () => number): Promise<Results> {
    return this.#turns.run(() => this.#proposeViaSession(write, timeLeftMs))
  }

  async #proposeViaSession(write: Write, timeLeftMs: () => number): Promise<Results> {
    // A follower with a full disk can't open a session, so the write would time out. The node refuses it with advice.
    if (this.#sessions.isEmpty && this.#options.isDiskFull?.()) return this.#options.node.proposeMany(write.commands)
    try {
      return await this.#sessions.propose(write, timeLeftMs)
    } catch (error) {
      // The cluster's session limit is reached. Without a session the write is sent only once, and a leader change
      // leaves its outcome unknown.
      if (!isRaftError(error, 'RAFT_OVERLOADED') || error.outcome !== 'rejected') throw error
      return this.#options.node.proposeMany(write.commands, { timeoutMs: timeLeftMs() })
    }
  }

  /** Proposes on this node. If it is no longer the leader, the writes are forwarded as on a follower. */
  #append(commands: readonly KvCommand[]): Promise<Results> {
    const { node } = this.#options
    if (node.isLeader) return node.proposeMany(commands)
    const text = 'this node stopped leading before the write was proposed'
    return Promise.reject(new RaftError('RAFT_NOT_LEADER', text, { outcome: 'rejected' }))
  }
}

function refuse(text: string): Promise<never> {
  return Promise.reject(new RaftError('RAFT_INVALID_CONFIGURATION', text))
}

function writeOf(commands: readonly KvCommand[]): Write {
  let addedBytes = 0
  let sizeBytes = 0
  for (const command of commands) {
    addedBytes += growthOf(command)
    sizeBytes += commandSize(command)
  }
  return { commands, count: commands.length, sizeBytes, addedBytes }
}

/**
 * Returns whether the commands may go through a session. A session caches the results of an append, so only the last
 * one may be as large as a value.
 */
function canUseSession(commands: readonly KvCommand[]): boolean {
  for (let at = commands.length - 2; at >= 0; at--) {
    const command = commands[at]
    if (command !== undefined && returnsValue(command)) return false
  }
  return true
}

/** Returns whether the error means that this node is no longer the leader and the write was not applied. */
function isRejectedAsNonLeader(error: unknown): boolean {
  return isRaftError(error, 'RAFT_LEADERSHIP_LOST', 'RAFT_NOT_LEADER') && error.outcome === 'rejected'
}
