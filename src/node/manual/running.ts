// What `RaftNode` offers to whoever runs it. The class implements this, and its page in docs/reference/api is written from here: each
// example there is run by a test, with the `cluster.mjs` of that page.
import type { Member, NodeId, Term } from '../../core/types.js'
import type { RaftNodeEvents } from '../driver/node-events.js'
import type { RaftStatus } from '../driver/status.js'
import type { CallOptions, StopOptions } from '../options/call-options.js'
import type { SettingChanges } from '../options/settings.js'

/** What a task of `onLeadership` is given. */
export interface Leadership {
  /** The term in which this node leads: give it to `propose` as `ifTerm`. */
  readonly term: Term
  /** Aborts when this node no longer leads in that term, or is stopped. */
  readonly signal: AbortSignal
}

/** Runs while this node leads: see `onLeadership` of `RaftNode`. */
export type LeadershipTask = (leadership: Leadership) => void | Promise<void>

/** Start, watch and stop */
export interface Running {
  /** The id that the node was given. */
  readonly id: NodeId

  /** Whether this node believes that it leads. Another node may lead a later term already, so don't rely on it for safety. */
  readonly isLeader: boolean

  /** The leader that this node knows, possibly itself; null if it knows none. */
  readonly leader: Member | null

  /**
   * Opens the stores and begins to listen. It doesn't wait for an election: `ready` does. If it rejects, everything that it opened is
   * closed again, and you need a new RaftNode for the next attempt.
   * @throws RaftError RAFT_IDENTITY (the stores belong to another node or cluster), RAFT_LOCKED (another process uses them),
   *   RAFT_CORRUPTION, RAFT_STORAGE, RAFT_VERSION (a later release wrote them), RAFT_STATE_MACHINE (it can't restore its snapshot),
   *   RAFT_INVALID_OPTION (the transport can't listen), RAFT_STOPPED
   * @example
   * const joining = newNode('d')
   * await joining.start()
   * console.log(joining.status().suffrage) // none
   */
  start(): Promise<void>

  /**
   * Stops the node for good. First it answers the calls that it has, and a leader hands over, for at most `transferMs`. Calls that are
   * left then end with RAFT_STOPPED. Last it closes the transport and the stores. You may call it at any time, and more than once: the
   * options of the first call count.
   *
   * It doesn't wait for an `apply` that is under way, nor for `ready`, `writable` and `waitFor`. It waits for a disk that hangs for at most
   * 2 × `electionTimeoutMs`; after that the promise resolves, but the stores stay locked until the write ends.
   *
   * `await using node = new RaftNode(...)` calls it at the end of the block.
   * @throws RaftError RAFT_INVALID_OPTION; the node runs on then
   * @example
   * await node.stop()
   * console.log(node.status().role) // stopped
   */
  stop(options?: StopOptions): Promise<void>

  /**
   * Resolves once this node can serve: it is a member, knows a leader, and has applied everything that was committed when it first heard
   * that leader. Without `timeoutMs` it waits for as long as that takes.
   * @throws RaftError RAFT_TIMEOUT (the message says what is missing), RAFT_ABORTED, RAFT_STOPPED
   * @example
   * await node.ready({ timeoutMs: 10_000 })
   * console.log(node.status().ready) // true
   */
  ready(options?: CallOptions): Promise<void>

  /**
   * The state of this node right now, as plain data: its role, the leader, the members, how far its log is. It works before the start and
   * after the stop, too.
   * @example
   * const { role, configuration, explanation } = node.status()
   * console.log(role, configuration.members.length, explanation) // leader 3 null
   */
  status(): RaftStatus

  /**
   * Resolves with the first status for which `condition` returns true. Without `timeoutMs` it waits for as long as that takes. While
   * it waits, each turn of the node computes the status, which can double the cost of a write: to follow a node for good, use `on`.
   * @param condition - is called at once, and after each change. It can miss a state that comes and goes within one turn of the node. If
   *   it throws, this call rejects with that error
   * @throws RaftError RAFT_TIMEOUT, RAFT_ABORTED, RAFT_STOPPED, RAFT_INVALID_OPTION
   * @example
   * const { index } = await node.propose(5)
   * const { lastApplied } = await node.waitFor((status) => status.lastApplied >= index)
   * console.log(lastApplied >= index) // true
   */
  waitFor(condition: (status: RaftStatus) => boolean, options?: CallOptions): Promise<RaftStatus>

  /**
   * Calls `listener` at each event of this name. If the listener throws or rejects, that is logged, and neither the node nor another
   * listener suffers. Listeners may call any method of the node.
   * @param event - `role`, `leader`, `configuration`, `applied`, `snapshot`, `diverged` or `fatal`
   * @param listener - gets what `RaftNodeEvents` lists for the event
   * @example
   * const applied = new Promise((resolve) => node.once('applied', resolve))
   * node.on('fatal', (error) => console.error(`this node has stopped: ${error.message}`))
   * const { index } = await node.propose(5)
   * console.log((await applied) <= index) // true
   */
  on<Name extends keyof RaftNodeEvents>(event: Name, listener: (...args: RaftNodeEvents[Name]) => void): this

  /** Like `on`, for the next event only. */
  once<Name extends keyof RaftNodeEvents>(event: Name, listener: (...args: RaftNodeEvents[Name]) => void): this

  /** Takes away a listener that `on` or `once` added; without `listener`, all of that event. */
  off<Name extends keyof RaftNodeEvents>(event: Name, listener?: (...args: RaftNodeEvents[Name]) => void): this

  /**
   * Runs `task` each time this node begins to lead, as soon as it has applied everything that was committed before. May be called before
   * the start.
   *
   * The task gets the term and a signal that aborts when the leadership is over or the node stops. Another leader may be at work by then, so
   * propose with `ifTerm`: such a command is never appended in a later term. A task never runs twice at once: the next leadership waits until it has settled.
   * If it rejects, that is logged, and the task isn't run again in that term.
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
   * Changes timings, limits or the snapshot policy of this node, at once. A key that is left out keeps its value. Either all changes are in
   * force when this returns, or it throws and none is. Works before the start, too.
   *
   * Nothing is stored: a new RaftNode begins with its options. Timings have to fit those of the other nodes, so change the nodes one by
   * one, in the order that the guide to changing a running node gives.
   * @throws RaftError RAFT_INVALID_OPTION, RAFT_STOPPED
   * @example
   * node.reconfigure({ snapshot: { everyEntries: 50_000 }, limits: { commandBytes: 65_536 } })
   */
  reconfigure(changes: SettingChanges): void
}
