// What `RaftNode` offers to clients of the state machine: see running.ts.
import type { LogIndex } from '../../core/types.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import type {
  CallOptions,
  Proposed,
  ProposeOptions,
  ReadOptions,
  ReadResult,
  SessionOptions,
} from '../options/call-options.js'
import type { Session } from '../sessions/session.js'

/** Write and read */
export interface Commands<Command, Result> {
  /**
   * Puts a command into the log, and resolves once a majority has it on disk and this node has applied it. Works on any node: a follower
   * passes the command on to the leader, unless `forwardProposals` is false. The commands of one node are applied in the order of the
   * calls, as long as none fails.
   * @param command - anything that the codec can encode. It is encoded before this returns, so you may change it afterwards
   * @returns the place of the command in the log, and what `apply` of the state machine returned for it
   * @throws RaftError RAFT_NO_LEADER, RAFT_TIMEOUT, RAFT_LEADERSHIP_LOST, RAFT_OVERLOADED (await `writable`, then try again),
   *   RAFT_NOT_LEADER, RAFT_TOO_LARGE, RAFT_ABORTED, RAFT_STOPPED, RAFT_NOT_MEMBER, RAFT_INVALID_OPTION. If the `outcome` of the error is
   *   `rejected`, the command is never applied; if it is `unknown`, it may be
   * @example
   * const { result, index } = await node.propose(5)
   * console.log(result, index === node.status().lastApplied) // 5 true
   */
  propose(command: Command, options?: ProposeOptions): Promise<Proposed<Result>>

  /**
   * Puts several commands into the log with one write to disk. They stand one behind another, and nothing comes between them. That is
   * faster than many calls of `propose`, but it is no transaction: if this rejects with the outcome `unknown`, none, the first few or all
   * of them may be applied.
   * @returns one result for each command, in their order
   * @throws RaftError as `propose`
   * @example
   * const proposed = await node.proposeMany([1, 2, 3])
   * console.log(proposed.map(({ result }) => result)) // [ 1, 3, 6 ]
   */
  proposeMany(commands: readonly Command[], options?: ProposeOptions): Promise<readonly Proposed<Result>[]>

  /**
   * Runs `query` on the state machine of this node once its state is fresh enough. By default it sees every write that was
   * acknowledged anywhere before the call; `consistency` and `maxStalenessMs` allow cheaper reads. Works on any node.
   * @param query - reads the state, and returns what you want to know. No command is applied meanwhile; if it returns a promise, the next
   *   command waits for that, until the deadline. With `consistency: 'lease'` it may run twice
   * @throws RaftError RAFT_NO_LEADER, RAFT_TIMEOUT, RAFT_STALE (only with `maxStalenessMs`), RAFT_OVERLOADED, RAFT_ABORTED, RAFT_STOPPED,
   *   RAFT_NOT_MEMBER, RAFT_INVALID_OPTION; also what `query` throws
   * @example
   * await node.propose(5)
   * const { value } = await node.read(() => counter.total)
   * console.log(value) // 5
   */
  read<T>(query: () => T, options?: ReadOptions): Promise<ReadResult<Awaited<T>>>

  /**
   * Opens a session, in which a command that is sent again never runs twice. If a session with the `id` of the options is open, you get that
   * one, whichever client or node opened it. A session ends when nobody has used it for `ttlMs`.
   *
   * Each command takes about 30 bytes and the length of the id more than with `propose`. The cluster keeps its result until it is
   * acknowledged, which the session does by itself. After a call whose outcome is unknown it waits for your retry, and the cluster keeps
   * all later results, up to 1,024. If you never retry, pass `forgetAbandonedCalls: true`.
   * @throws RaftError as `propose`; RAFT_OVERLOADED also when the cluster has no room for another session; RAFT_SESSION_EXPIRED when the
   *   session of `openedAt` has ended
   * @example
   * const session = await node.openSession()
   * const first = await session.propose(5, { sequence: 1 })
   * const again = await session.propose(5, { sequence: 1 }) // as after a timeout: the same number, so it doesn't count twice
   * console.log(first.result, again.result, counter.total) // 5 5 5
   */
  openSession(options?: SessionOptions): Promise<Session<Command, Result>>

  /**
   * Resolves when this node has room for more commands: less than half of `limits.uncommittedBytes` is in use. Await it between two calls
   * of `propose` when you write faster than the cluster can. Without `timeoutMs` it waits for as long as that takes.
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED
   * @example
   * const writes = []
   * for (let at = 0; at < 1000; at++) {
   *   await node.writable()
   *   writes.push(node.propose(1))
   * }
   * await Promise.all(writes)
   * console.log(counter.total) // 1000
   */
  writable(options?: CallOptions): Promise<void>

  /**
   * Waits until at least `count` voters have an entry on disk: more than the majority that `propose` waits for. Works on any node.
   * @param index - of an entry that was acknowledged: `index` of what `propose` resolved with
   * @returns how many voters have it. When the deadline passes first, that is fewer than `count`
   * @throws RaftError RAFT_OVERLOADED, RAFT_ABORTED, RAFT_STOPPED, RAFT_NOT_MEMBER, RAFT_INVALID_OPTION
   * @example
   * const { index } = await node.propose(5)
   * console.log(await node.replicas(index, 3)) // 3
   */
  replicas(index: LogIndex, count: number, options?: CallOptions): Promise<number>
}

/** Snapshots and backups */
export interface Snapshots {
  /**
   * Takes a snapshot of the state now, whatever the snapshot policy says, and resolves when it is on disk. It covers at least everything
   * that this node had applied before the call; if the latest snapshot does already, you get that one. Commands go on being applied
   * meanwhile. Without `timeoutMs` it waits for as long as that takes.
   * @returns the position in the log that the snapshot stands for, and the members at that point
   * @throws RaftError RAFT_STATE_MACHINE or RAFT_STORAGE (it failed, and the node goes on), RAFT_TIMEOUT, RAFT_ABORTED, RAFT_OVERLOADED,
   *   RAFT_STOPPED
   * @example
   * const { index } = await node.propose(5)
   * const { lastIncludedIndex } = await node.takeSnapshot()
   * console.log(lastIncludedIndex >= index) // true
   */
  takeSnapshot(options?: CallOptions): Promise<SnapshotMeta>

  /**
   * Streams a backup of the state, for `restoreBackup`. It has everything that was acknowledged before you asked for the first chunk.
   * Works on any node. Each loop over the result makes a new backup. If the backup fails, the next chunk rejects.
   *
   * You set the pace: the node goes on, and holds only one chunk and one snapshot for you. `timeoutMs` and `signal` cover the whole stream;
   * without `timeoutMs` it may take as long as it likes.
   * @throws RaftError RAFT_NO_LEADER, RAFT_TIMEOUT, RAFT_ABORTED, RAFT_OVERLOADED, RAFT_STOPPED, RAFT_INVALID_OPTION; RAFT_STATE_MACHINE,
   *   RAFT_STORAGE or RAFT_CORRUPTION (no snapshot could be taken or read, and the node goes on)
   * @example
   * import { writeFile } from 'node:fs/promises'
   *
   * await node.propose(5)
   * await writeFile('state.backup', node.backup())
   */
  backup(options?: CallOptions): AsyncIterable<Uint8Array>
}
