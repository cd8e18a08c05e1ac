// Cluster-wide invariants, checked after each event (figure 3): one leader per term, and a single committed log that is
// durable on a quorum and applied once, in order, with the same results everywhere. Records the first violation, and
// never modifies the cluster.
import { findMember } from '../../core/configuration.js'
import { isDeepStrictEqual } from 'node:util'
import type { Configuration, LogIndex, NodeId, Term } from '../../core/types.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import type { Check, Violation } from './checks.js'
import { CommittedLog, type ChainedEntry } from './committed-log.js'
import { ConfigurationChecker, describe, isQuorumOf } from './configuration-checker.js'
import type { DurableStore } from '../disk/durable-store.js'
import { printPair } from '../states/difference.js'
import { SnapshotChecker } from './snapshot-checker.js'
import { TransferHistory } from './transfer-history.js'
import type { Timeline } from '../world/timeline.js'
import type { VirtualDisk } from '../disk/virtual-disk.js'

/** The result of applying a command, and the node that reported it. */
interface AppliedResult {
  readonly result: unknown
  readonly by: NodeId
}

/**
 * A leader's claim, made in `currentTerm`, that `peer` holds the entry with this `index` and `term`, and all earlier
 * entries.
 */
interface MatchClaim {
  readonly by: NodeId
  readonly currentTerm: Term
  readonly peer: NodeId
  readonly index: LogIndex
  readonly term: Term
}

/** The invariant checker of one simulation. */
export class Invariants {
  readonly committed: CommittedLog = new CommittedLog()
  readonly snapshots: SnapshotChecker = new SnapshotChecker(this)
  readonly configurations: ConfigurationChecker = new ConfigurationChecker(this)
  readonly transfers: TransferHistory = new TransferHistory()
  /** Likely mistakes of the user's state machine, which don't fail the run. */
  readonly warnings: Set<string> = new Set()
  /** Number of the current simulation event, incremented for each event. */
  eventNumber = 0
  /**
   * Whether the run allows so little log to be kept for lagging peers that a leader may have to compact entries that
   * they still need.
   */
  limitsLogForPeers = false
  /** The nodes' `limits.inflightBytes`. Set only by a run that never reconfigures that limit. */
  inflightBytes: number = Number.POSITIVE_INFINITY
  /** Called when the first violation is detected. */
  onViolation: ((violation: Violation) => void) | null = null
  readonly #timeline: Timeline
  readonly #disks: ReadonlyMap<NodeId, VirtualDisk>
  readonly #leaders = new Map<Term, NodeId>()
  /** Every pair of node and term in which that node was the leader. */
  readonly #led = new Set<string>()
  /** Node and term → candidate, for every vote that was ever sent. */
  readonly #votes = new Map<string, NodeId>()
  readonly #results = new Map<LogIndex, AppliedResult>()
  #violation: Violation | null = null
  #leaderChanges = 0
  #latestTerm: Term = 0

  /** @param disks - the disks of all nodes; nodes that join later are added to this map */
  constructor(timeline: Timeline, disks: ReadonlyMap<NodeId, VirtualDisk>) {
    this.#timeline = timeline
    this.#disks = disks
  }

  /** Description of the first violation. */
  get violation(): string | null {
    return this.#violation?.problem ?? null
  }

  /** The check that detected the first violation. */
  get violatedCheck(): Check | null {
    return this.#violation?.check ?? null
  }

  get leaderChanges(): number {
    return this.#leaderChanges
  }

  /** Returns how many terms from `term` on have had a leader. */
  leadersFrom(term: Term): number {
    return [...this.#leaders.keys()].filter((each) => each >= term).length
  }

  /** The leader of the latest term that had one. */
  get latestLeader(): NodeId | null {
    return this.#leaders.get(this.#latestTerm) ?? null
  }

  fail(check: Check, problem: string): void {
    if (this.#violation !== null) return
    this.#violation = { check, problem }
    this.onViolation?.(this.#violation)
  }

  /** Records that a node became leader of a term, and checks election safety. */
  leads(id: NodeId, term: Term): void {
    const other = this.#leaders.get(term)
    if (other !== undefined && other !== id) {
      this.fail('election-safety', `${other} and ${id} both lead term ${term} (election safety)`)
    }
    if (other === undefined) this.#leaderChanges += 1
    const key = this.#keyOf(id, term)
    if (this.#led.has(key)) this.fail('election-safety', `${id} leads term ${term} for the second time`) // H118
    this.#led.add(key)
    this.#leaders.set(term, id)
    this.#latestTerm = Math.max(this.#latestTerm, term)
  }

  /** Checks that a leader was elected by durable votes from a quorum of its configuration (§5.2, H4, H41). */
  checkElection(id: NodeId, term: Term, configuration: Configuration): void {
    const hasVoted = (voter: NodeId): boolean =>
      this.#storesOf(configuration, voter).some((store) => this.#hasVoted(voter, store, term, id))
    if (isQuorumOf(configuration, hasVoted)) return
    const voters = [...this.#disks]
      .filter(([voter, disk]) => this.#hasVoted(voter, disk.held, term, id))
      .map(([voter]) => voter)
    const problem = `${id}: it leads term ${term} with the votes of ${voters.join(',')}, no quorum of ${describe(configuration)}`
    this.fail('elected-by-quorum', `${problem}`) // H4, H41
  }

  /**
   * Returns whether the voter voted for the candidate in `term` and can no longer vote for another node in that term.
   */
  #hasVoted(voter: NodeId, store: DurableStore, term: Term, candidate: NodeId): boolean {
    const durable = store.voteIn(term)
    // A vote may never reach the disk if the node saw a later term first and persisted only that term. The vote still
    // counts, because the node can no longer vote in the earlier term.
    const isPast = durable === undefined && store.hardState.currentTerm > term
    if (!isPast) return durable === candidate
    const stores = this.#disks.get(voter)?.past.stores ?? []
    const ordinal = stores.indexOf(store) || stores.length
    return this.#votes.get(`${voter} ${ordinal} ${term}`) === candidate
  }

  /** Records a vote sent by a node, and checks that it votes only once per term, even across crashes (H2, H111). */
  votes(id: NodeId, term: Term, candidate: NodeId): void {
    const key = this.#keyOf(id, term)
    const other = this.#votes.get(key)
    if (other !== undefined && other !== candidate) {
      this.fail('one-vote-a-term', `${id} voted for ${other} and for ${candidate} in term ${term}`) // H2
    }
    this.#votes.set(key, candidate)
  }

  /**
   * Returns the key for a node's vote or leadership in a term. The key changes when the node's disk is wiped or rolled
   * back, because it then counts as a different node.
   */
  #keyOf(id: NodeId, term: Term): string {
    return `${id} ${this.#disks.get(id)?.past.stores.length ?? 1} ${term}`
  }

  /**
   * Records that a node considers an entry committed. On the first such report, a quorum must hold the entry durably,
   * because every node could crash next.
   * @param configuration - the configuration in effect on that node; if unknown, a majority of all disks is required
   */
  commits(id: NodeId, chained: ChainedEntry, currentTerm: Term, configuration: Configuration | null = null): void {
    const verdict = this.committed.committed(chained, { currentTerm, nowMs: this.#timeline.nowMs })
    if ('problem' in verdict) return this.fail(verdict.check, `${id}: ${verdict.problem}`)
    if (!verdict.isNew) return
    const { index, term, timestamp } = chained.entry
    if (timestamp < (this.committed.at(index - 1)?.entry.timestamp ?? 0)) {
      this.fail('log-time', `log time falls at entry ${index}`)
    }
    const disks = [...this.#disks].filter(([, disk]) => this.durableTerm(disk, index) === term)
    const holders = new Set(disks.map(([holder]) => holder))
    const isHeld =
      configuration === null
        ? holders.size > this.#disks.size / 2
        : isQuorumOf(configuration, (voter) =>
            this.#storesOf(configuration, voter).some((store) => this.durableTerm(store, index) === term),
          )
    if (isHeld) return
    const due = configuration === null ? `${this.#disks.size}` : describe(configuration)
    this.fail(
      'committed-is-durable',
      `${id}: entry ${index} of term ${term} is committed, but durable on ${holders.size} of ${due}`, // H27
    )
  }

  /**
   * Returns the term of the store's durable entry at `index`. A compacted entry was committed, and is covered by a
   * snapshot.
   */
  durableTerm(store: Pick<DurableStore, 'baseIndex' | 'entryAt'>, index: LogIndex): Term | undefined {
    return (index <= store.baseIndex ? this.committed.at(index)?.entry : store.entryAt(index))?.term
  }

  /**
   * Returns the current and past contents of the store that the configuration lists for this node. Past contents are
   * included because acknowledgements sent before a wipe or rollback still count (H19, H131).
   */
  #storesOf(configuration: Configuration, id: NodeId): readonly DurableStore[] {
    return this.#disks.get(id)?.past.storesOf(findMember(configuration, id)?.storeId) ?? []
  }

  /**
   * Called when a leader resets its replication progress for a peer's store `storeId`. Reports a violation unless that
   * peer's disk was really rolled back (H131).
   */
  checkProgressReset(by: NodeId, peer: NodeId, storeId: string | undefined): void {
    if ((this.#disks.get(peer)?.past.storesOf(storeId).length ?? 0) > 1) return
    this.fail('repaired-is-old', `${by} repairs ${peer} in place, whose store was never put back`) // H19, H131
  }

  /**
   * Called when a leader advances a matchIndex. A peer in a later term may have dropped the entry since, and will
   * report that term to the leader.
   */
  counts({ by, currentTerm, peer, index, term }: MatchClaim): void {
    const stores = this.#disks.get(peer)?.past.stores ?? []
    if (stores.some(({ hardState }) => hardState.currentTerm > currentTerm)) return
    const durable = stores.map((store) => this.durableTerm(store, index))
    if (stores.length === 0 || durable.includes(term)) return
    const held = durable[0] ?? 'none'
    const problem = `${by} counts ${peer} for entry ${index} of term ${term}, where one of term ${held} is durable` // H24
    this.fail('counted-is-durable', problem)
  }

  /**
   * Called before a state machine applies an entry. Only committed entries may be applied: once each, in order, without
   * gaps.
   */
  applies(id: NodeId, lastApplied: LogIndex, { index, term }: ApplyContext): void {
    if (index <= lastApplied) return this.fail('applied-in-order', `${id}: applied ${index} after ${lastApplied}`)
    if (this.committed.at(index)?.entry.term !== term) {
      return this.fail('applied-is-committed', `${id}: applied entry ${index} of term ${term}, which is not committed`)
    }
    // A read on this node must not observe an entry that a crash could undo.
    const disk = this.#disks.get(id)
    if (disk === undefined || this.durableTerm(disk, index) !== term) {
      return this.fail(
        'applied-is-durable',
        `${id}: applied entry ${index} of term ${term} before it was durable there`,
      )
    }
    for (let skipped = lastApplied + 1; skipped < index; skipped++) {
      if (this.committed.at(skipped)?.entry.type === 'command') {
        this.fail('applied-in-order', `${id}: did not apply the command at ${skipped}`)
      }
    }
  }

  /**
   * Called after an entry is applied. An entry must give the same result on every node and after every restart.
   * @param describeCommand - returns the entry's command and version, for the message
   */
  applied(id: NodeId, index: LogIndex, result: unknown, describeCommand = (): string => 'it'): void {
    const first = this.#results.get(index)
    if (first === undefined) this.#results.set(index, { result, by: id })
    else if (!isDeepStrictEqual(first.result, result)) {
      const before = first.by === id ? 'before it was applied again' : `on ${first.by}`
      const results = `${describeCommand()} gave ${printPair([result, first.result]).join(' instead of ')}`
      const problem = `the command at ${index} gave another result on ${id} than ${before} (${results})`
      this.fail('same-results', `${problem}: the state machines differ`)
    }
  }

  /** Returns the result of the command at `index`, or undefined if it has not been applied. */
  resultAt(index: LogIndex): AppliedResult | undefined {
    return this.#results.get(index)
  }
}
