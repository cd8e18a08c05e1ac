// Declares and documents the `RaftNode` methods for writing, reading, snapshots and backups. running.ts explains how
// the API reference is generated from these interfaces.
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
   * Appends a command to the log, and resolves once a majority has it on disk and this node has applied it. Works on any node: a follower
   * forwards the command to the leader, unless `forwardProposals` is false. Commands proposed on one node are applied in call order, as
   * long as none fails.
   * @param command - anything that the codec can encode. It is encoded before this returns, so you may change it afterwards
   * @returns the command's position in the log, and what the state machine's `apply` returned for it
   * @throws RaftError RAFT_NO_LEADER, RAFT_TIMEOUT, RAFT_LEADERSHIP_LOST, RAFT_OVERLOADED (await `writable`, then try again),
   *   RAFT_NOT_LEADER, RAFT_TOO_LARGE, RAFT_NO_SPACE, RAFT_ABORTED, RAFT_STOPPED, RAFT_NOT_MEMBER, RAFT_DIVERGED, RAFT_INVALID_OPTION.
   *   If the error's `outcome` is `rejected`, the command will never be applied; if it is `unknown`, it may be
   * @example
   * const { result, index } = await node.propose(5)
   * console.log(result, index === node.status().lastApplied) // 5 true
   */
  propose(command: Command, options?: ProposeOptions): Promise<Proposed<Result>>

  /**
   * Appends several commands to the log in a single disk write. They are consecutive, with no other entries between them. This is faster
   * than many calls to `propose`, but it is not a transaction: if this rejects with the outcome `unknown`, none, the first few or all of
   * them may be applied.
   * @returns one result for each command, in order
   * @throws RaftError as `propose`
   * @example
   * const proposed = await node.proposeMany([1, 2, 3])
   * console.log(proposed.map(({ result }) => result)) // [ 1, 3, 6 ]
   */
  proposeMany(commands: readonly Command[], options?: ProposeOptions): Promise<readonly Proposed<Result>[]>

  /**
   * Runs `query` on this node's state machine once its state is fresh enough. By default it sees every write that was acknowledged anywhere
   * before the call; `consistency` and `maxStalenessMs` allow cheaper reads. Works on any node.
   * @param query - reads the state, and returns what you want to know. No command is applied while it runs; if it returns a promise, the
   *   next command waits until that settles or the deadline passes. It runs in the caller's async context. With `consistency: 'lease'` it may run twice
   * @returns a deep copy of the plain data that `query` returned, and the index of the state that it saw
   * @throws RaftError RAFT_NO_LEADER, RAFT_TIMEOUT, RAFT_STALE (only with `maxStalenessMs`), RAFT_OVERLOADED, RAFT_ABORTED, RAFT_STOPPED,
   *   RAFT_NOT_MEMBER, RAFT_DIVERGED, RAFT_INVALID_OPTION; also what `query` throws
   * @example
   * await node.propose(5)
   * const { value } = await node.read(() => counter.total)
   * console.log(value) // 5
   */
  read<T>(query: () => T, options?: ReadOptions): Promise<ReadResult<Awaited<T>>>

  /**
   * Yields the value of `query`, and then each different one. The first is linearizable, and later ones come from this node's state. A
   * slow reader gets the latest value, and skips those in between. Works on any node. Each iteration over the result is a new watch.
   *
   * While the reader waits, the query runs again after each batch of applied entries, so keep it small. Values are compared deeply,
   * including the order of keys. A class instance can't be copied or compared, so a value that holds one is yielded after every batch.
   *
   * A watch outlasts an election. It throws RAFT_STALE once its reader has waited for ten election timeouts in which the node didn't
   * follow a leader. Up to 16,384 readers may wait on a node.
   * @param query - as for `read`. A promise that it returns must settle within 5 s, or ten election timeouts if that is longer. The first
   *   value has the same deadline
   * @param options - aborting `signal` ends the loop without an error, like `break`
   * @returns deep copies of the plain data that `query` returned
   * @throws RaftError RAFT_STALE, RAFT_NO_LEADER (only for the first value), RAFT_TIMEOUT, RAFT_OVERLOADED, RAFT_STOPPED, RAFT_NOT_MEMBER,
   *   RAFT_DIVERGED, RAFT_INVALID_OPTION; also what `query` throws. Each ends the watch
   * @example
   * const totals = []
   * for await (const total of node.watch(() => counter.total)) {
   *   totals.push(total)
   *   if (total >= 10) break
   *   await node.propose(5)
   * }
   * console.log(totals) // [ 0, 5, 10 ]
   */
  watch<T>(query: () => T, options?: { signal?: AbortSignal | undefined }): AsyncIterable<Awaited<T>>

  /**
   * Opens a session, in which a retried command never runs twice. If a session with the given `id` is already open, you get that session,
   * regardless of which client or node opened it. A session expires after it has been unused for `ttlMs`.
   *
   * Compared with `propose`, each command takes about 30 more bytes, plus the length of the id. The cluster keeps each result until it is
   * acknowledged, which the session does automatically. After a call whose outcome is unknown, the session waits for your retry, and the
   * cluster keeps all later results, up to 1,024. If you never retry, pass `forgetAbandonedCalls: true`.
   * @throws RaftError as `propose`; RAFT_OVERLOADED also when the cluster has reached its session limit; RAFT_SESSION_EXPIRED when the
   *   session identified by `openedAt` has ended
   * @example
   * const session = await node.openSession()
   * const first = await session.propose(5, { sequence: 1 })
   * const again = await session.propose(5, { sequence: 1 }) // as after a timeout: the same number, so it doesn't count twice
   * console.log(first.result, again.result, counter.total) // 5 5 5
   */
  openSession(options?: SessionOptions): Promise<Session<Command, Result>>

  /**
   * Resolves when this node has capacity for more commands: less than half of `limits.uncommittedBytes` is in use, or of the lower limit of
   * a slow, overloaded node. Await it between calls to
   * `propose` when you produce commands faster than the cluster can commit them. Without `timeoutMs` it waits indefinitely.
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
   * Waits until at least `count` voters have an entry on disk. Use it when you need more than the majority that `propose` waits for. Works
   * on any node.
   * @param index - the index of an acknowledged entry: the `index` that `propose` resolved with
   * @returns how many voters have it. If the deadline passes first, this is less than `count`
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
   * Takes a snapshot of the state now, regardless of the snapshot policy, and resolves when it is on disk. It covers at least everything
   * that this node had applied before the call; if the latest snapshot already does, you get that one. Commands wait while the state
   * machine produces it, unless that has a `disk` or `concurrentSnapshots`. Without `timeoutMs` it waits indefinitely.
   * @returns the position in the log that the snapshot covers, and the members at that point
   * @throws RaftError RAFT_STATE_MACHINE, RAFT_STORAGE or RAFT_NO_SPACE (the snapshot failed, but the node keeps running), RAFT_TIMEOUT,
   *   RAFT_ABORTED, RAFT_OVERLOADED, RAFT_STOPPED
   * @example
   * const { index } = await node.propose(5)
   * const { lastIncludedIndex } = await node.takeSnapshot()
   * console.log(lastIncludedIndex >= index) // true
   */
  takeSnapshot(options?: CallOptions): Promise<SnapshotMeta>

  /**
   * Streams a backup of the state, for `restoreBackup`. It contains everything that was acknowledged before you requested the first chunk.
   * Works on any node. Each iteration over the result creates a new backup. If the backup fails, the next chunk rejects.
   *
   * You set the pace: the node keeps running, and holds only one chunk and one snapshot for you. `timeoutMs` and `signal` cover the whole
   * stream; without `timeoutMs` there is no time limit.
   * @throws RaftError RAFT_NO_LEADER, RAFT_TIMEOUT, RAFT_ABORTED, RAFT_OVERLOADED, RAFT_STOPPED, RAFT_INVALID_OPTION; RAFT_STATE_MACHINE,
   *   RAFT_STORAGE, RAFT_NO_SPACE or RAFT_CORRUPTION (no snapshot could be taken or read, but the node keeps running)
   * @example
   * import { writeFile } from 'node:fs/promises'
   *
   * await node.propose(5)
   * await writeFile('state.backup', node.backup(), { mode: 0o600 })
   */
  backup(options?: CallOptions): AsyncIterable<Uint8Array>
}
