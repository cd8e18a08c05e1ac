// Observes the internal state and the outgoing messages of one incarnation of a node. Compares each step of the core
// and each message with what is durable on the disk at that moment, without affecting the node.
import {
  checkStep,
  type CoreEvent,
  type CoreView,
  type LogEntry,
  type LogIndex,
  type Message,
  type NodeId,
  type Output,
  type StateSummary,
  summarize,
  type Term,
  termAt,
} from '../../core/index.js'
import type { Check } from './checks.js'
import { configurationIn, type IndexedConfiguration, type ChainedEntry } from './committed-log.js'
import type { Invariants } from './invariants.js'
import { CompactionChecker } from './compaction-checker.js'
import { ForwardChecker } from './forward-checker.js'
import { ForwardWindowChecker } from './forward-window-checker.js'
import { ShadowLog } from './shadow-log.js'
import { LogTimeChecker } from './log-time-checker.js'
import { CommitBroadcastChecker } from './commit-broadcast-checker.js'
import { ChangeRequestChecker } from './change-request-checker.js'
import { StaleResponseChecker } from './stale-response-checker.js'
import { ReadRequestChecker } from './read-request-checker.js'
import { LeaderClaims } from './leader-claims.js'
import { TransferChecker } from './transfer-checker.js'
import type { VirtualDisk } from '../disk/virtual-disk.js'
import { withArticle } from '../../base/values.js'

/** Runs the per-node checks on one node, from its start until it crashes or stops. */
export class NodeObserver {
  readonly id: NodeId
  /** The terms and commit positions that this node has heard from leaders. */
  readonly leaderClaims: LeaderClaims = new LeaderClaims()
  readonly #invariants: Invariants
  readonly #disk: VirtualDisk
  /** Shadow copy of the node's log, including payloads, built from its Outputs. */
  readonly #log: ShadowLog
  readonly #transfers: TransferChecker
  readonly #compactions: CompactionChecker
  readonly #sessions = new StaleResponseChecker()
  readonly #readRequests = new ReadRequestChecker()
  readonly #changes = new ChangeRequestChecker()
  readonly #forwards = new ForwardChecker()
  readonly #forwardWindow = new ForwardWindowChecker()
  readonly #logTime = new LogTimeChecker()
  readonly #commitBroadcasts = new CommitBroadcastChecker()
  /** The configuration in effect after the last step. */
  #configuration: IndexedConfiguration | null = null
  #isChanging = false
  /** Configuration entries appended in the current step. */
  readonly #newConfigurations: LogEntry[] = []
  #before: StateSummary | null = null
  #state: CoreView | null = null
  #output: Output | null = null
  #outputEntryCount = 0
  /** This leader's matchIndex for each peer. */
  readonly #matches = new Map<NodeId, LogIndex>()
  /** Number of the event in which the disk failed. The node must send nothing after that event. */
  #failedIn: number | null = null

  constructor(
    id: NodeId,
    invariants: Invariants,
    disk: VirtualDisk,
    electionTimeoutMs: number = Number.POSITIVE_INFINITY,
  ) {
    this.#transfers = new TransferChecker(electionTimeoutMs)
    this.#compactions = new CompactionChecker(electionTimeoutMs)
    this.id = id
    this.#invariants = invariants
    this.#disk = disk
    this.#log = new ShadowLog(invariants.committed)
  }

  /** Role, term and indexes after the last step; null before the first. */
  get state(): StateSummary | null {
    return this.#before
  }

  /** State of the core; null before the first step. */
  get coreState(): CoreView | null {
    return this.#state
  }

  /** The newest configuration in the node's log; null before the first step, or if none is known. */
  get configuration(): IndexedConfiguration | null {
    return this.#configuration
  }

  /** The entries in the node's log, including those that are not durable yet. */
  get entries(): readonly LogEntry[] {
    return this.#log.entries
  }

  /** Whether the node is a leader with a membership change in progress. */
  get isChanging(): boolean {
    return this.#isChanging
  }

  /** Records that this incarnation's disk failed in event `number`. */
  diskFailed(number: number): void {
    this.#failedIn ??= number
  }

  get hasFailedDisk(): boolean {
    return this.#failedIn !== null
  }

  /** Runs all checks. Called after each step of the core. */
  observe(state: CoreView, event: CoreEvent | null, output: Output | null): void {
    const before = this.#before
    if (before === null || event === null) this.#restore(state)
    else this.#checkStep(before, state)
    // Installing a snapshot replaces the node's log, so reset the shadow copy to start after the snapshot.
    if (event?.type === 'snapshotInstalled' && event.outcome === 'installed') this.#resetLog(state.log.baseIndex)
    if (output !== null) this.#follow(output, state)
    const held = this.#log.lastIndex
    if (held !== state.log.lastIndex) {
      this.#fail('written-as-logged', `its log ends at ${state.log.lastIndex}, but its Outputs made it ${held}`)
    }
    if (state.commitIndex > (before?.commitIndex ?? 0)) this.#checkCommit(before?.commitIndex ?? 0, state)
    if (state.role === 'leader' && before?.role !== 'leader') this.#checkLeader(state.currentTerm)
    this.#checkConfigurations(state)
    this.#checkPersisted(state)
    this.#checkMatches(state)
    this.#invariants.snapshots.observe(this.id, state, this.#disk.snapshots.latestIndex)
    this.#checkTransfer(this.#transfers.observe(state, event))
    const request = this.#readRequests.observe(state, event, output)
    const foreign = this.#sessions.observe(state, event) ?? request
    if (foreign !== null) this.#fail('other-session', foreign)
    const needless = this.leaderClaims.observe(state, event)
    if (needless !== null) this.#fail('vote-after-leader', needless)
    const repeated = this.#changes.observe(state, event)
    if (repeated !== null) this.#fail('change-acts-once', repeated)
    const excess = this.#forwardWindow.observe(state, event, this.#invariants.inflightBytes)
    if (excess !== null) this.#fail('forward-window', excess)
    const pace = this.#logTime.observe(state, event, output)
    if (pace !== null) this.#fail('log-time-pace', pace)
    const untold = this.#commitBroadcasts.observe(state, output)
    if (untold !== null) this.#fail('commit-told', untold)
    const forgotten = this.#compactions.observe(state, event)
    const isOverLimit = this.#invariants.limitsLogForPeers && state.log.baseIndex <= state.expendableIndex
    // Allow compacting entries that a peer needs once damage was found, because unreadable entries are of no use to the
    // peer.
    if (forgotten !== null && !this.#disk.isDamageRead && !isOverLimit) this.#fail('kept-for-others', forgotten)
    this.#before = summarize(state)
    this.#state = state
  }

  /** Checks that everything the core considers durable is on its disk (H26). */
  #checkPersisted({ persistedIndex: index, installing }: CoreView): void {
    // Skip the check during a snapshot install, because the log on disk is reset before the core's view of it.
    if (installing !== null) return
    const problem = this.#differenceAt(index)
    if (problem !== null) this.#fail('persisted-is-durable', `it takes for durable ${problem}`) // H26
  }

  /** Describes how the log entry at `index` differs from the durable one, or returns null if they match. */
  #differenceAt(index: LogIndex): string | null {
    const held = this.#log.at(index)?.entry.term
    const durable = this.#invariants.durableTerm(this.#disk, index)
    if (index === 0 || held === durable) return null
    return `entry ${index} of term ${held ?? 'none'}, where one of term ${durable ?? 'none'} is durable`
  }

  /**
   * Checks that an entry that a leader counts as replicated is durable on the peer and matches the leader's entry (H24,
   * H25).
   */
  #checkMatches({ role, currentTerm, progress }: CoreView): void {
    if (role !== 'leader') return this.#matches.clear()
    for (const [peer, { matchIndex, session, addedAt, storeId }] of progress) {
      if (matchIndex === (this.#matches.get(peer) ?? 0)) continue
      if (matchIndex === 0 && session !== addedAt) this.#invariants.checkProgressReset(this.id, peer, storeId)
      this.#matches.set(peer, matchIndex)
      const term = this.#log.at(matchIndex)?.entry.term
      if (term !== undefined) this.#invariants.counts({ by: this.id, currentTerm, peer, index: matchIndex, term })
    }
  }

  /**
   * Called before each message is sent. The message must not promise anything that a crash could undo (H1, H26, H111).
   */
  onSend(to: NodeId, message: Message): void {
    if (this.#failedIn !== null && this.#invariants.eventNumber > this.#failedIn) {
      this.#fail('silent-after-failure', `it sent ${withArticle(message.type)} after its disk had failed`)
    }
    if (message.type === 'appendEntries') this.#checkLeadership(message.term)
    this.#checkTransfer(this.#transfers.onSend(to, message))
    this.#invariants.transfers.onSend(this.id, message, this.#state?.transfer ?? null)
    const takenBack = this.#forwards.onSend(to, message)
    if (takenBack !== null) this.#fail('forward-stays-accepted', takenBack)
    const { hardState } = this.#disk
    const asksAhead = message.type === 'preVote' || (message.type === 'preVoteResponse' && message.voteGranted)
    // A report needs no durable term, because no node adopts its term and it acknowledges nothing.
    const isReport =
      message.type === 'spaceReport' || message.type === 'supportReport' || message.type.startsWith('digest')
    const isExempt = asksAhead || isReport || isJoinRequest(this.id, message)
    if (!isExempt && message.term > hardState.currentTerm) {
      this.#fail(
        'term-is-durable',
        `it sent ${withArticle(message.type)} of term ${message.term} while term ${hardState.currentTerm} is durable`, // H1
      )
    }
    // A node without a configuration must not take part in elections. A brand-new store (one without an identity) is
    // exempt, because no leader can have sent it a configuration yet.
    if (this.#configuration === null && this.#disk.identity !== null && isElectoral(message)) {
      this.#fail(
        'voter-is-member',
        `it sent ${withArticle(message.type)} while its store knows no configuration`, // H112
      )
    }
    if (message.type === 'requestVote') this.#checkVote(message.term, this.id, 'a vote request')
    if (message.type === 'requestVoteResponse' && message.voteGranted) this.#checkVote(message.term, to, 'a grant')
    // Compare the message with the disk only while its term is still the durable term. A later leader may replace
    // entries, but within one term acknowledged entries never change.
    if (message.term === hardState.currentTerm) this.#checkClaim(message)
  }

  /**
   * Checks that the sender still leads the term. Having been leader when the entries were requested is not enough (H98,
   * H128).
   */
  #checkLeadership(term: Term): void {
    const { role, currentTerm } = this.#before ?? { role: 'follower', currentTerm: 0 }
    if (role === 'leader' && currentTerm === term) return
    this.#fail(
      'sent-as-leader',
      `it sent entries in the name of term ${term}, as ${role} of term ${currentTerm}`, // H128
    )
  }

  #checkTransfer(problem: string | null): void {
    if (problem !== null) this.#fail('handed-over', problem)
  }

  #checkVote(term: Term, candidate: NodeId, what: string): void {
    this.#invariants.votes(this.id, term, candidate)
    const durable = this.#disk.held.voteIn(term)
    // A vote must be durable before it is sent, unless a later term is already durable, which also prevents a second
    // vote in this term.
    if (durable === candidate || (durable === undefined && this.#disk.hardState.currentTerm > term)) return
    this.#fail(
      'vote-is-durable',
      `it sent ${what} of term ${term} for ${candidate}, but its durable vote there is ${durable ?? 'none'}`, // H1
    )
  }

  #checkClaim(message: Message): void {
    const { lastIndex } = this.#disk
    if (message.type === 'appendEntriesResponse' && message.outcome === 'success') {
      this.#checkAcknowledged(message.term, message.index, 'it acknowledged')
    }
    const held = Math.max(lastIndex, this.#disk.snapshots.latestIndex)
    if (message.type === 'installSnapshotResponse' && message.outcome === 'installed' && message.index > held) {
      const problem = `it said that it holds the snapshot of ${message.index}, but only ${held} is durable` // H53
      this.#fail('acknowledged-is-durable', problem)
    }
    if (message.type === 'heartbeatResponse') {
      this.#checkAcknowledged(message.term, message.index, 'it answered a heartbeat with')
      const longestMs = this.#disk.identity?.leasePromiseMs ?? 0
      if (message.leaseMs > longestMs) {
        this.#fail('promise-is-durable', `it promised ${message.leaseMs} ms, and its store holds ${longestMs}`) // H69
      }
    }
    // A vote request must not claim entries that aren't durable, unless the winner of the same term has since
    // overwritten the candidate's log. That is harmless, because the candidate can no longer win.
    const isReplaced = this.#invariants.durableTerm(this.#disk, lastIndex) === message.term
    if (message.type === 'requestVote' && !isReplaced && message.lastLogIndex > lastIndex) {
      this.#fail(
        'request-is-durable',
        `it asked for votes with entry ${message.lastLogIndex}, but only ${lastIndex} is durable`, // H1
      )
    }
  }

  /** Checks that the durable entry matches the log, and is not one that an earlier leader left at that index. */
  #checkAcknowledged(term: Term, index: LogIndex, what: string): void {
    const { lastIndex } = this.#disk
    if (index > lastIndex) {
      return this.#fail('acknowledged-is-durable', `${what} entry ${index}, but only ${lastIndex} is durable`) // H26
    }
    // Compare the entry only if the node is still in the response's term. A later leader may have changed the log while
    // the response was queued.
    const problem = this.#before?.currentTerm === term ? this.#differenceAt(index) : null
    if (problem !== null) this.#fail('acknowledged-is-durable', `${what} ${problem}`) // H26
  }

  /** Checks that a starting node has restored the term and vote that are on its disk. */
  #restore(state: CoreView): void {
    if (state.currentTerm !== this.#disk.hardState.currentTerm) {
      this.#fail('restored-as-stored', 'it forgot its durable term') // H2
    }
    if (state.votedFor !== this.#disk.hardState.votedFor) {
      this.#fail('restored-as-stored', 'it forgot its durable vote') // H2
    }
    this.#resetLog(this.#disk.baseIndex)
    for (const entry of this.#disk.entries) this.#append(entry)
  }

  #checkStep(before: StateSummary, state: CoreView): void {
    try {
      checkStep(before, state)
    } catch (error) {
      this.#fail('step', (error as Error).message)
    }
  }

  /** Applies an Output to the shadow log. Several steps may share one Output, so only its new entries are applied. */
  #follow(output: Output, { role, currentTerm }: CoreView): void {
    if (output !== this.#output) {
      this.#output = output
      this.#outputEntryCount = 0
    }
    const entries = output.append?.entries ?? []
    const first = entries[this.#outputEntryCount]?.index ?? Number.POSITIVE_INFINITY
    const hasLed = this.#before?.role === 'leader' && this.#before.currentTerm === currentTerm
    if (hasLed && role === 'leader' && first <= this.#log.lastIndex) {
      this.#fail('leader-append-only', `it leads term ${currentTerm} and replaced its own entry ${first}`)
    }
    for (const entry of entries.slice(this.#outputEntryCount)) this.#append(entry)
    this.#outputEntryCount = entries.length
  }

  #append(entry: LogEntry): void {
    if (entry.type === 'configuration') this.#newConfigurations.push(entry)
    const problem = this.#invariants.committed.appended(this.#log.append(entry))
    if (problem !== null) this.#fail('log-matching', problem)
  }

  #resetLog(baseIndex: LogIndex): void {
    this.#log.reset(baseIndex, baseIndex === 0 ? null : this.#invariants.configurations.committedAt(baseIndex))
  }

  /** Checks the newly appended configurations and the effective one. */
  #checkConfigurations(state: CoreView): void {
    const { configurations } = this.#invariants
    for (const entry of this.#newConfigurations.splice(0)) {
      const held = configurationIn(entry)
      const before = this.#log.configurationBefore(entry.index)
      if (held !== null) configurations.appended(this.id, held, { before, term: entry.term })
    }
    const inForce = this.#log.configuration
    configurations.checkEffective(this.id, state, inForce)
    if (inForce?.index !== this.#configuration?.index) configurations.changed()
    this.#configuration = inForce
    const isOpen = inForce === null || inForce.index > state.commitIndex || state.change !== null
    this.#isChanging = state.role === 'leader' && (isOpen || !state.quorum.incoming.includes(this.id))
  }

  #checkCommit(before: LogIndex, state: CoreView): void {
    if (this.#log.lastIndex < state.commitIndex) {
      const problem = `it holds ${state.commitIndex} committed, but its log ends at ${this.#log.lastIndex}`
      return this.#fail('written-as-logged', problem)
    }
    // After a restart, commitIndex advances again over entries that are already known to be committed. Only the last of
    // those is checked, followed by any newly committed entries.
    const known = Math.min(state.commitIndex, this.#invariants.committed.lastIndex)
    for (let index = Math.max(before + 1, known); index <= state.commitIndex; index++) {
      const judged = this.#log.at(index) as ChainedEntry
      this.#invariants.commits(this.id, judged, state.currentTerm, this.#quorumConfiguration?.configuration)
    }
    const term = termAt(state.log, state.commitIndex)
    if (term !== this.#log.at(state.commitIndex)?.entry.term) {
      this.#fail('written-as-logged', 'its terms are not those of its entries')
    }
  }

  /**
   * The configuration whose quorum decides the commits of this step: the one in effect before the step. A configuration
   * appended during the step applies only from the next step.
   */
  get #quorumConfiguration(): IndexedConfiguration | null {
    return this.#configuration ?? this.#invariants.configurations.newest
  }

  #checkLeader(term: Term): void {
    const { committed } = this.#invariants
    if (this.#quorumConfiguration !== null) {
      this.#invariants.checkElection(this.id, term, this.#quorumConfiguration.configuration)
    }
    this.#invariants.leads(this.id, term)
    const index = committed.lastIndexBefore(term)
    if (index > 0 && this.#log.at(index)?.chain !== committed.at(index)?.chain) {
      this.#fail(
        'leader-completeness',
        `it leads term ${term} without entry ${index}, which was committed before (leader completeness)`,
      )
    }
  }

  #fail(check: Check, problem: string): void {
    this.#invariants.fail(check, `${this.id}: ${problem}`)
  }
}

/**
 * Returns whether the message is a node's request to add itself to the cluster. Its term need not be durable, because
 * the node only repeats a term that it received and commits itself to nothing.
 */
function isJoinRequest(id: NodeId, message: Message): boolean {
  const change = message.type === 'membershipRequest' ? message.change : null
  return change?.type === 'add' && change.members.every((member) => member.id === id)
}

/**
 * Returns whether the message requests or grants a vote or pre-vote. The pre-vote during bootstrap has no round and no
 * term.
 */
function isElectoral(message: Message): boolean {
  if (message.type === 'preVote' || message.type === 'requestVote') return true
  const isAnswer = message.type === 'preVoteResponse' || message.type === 'requestVoteResponse'
  return isAnswer && message.voteGranted
}
