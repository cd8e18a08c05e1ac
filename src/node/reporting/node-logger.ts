// Writes the log lines that are derived from the core's state and outputs. A component logs its own events through
// `NodeRuntime.report`. Contains no decision logic.
import type { Output, Repair, RoleChange } from '../../core/output.js'
import { peersWithoutEntries } from '../../core/large-messages.js'
import type { Envelope } from '../../core/messages.js'
import { heardAt } from '../../core/progress.js'
import type { CoreView } from '../../core/state.js'
import { hasQuorum } from '../../core/quorum.js'
import type { Configuration, LogIndex, NodeId, Term } from '../../core/types.js'
import type { Clock } from '../../interfaces/clock.js'
import type { Logger } from '../../interfaces/logger.js'
import type { SnapshotMeta } from '../../interfaces/state-machine.js'
import { LogThrottle } from '../platform/logger.js'
import { tagsOf } from '../options/member-tags.js'
import { LARGE_MESSAGES_ADVICE, largeMessagesText } from './large-message-text.js'
import { entriesText, lostEntriesText, standstillText } from './rollback-text.js'
import { PauseWatch } from './pause-watch.js'
import type { Standstill } from './standstill.js'
import { hasNoSuccessor } from './explanation.js'
import { ProgressLogger } from './progress-logger.js'
import type { StorageLogger, PeerLogger, RunningOptions, NodeRuntime } from '../runtime/runtime.js'

/**
 * How far the wall clock may lag behind log time (the replicated clock in log entries) before a warning is logged, in
 * ms.
 */
const CLOCK_LAG_MS = 1_000
/** How long a member may be silent before the leader warns, even if the member stopped gracefully, in ms. */
const LONG_ABSENCE_MS = 60_000

export class NodeLogger implements StorageLogger, PeerLogger {
  readonly #options: RunningOptions
  readonly #logger: Logger
  readonly #throttle: LogThrottle
  readonly #progress: ProgressLogger
  readonly #clock: Clock
  readonly #pauses: PauseWatch
  /** Whether the role has been logged. A node starts as a follower without any role change event. */
  #hasLoggedRole = false
  /**
   * Whether the core's latest output completed this node's leadership transfer, because the target started the
   * requested election.
   */
  #hasHandedOver = false
  #lastIndex: LogIndex
  /** Heartbeat deadline at the last check of the peers, so that the check runs once per round. */
  #checkedDeadline = 0
  /** The members whose current absence has been logged as long. */
  #longAbsent: readonly NodeId[] = []
  /** The peers that don't get this leader's entries, and since when. */
  #withoutEntries = { peers: '', since: 0 }
  readonly #isStopping: () => boolean

  constructor(runtime: NodeRuntime, isStopping: () => boolean = () => false) {
    const { options, clock, state } = runtime
    this.#isStopping = isStopping
    this.#options = options
    this.#logger = options.logger
    this.#throttle = new LogThrottle(clock)
    this.#lastIndex = state.log.lastIndex
    this.#progress = new ProgressLogger(options.id, options.logger, this.#throttle)
    this.#clock = clock
    this.#pauses = new PauseWatch(options.settings, (pausedMs) => {
      // Don't log a process pause while the node is stopping: it no longer processes events, which only looks like a
      // pause.
      if (!runtime.isClosed) this.#onPause(pausedMs)
    })
  }

  /** Implements `NodeRuntime.report`. */
  log(level: keyof Logger, text: string, fields: object, kind?: string): void {
    if (kind === undefined || this.#throttle.allows(kind)) {
      this.#logger[level]({ node: this.#options.id, ...fields }, text)
    }
  }

  awakeMs(nowMs: number): number {
    return this.#pauses.awakeMs(nowMs)
  }

  /**
   * Whether the process has just resumed from a pause. Its peers have disconnected in the meantime, and it is about to
   * reconnect.
   */
  get #hasJustWoken(): boolean {
    return this.awakeMs(this.#clock.now()) < this.#options.settings.electionTimeoutMs
  }

  #onPause(pausedMs: number): void {
    this.#logger.warn(
      { node: this.#options.id, pausedMs: Math.round(pausedMs) },
      `Nothing was sent or received, because this process was paused for ${Math.round(pausedMs / 1_000)} s: its machine slept, it was suspended, or one turn of its event loop took that long`,
    )
  }

  /** Called at the end of each turn. */
  onTurn(state: CoreView): void {
    this.#pauses.onTurn(state.now)
    this.#progress.logProgress(state)
  }

  onOutput(output: Output, state: CoreView): void {
    const { append, hardState, logTimeJumpMs } = output
    const { id } = this.#options
    // Check for a process pause first, so that it is logged before the events that it caused.
    this.#pauses.onTurn(state.now)
    this.#hasHandedOver = hardState !== undefined && output.transfers.some(wasHandedOver)
    this.#logRejectedVotes(output.messages)
    this.#logRejectedVotes(output.messagesAfterPersist)
    this.#logLostMessages(output, state)
    if (logTimeJumpMs !== undefined) {
      this.#logger.warn({ node: id, jumpMs: logTimeJumpMs }, 'Log time jumped to the wall clock')
    }
    // Check for an actual grant, because a follower also stores its leader in `votedFor` without a vote request.
    if (hardState !== undefined && output.messagesAfterPersist.some(grantsVote)) {
      this.#logger.info({ node: id, term: hardState.currentTerm, candidate: hardState.votedFor }, 'Vote granted')
    }
    const first = append?.entries[0]
    if (append === undefined || first === undefined) return
    if (first.index <= this.#lastIndex) {
      this.#logger.warn({ node: id, from: first.index, to: this.#lastIndex, term: first.term }, 'Log truncated')
    }
    this.#lastIndex = first.index + append.entries.length - 1
    // Extrapolate the wall clock: not every event carries it, so the last reading may be seconds old.
    const lagMs = state.role === 'leader' && state.wallTime > 0 ? state.logTime - (state.now + state.wallAheadMs) : 0
    if (lagMs > CLOCK_LAG_MS && this.#throttle.allows('clock')) {
      this.#logger.warn({ node: id, lagMs }, 'Wall clock lags log time')
    }
  }

  /** @param connected - peers whose connection is up */
  onRole({ role, previous, term, reason }: RoleChange, state: CoreView, connected: readonly NodeId[]): void {
    const node = this.#options.id
    this.#hasLoggedRole = true
    this.#progress.onRole()
    if (previous === 'leader') {
      const isPlanned = this.#hasHandedOver || this.#isStopping() || !votersIn(state.quorum).has(node)
      this.#logger[isPlanned ? 'info' : 'warn']({ node, term, reason }, 'Stepping down')
    }
    switch (role) {
      case 'preCandidate':
        this.#logger.debug({ node, term: term + 1, reason }, 'Asking for pre-votes')
        this.#logMissingQuorum(state.quorum, connected)
        return
      case 'candidate':
        this.#logger.info({ node, term }, 'Starting election')
        return
      case 'leader':
        this.#logger.info({ node, votes: state.termVotes.size, term }, wonElectionText(state))
        this.#logger.info({ node, term }, 'Became leader')
        this.#logger.info({ term }, `Node ${node} is the LEADER`)
        return
      case 'follower':
        this.#logger.info({ term, reason }, `Node ${node} is a FOLLOWER`)
    }
  }

  onLeader(leaderId: NodeId | null, term: Term): void {
    const node = this.#options.id
    if (leaderId === null) this.#logger.info({ node, term }, 'No leader is known')
    else this.#logger.info({ node, term }, `Leader is ${leaderId}`)
    if (leaderId === null || leaderId === node || this.#hasLoggedRole) return
    this.#hasLoggedRole = true
    this.#logger.info({ term }, `Node ${node} is a FOLLOWER`)
  }

  onPeerLost(peer: NodeId, status: 'closed' | 'reset', isPlanned: boolean): void {
    this.#progress.onPeerLost(peer)
    if (isPlanned) this.log('info', 'Peer stopped', { peer }, `stopped ${peer}`)
    else if (this.#hasJustWoken) this.log('debug', 'Peer unreachable', { peer, status })
    else this.log(this.#absenceLevel, 'Peer unreachable', { peer, status }, `unreachable ${peer}`)
  }

  /** Under `openCluster` processes exit routinely, and the leader already warns about unexpected exits. */
  get #absenceLevel(): 'warn' | 'info' {
    return tagsOf(this.#options.joinAs) === null ? 'warn' : 'info'
  }

  /** Leader only: logs each long absence once, so that a member that stops and never returns is noticed. */
  #logLongAbsences(state: CoreView): void {
    if (this.awakeMs(state.now) < LONG_ABSENCE_MS) return
    const absent: NodeId[] = []
    for (const [peer, progress] of state.progress) {
      const silentMs = Math.round(state.now - heardAt(state, progress))
      if (peer === this.#options.id || silentMs < LONG_ABSENCE_MS) continue
      absent.push(peer)
      if (!this.#longAbsent.includes(peer)) this.log(this.#absenceLevel, 'Peer unreachable', { peer, silentMs })
    }
    this.#longAbsent = absent
  }

  onRepair({ peer, firstIndex, lastIndex, isRepaired }: Repair): void {
    if (!this.#throttle.allows(`${isRepaired ? 'repaired' : 'lost entries'} ${peer}`)) return
    const fields = { node: this.#options.id, peer, firstIndex, lastIndex }
    if (isRepaired) this.#logger.info(fields, `'${peer}' is repaired: it has ${entriesText(fields)} again`)
    else this.#logger.warn(fields, `${lostEntriesText(peer, fields)} It is being repaired`)
  }

  onStandstill(standstill: Standstill): void {
    this.#logger.warn({ node: this.#options.id, ...standstill }, standstillText(standstill))
  }

  #logLostMessages({ messages }: Output, state: CoreView): void {
    const { id: node, settings } = this.#options
    for (const { to: leader, message } of messages) {
      if (message.type !== 'unansweredForward' || !this.#throttle.allows('unanswered')) continue
      const fields = { node, leader, sizeBytes: message.sizeBytes }
      this.#logger.warn(
        fields,
        'Large command unanswered, although the leader is reachable: it was lost, or the link is slow',
      )
    }
    if (state.role !== 'leader' || state.heartbeatDeadline === this.#checkedDeadline) return
    this.#checkedDeadline = state.heartbeatDeadline
    this.#logLongAbsences(state)
    const peers = peersWithoutEntries(state, settings.electionTimeoutMs)
    if (peers.join() !== this.#withoutEntries.peers) this.#withoutEntries = { peers: peers.join(), since: state.now }
    // A connection that died silently loses entries too, but its replacement delivers them.
    if (state.transfer === null && state.now - this.#withoutEntries.since < settings.electionTimeoutMs) return
    if (peers.length === 0 || !this.#throttle.allows(`large ${peers.join()}`)) return
    this.#logger.warn({ node, peers: peers.join() }, `${largeMessagesText(node, peers)} ${LARGE_MESSAGES_ADVICE}`)
  }

  /** Logs rejected votes and pre-votes. Granted votes are logged separately. */
  #logRejectedVotes(messages: readonly Envelope[]): void {
    for (const { to: candidate, message } of messages) {
      const { type } = message
      if ((type !== 'preVoteResponse' && type !== 'requestVoteResponse') || message.voteGranted) continue
      const { term } = message
      const text = type === 'preVoteResponse' ? 'Pre-vote refused' : 'Vote refused'
      if (this.#throttle.allows(`${text} ${candidate}`)) {
        this.#logger.debug({ node: this.#options.id, candidate, term }, text)
      }
    }
  }

  #logMissingQuorum(quorum: CoreView['quorum'], connected: readonly NodeId[]): void {
    const node = this.#options.id
    const voters = votersIn(quorum)
    const reached = new Set([node, ...connected].filter((id) => voters.has(id)))
    if (hasQuorum(quorum, reached) || this.#hasJustWoken || !this.#throttle.allows('quorum')) return
    this.#logger.info({ node }, `Waiting for quorum: ${reached.size} of ${voters.size} nodes reachable`)
  }

  /** Warns that the write in progress is taking too long. */
  onStall(tookMs: number, state: CoreView): void {
    if (!this.#throttle.allows('stall')) return
    const { id, settings } = this.#options
    const fields = { node: id, tookMs: Math.round(tookMs) }
    if (state.role === 'leader' && hasNoSuccessor(state, { id, settings })) {
      this.#logger.warn(fields, 'Slow fsync, still in progress, and no other node can take over from this leader')
    } else this.#logger.warn(fields, 'Slow fsync, still in progress')
  }

  /** Logs that a snapshot from the leader replaced the log and the state. */
  onInstalled({ lastIncludedIndex: index, lastIncludedTerm: term }: SnapshotMeta): void {
    this.#lastIndex = index
    this.#logger.info({ node: this.#options.id, index, term }, 'Snapshot installed')
  }

  onConfiguration({ members }: Configuration, index: LogIndex): void {
    const named = (suffrage: string) => members.filter((member) => member.suffrage === suffrage).map(({ id }) => id)
    const voters = named('voter').join(',')
    const learners = named('learner').join(',')
    this.#logger.info({ node: this.#options.id, index, voters, learners }, 'Configuration committed')
  }
}

/**
 * The node that creates a cluster wins its election as the only voter, but logs the win only after the other initial
 * members have become voters. Without an explanation, its single vote would look like a win without a majority.
 */
function wonElectionText({ quorum, termVotes }: CoreView): string {
  if (hasQuorum(quorum, termVotes)) return 'Won election'
  return 'Won election as the only voter of the new cluster, then made the other initial members voters'
}

function votersIn({ incoming, outgoing }: CoreView['quorum']): ReadonlySet<NodeId> {
  return new Set([...incoming, ...outgoing])
}

function wasHandedOver(transfer: Output['transfers'][number]): boolean {
  return transfer.type === 'ended' && transfer.reason === 'steppedDown' && transfer.wasTold
}

function grantsVote({ message }: Envelope): boolean {
  return message.type === 'requestVoteResponse' && message.voteGranted
}
