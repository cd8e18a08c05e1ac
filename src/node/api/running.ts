// The methods of `RaftNode` for starting, monitoring and stopping it. The class implements this interface, and its page in
// docs/reference/api is generated from it. A test runs each example on that page with the page's `cluster.mjs`.
import type { Member, NodeId, Term } from '../../core/types.js'
import type { RaftNodeEvents } from '../reporting/node-events.js'
import type { RaftStatus } from '../reporting/status.js'
import type { CallOptions, StopOptions } from '../options/call-options.js'
import type { SettingChanges } from '../options/settings.js'

/** The argument passed to an `onLeadership` task. */
export interface Leadership {
  /** The term in which this node leads: pass it to `propose` as `ifTerm`. */
  readonly term: Term
  /** Aborted when this node loses leadership of that term, or is stopped. */
  readonly signal: AbortSignal
}

/** Runs while this node leads: see `onLeadership` of `RaftNode`. */
export type LeadershipTask = (leadership: Leadership) => void | Promise<void>

/** Start, watch and stop */
export interface Running {
  /** This node's id, as set in its options. */
  readonly id: NodeId

  /** Whether this node believes that it is the leader. Another node may already be the leader of a later term, so don't rely on it for safety. */
  readonly isLeader: boolean

  /** The current leader as far as this node knows (possibly itself); null if unknown. */
  readonly leader: Member | null

  /**
   * Opens the stores and starts listening. It doesn't wait for an election: `ready` does. If it rejects, everything that it opened is
   * closed again, and you need a new RaftNode for the next attempt. The only member of a new cluster, on a fixed port, first
   * waits 1.5 s to be dialled by an existing one.
   *
   * `apply` and event listeners run in the async context of this call, because they serve all requests. So start the node outside any
   * request. A function that you pass to another call, such as a query or a task, sees that caller's `AsyncLocalStorage`.
   * @throws RaftError RAFT_IDENTITY (the stores belong to another node or cluster), RAFT_LOCKED (another process is using them),
   *   RAFT_CORRUPTION, RAFT_STORAGE, RAFT_VERSION (a later release wrote them), RAFT_STATE_MACHINE (it can't restore its snapshot),
   *   RAFT_DIVERGED (its state differed from the majority's), RAFT_INVALID_OPTION (the transport can't listen), RAFT_STOPPED
   * @example
   * const joining = newNode('d')
   * await joining.start()
   * console.log(joining.status().suffrage) // none
   */
  start(): Promise<void>

  /**
   * Stops the node permanently. First it finishes its pending calls, has its state compared with the others' and, if it is the leader,
   * transfers leadership. This takes at most `transferMs`. Any calls still pending after that reject with RAFT_STOPPED. Finally it closes
   * the transport and the stores. You may call it at any time, and more than once: only the first call's options apply.
   *
   * If another program has deleted its snapshot or a log file, it takes a new snapshot before it closes, and waits beyond `transferMs`
   * while that advances. A `transferMs` of 0 skips this.
   *
   * Beyond that, it doesn't wait for an `apply` that is in progress, or for `ready`, `writable` or `waitFor`. If the disk hangs, it waits at
   * most 2 × `electionTimeoutMs`; the promise then resolves, but the stores stay locked until the write ends.
   *
   * `await using node = new RaftNode(...)` calls it at the end of the block.
   * @throws RaftError RAFT_INVALID_OPTION; in that case the node keeps running
   * @example
   * await node.stop()
   * console.log(node.status().role) // stopped
   */
  stop(options?: StopOptions): Promise<void>

  /**
   * Resolves once this node can serve: it is a member, knows a leader, and has applied everything that was committed when it first heard
   * from that leader, and its log doesn't lag by ten election timeouts. After a start, it also waits for its state to be compared with
   * the others'. Without `timeoutMs` it waits indefinitely.
   * @throws RaftError RAFT_TIMEOUT (the message says what is missing), RAFT_ABORTED, RAFT_STOPPED
   * @example
   * await node.ready({ timeoutMs: 10_000 })
   * console.log(node.status().ready) // true
   */
  ready(options?: CallOptions): Promise<void>

  /**
   * The current state of this node as plain data: its role, the leader, the members and its log positions. It also works before `start` and
   * after `stop`.
   * @example
   * const { role, configuration, explanation } = node.status()
   * console.log(role, configuration.members.length, explanation) // leader 3 null
   */
  status(): RaftStatus

  /**
   * Resolves with the first status for which `condition` returns true. Without `timeoutMs` it waits indefinitely. While it waits, the node
   * computes its status on every turn, which can double the cost of a write. To monitor a node permanently, use `on`.
   * @param condition - called immediately, and again after each change. It can miss a state that comes and goes within one turn of the
   *   node. It must be synchronous. If it throws, this call rejects with that error
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED, RAFT_INVALID_OPTION
   * @example
   * const { index } = await node.propose(5)
   * const { lastApplied } = await node.waitFor((status) => status.lastApplied >= index)
   * console.log(lastApplied >= index) // true
   */
  waitFor(condition: (status: RaftStatus) => boolean, options?: CallOptions): Promise<RaftStatus>

  /**
   * Calls `listener` each time the named event is emitted. If the listener throws or rejects, the error is logged; the node and other
   * listeners are not affected. Listeners may call any method of the node.
   * @param event - `role`, `leader`, `configuration`, `applied`, `snapshot`, `diverged` or `fatal`
   * @param listener - receives the arguments that `RaftNodeEvents` lists for the event
   * @example
   * const applied = new Promise((resolve) => node.once('applied', resolve))
   * node.on('fatal', (error) => console.error(`this node has stopped: ${error.message}`))
   * const { index } = await node.propose(5)
   * console.log((await applied) <= index) // true
   */
  on<Name extends keyof RaftNodeEvents>(event: Name, listener: (...args: RaftNodeEvents[Name]) => void): this

  /** Like `on`, for the next event only. */
  once<Name extends keyof RaftNodeEvents>(event: Name, listener: (...args: RaftNodeEvents[Name]) => void): this

  /** Removes a listener added by `on` or `once`. Without `listener`, removes all listeners for the event. */
  off<Name extends keyof RaftNodeEvents>(event: Name, listener?: (...args: RaftNodeEvents[Name]) => void): this

  /**
   * Runs `task` each time this node becomes the leader, as soon as it has applied everything that was committed before. May be called
   * before `start`.
   *
   * The task receives the term and a signal that aborts when the node loses leadership or stops. Another leader may already be active by then, so propose
   * with `ifTerm`: such a command is never appended in a later term. A task never runs concurrently with itself: its next run waits until the previous one
   * has settled. If it rejects, the error is logged, and the task isn't run again in that term.
   * @returns a function that ends the task: its signal aborts, and it doesn't run again
   * @throws RaftError RAFT_INVALID_OPTION, RAFT_OVERLOADED (more than 1,024 tasks)
   * @example
   * const counted = new Promise((resolve) => {
   *   node.onLeadership(async ({ term, signal }) => {
   *     const { result } = await node.propose(1, { ifTerm: term, signal })
   *     resolve(result)
   *   })
   * })
   * console.log(await counted) // 1
   */
  onLeadership(task: LeadershipTask): () => void

  /**
   * Changes this node's timings, limits or snapshot policy, with immediate effect. Omitted keys keep their values. Either all changes have
   * taken effect when this returns, or it throws and none has. Also works before `start`. `trailingEntries` and `trailingBytes` apply from the
   * next snapshot. Before you raise `commandBytes` or `snapshotChunkBytes` beyond what the transports carry, restart every node with a
   * larger `maxFrameBytes`.
   *
   * Changes are not persisted: a new RaftNode starts with its own options. Timings must be compatible with those of the other nodes, so
   * change the nodes one at a time, in the order described in the guide to changing a running node.
   * @throws RaftError RAFT_INVALID_OPTION, RAFT_STOPPED
   * @example
   * node.reconfigure({ snapshot: { everyEntries: 50_000 }, limits: { commandBytes: 65_536 } })
   */
  reconfigure(changes: SettingChanges): void
}
