// How client writes get into the log, from both RESP and HTTP. A leader proposes them directly. Any other node forwards
// them in a session, so that it can resend them after a leader change without applying anything twice. A leader avoids
// that cost: if it loses leadership but stays up, it learns the outcome of its writes.
import { isRaftError, type Proposed, RaftError, type RaftNode } from 'helios-raft'
import { answersWithValue } from '../state-machine/answers.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import { commandSize } from '../state-machine/command-codec.js'
import { Admission } from './admission.js'
import { DataRoom, NO_LIMITS } from './data-room.js'
import { ForwardSessions } from './forward-sessions.js'
import { growthOf } from './growth.js'
import { SharedTurns } from './shared-turns.js'

/** For a write with all its attempts, ms. */
export const WRITE_MS = 5_000

type WriterNode = Pick<RaftNode<KvCommand, KvResult>, 'isLeader' | 'proposeMany' | 'openSession'>

interface WriterOptions {
  readonly node: WriterNode
  /** Ms of a monotonic clock. */
  readonly now: () => number
  /** @defaultValue without limits */
  readonly room?: DataRoom
  /** Whether writes belong to the traces of their callers, which costs each some more. @defaultValue false */
  readonly isTraced?: boolean
}

type Results = readonly Proposed<KvResult>[]

/** Writes of one client, which go into one append. */
interface Write {
  readonly commands: readonly KvCommand[]
  readonly count: number
  readonly sizeBytes: number
  /** What they may add to the data. */
  readonly addedBytes: number
}

export class Writer {
  /** The room left for data. Callers check it before a write that adds data. */
  readonly room: DataRoom
  readonly #options: WriterOptions
  readonly #sessions: ForwardSessions
  readonly #turns: SharedTurns
  readonly #admission: Admission

  constructor(options: WriterOptions) {
    this.#options = options
    this.room = options.room ?? new DataRoom(NO_LIMITS, () => ({ bytes: 0, heapBytes: 0 }))
    this.#sessions = new ForwardSessions(options.node)
    this.#turns = new SharedTurns({ now: options.now })
    this.#admission = new Admission({ now: options.now })
  }

  /**
   * Whether nothing may follow in the same append. A session keeps the answers of an append until the next one, so only
   * one of them may be as large as a value.
   */
  endsAppend(command: KvCommand): boolean {
    return answersWithValue(command) && !this.#options.node.isLeader
  }

  /**
   * Makes one append; results are in order. @throws RaftError; when the outcome is unknown, some of the first commands
   * may be applied
   */
  write(commands: readonly KvCommand[], ageMs = 0): Promise<Results> {
    const write = writeOf(commands)
    if (this.#isUsual(commands) && this.#admission.enter(write)) return this.#writeAtOnce(write)
    return this.#admit(write, () => this.#write(write, this.#deadline()), ageMs)
  }

  /**
   * Begins the call, which proposes the commands, when it is their turn.
   * @param ageMs - how long the oldest of them has waited before
   * @throws RaftError RAFT_OVERLOADED, `rejected`, when that takes too long
   */
  admit<T>(commands: readonly KvCommand[], call: () => Promise<T>, ageMs = 0): Promise<T> {
    return this.#admit(writeOf(commands), call, ageMs)
  }

  /** How many commands a client may have in one append now, so that the others have their share. */
  get share(): number {
    return this.#admission.share
  }

  #admit<T>({ count, sizeBytes, addedBytes }: Write, call: () => Promise<T>, ageMs: number): Promise<T> {
    return this.room.during(addedBytes, () => this.#admission.run({ count, sizeBytes, ageMs }, call))
  }

  #isUsual(commands: readonly KvCommand[]): boolean {
    const { node, isTraced = false } = this.#options
    return !isTraced && node.isLeader && isForSession(commands)
  }

  /** The same as `#write` on a leader, with fewer promises: they cost more than most commands. */
  #writeAtOnce(write: Write): Promise<Results> {
    const { commands, addedBytes } = write
    const timeLeftMs = this.#deadline()
    const leave = (isAnswered: boolean): void => {
      this.#turns.end(1)
      this.room.expect(-addedBytes)
      this.#admission.leave(write, isAnswered)
    }
    this.room.expect(addedBytes)
    return new Promise((resolve, reject) => {
      const onResults = (results: Results): void => {
        leave(true)
        resolve(results)
      }
      const onError = (error: unknown): void => {
        leave(false)
        if (isLost(error)) resolve(this.#admit(write, () => this.#passOn(write, timeLeftMs), 0))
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
    if (!isForSession(commands)) return node.proposeMany(commands)
    if (node.isLeader) {
      try {
        return await this.#turns.run(() => this.#append(commands))
      } catch (error) {
        if (!isLost(error)) throw error
      }
    }
    return this.#passOn(write, timeLeftMs)
  }

  /** Sends it to the leader. Writes that begin in the same turn go there together. */
  #passOn(write: Write, timeLeftMs: () => number): Promise<Results> {
    return this.#turns.run(() => this.#proposeElsewhere(write, timeLeftMs))
  }

  async #proposeElsewhere(write: Write, timeLeftMs: () => number): Promise<Results> {
    try {
      return await this.#sessions.propose(write, timeLeftMs)
    } catch (error) {
      // The cluster has no room for another session. Without one the write is sent once, and a change of leader leaves
      // its outcome unknown.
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

function writeOf(commands: readonly KvCommand[]): Write {
  let [addedBytes, sizeBytes] = [0, 0]
  for (const command of commands) {
    addedBytes += growthOf(command)
    sizeBytes += commandSize(command)
  }
  return { commands, count: commands.length, sizeBytes, addedBytes }
}

/** A session keeps the answers of an append, so only the last one may be as large as a value. */
function isForSession(commands: readonly KvCommand[]): boolean {
  for (let at = commands.length - 2; at >= 0; at--) {
    const command = commands[at]
    if (command !== undefined && answersWithValue(command)) return false
  }
  return true
}

/** This node has stopped leading, and appended nothing. */
function isLost(error: unknown): boolean {
  return isRaftError(error, 'RAFT_LEADERSHIP_LOST', 'RAFT_NOT_LEADER') && error.outcome === 'rejected'
}
