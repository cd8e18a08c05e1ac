// What must hold for the cluster as a whole after each event (figure 3): one leader per term, and one committed log,
// which is durable on a quorum and applied once, in order and with one result. Keeps the first violation, and changes
// nothing.
import { findMember } from '../../core/configuration.js'
import { isDeepStrictEqual } from 'node:util'
import type { Configuration, LogIndex, NodeId, Term } from '../../core/types.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import type { Check, Violation } from './checks.js'
import { CommittedLog, type JudgedEntry } from './committed-log.js'
import { ConfigurationChecker, describe, isQuorumOf } from './configuration-checker.js'
import type { HeldStore } from '../disk/held-store.js'
import { SnapshotChecker } from './snapshot-checker.js'
import type { Timeline } from '../world/timeline.js'
import type { VirtualDisk } from '../disk/virtual-disk.js'

/** The result of the command at an index. */
interface AppliedResult {
  readonly result: unknown
  readonly by: NodeId
}

/** A leader of `currentTerm` counts that `peer` holds the entry of `term` at `index` and all before. */
interface Counted {
  readonly by: NodeId
  readonly currentTerm: Term
  readonly peer: NodeId
  readonly index: LogIndex
  readonly term: Term
}

/** The judge of one simulation. */
export class Invariants {
  readonly committed: CommittedLog = new CommittedLog()
  readonly snapshots: SnapshotChecker = new SnapshotChecker(this)
  readonly configurations: ConfigurationChecker = new ConfigurationChecker(this)
  /** Incremented with each event of the timeline. */
  eventNumber = 0
  /** Called with the first violation, when it is found. */
  onViolation: ((violation: Violation) => void) | null = null
  readonly #timeline: Timeline
  readonly #disks: ReadonlyMap<NodeId, VirtualDisk>
  readonly #leaders = new Map<Term, NodeId>()
  /** Node and term of every leadership. */
  readonly #led = new Set<string>()
  /** Node and term → candidate, for every vote that was ever sent. */
  readonly #votes = new Map<string, NodeId>()
  readonly #results = new Map<LogIndex, AppliedResult>()
  #violation: Violation | null = null
  #leaderChanges = 0
  #latestTerm: Term = 0

  /** @param disks - of all nodes; nodes that join later are added to it */
  constructor(timeline: Timeline, disks: ReadonlyMap<NodeId, VirtualDisk>) {
    this.#timeline = timeline
    this.#disks = disks
  }

  /** The first thing that went wrong, in words. */
  get violation(): string | null {
    return this.#violation?.problem ?? null
  }

  /** Which check found it. */
  get violatedCheck(): Check | null {
    return this.#violation?.check ?? null
  }

  get leaderChanges(): number {
    return this.#leaderChanges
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

  /** A node began to lead a term (election safety). */
  leads(id: NodeId, term: Term): void {
    const other = this.#leaders.get(term)
    if (other !== undefined && other !== id)
      this.fail('election-safety', `${other} and ${id} both lead term ${term} (election safety)`)
    if (other === undefined) this.#leaderChanges += 1
    const key = this.#keyOf(id, term)
    if (this.#led.has(key)) this.fail('election-safety', `${id} leads term ${term} for the second time (H118)`)
    this.#led.add(key)
    this.#leaders.set(term, id)
    this.#latestTerm = Math.max(this.#latestTerm, term)
  }

  /** A leader was elected by voters of its configuration, who voted durably (§5.2, H4, H41). */
  isElected(id: NodeId, term: Term, configuration: Configuration): void {
    const hasVoted = (voter: NodeId): boolean =>
      this.#storesOf(configuration, voter).some((store) => this.#hasVoted(voter, store, term, id))
    if (isQuorumOf(configuration, hasVoted)) return
    const voters = [...this.#disks]
      .filter(([voter, disk]) => this.#hasVoted(voter, disk.held, term, id))
      .map(([voter]) => voter)
    const problem = `${id}: it leads term ${term} with the votes of ${voters.join(',')}, no quorum of ${describe(configuration)}`
    this.fail('elected-by-quorum', `${problem} (H4, H41)`)
  }

  /** Whether a voter gave its vote of that term to the candidate, and can't give it to another one any more. */
  #hasVoted(voter: NodeId, store: HeldStore, term: Term, candidate: NodeId): boolean {
    const durable = store.voteIn(term)
    // It voted and saw a later term before it wrote: one write held both, and no vote of the earlier term can follow it.
    const isPast = durable === undefined && store.hardState.currentTerm > term
    if (!isPast) return durable === candidate
    const stores = this.#disks.get(voter)?.past.stores ?? []
    const ordinal = stores.indexOf(store) || stores.length
    return this.#votes.get(`${voter} ${ordinal} ${term}`) === candidate
  }

  /** A node sent its vote. It has one vote per term, even across crashes (H2, H111). */
  votes(id: NodeId, term: Term, candidate: NodeId): void {
    const key = this.#keyOf(id, term)
    const other = this.#votes.get(key)
    if (other !== undefined && other !== candidate)
      this.fail('one-vote-a-term', `${id} voted for ${other} and for ${candidate} in term ${term} (H2)`)
    this.#votes.set(key, candidate)
  }

  /** A node that was added again with another store, or whose disk was put back, counts as another one. */
  #keyOf(id: NodeId, term: Term): string {
    return `${id} ${this.#disks.get(id)?.past.stores.length ?? 1} ${term}`
  }

  /**
   * A node considers an entry committed. When the first node does, a quorum must hold the entry durably, because all
   * may crash next.
   * @param configuration - in force there; if none is known, a majority of all disks counts
   */
  commits(id: NodeId, judged: JudgedEntry, currentTerm: Term, configuration: Configuration | null = null): void {
    const verdict = this.committed.committed(judged, { currentTerm, nowMs: this.#timeline.nowMs })
    if ('problem' in verdict) return this.fail(verdict.check, `${id}: ${verdict.problem}`)
    if (!verdict.isNew) return
    const { index, term, timestamp } = judged.entry
    if (timestamp < (this.committed.at(index - 1)?.entry.timestamp ?? 0))
      this.fail('log-time', `log time falls at entry ${index}`)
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
      `${id}: entry ${index} of term ${term} is committed, but durable on ${holders.size} of ${due} (H27)`,
    )
  }

  /** Term of the durable entry at `index` there. An entry that the log forgot was committed, and is in a snapshot. */
  durableTerm(store: Pick<HeldStore, 'baseIndex' | 'entryAt'>, index: LogIndex): Term | undefined {
    return (index <= store.baseIndex ? this.committed.at(index)?.entry : store.entryAt(index))?.term
  }

  /**
   * The store that the configuration names for that node. Whatever it acknowledged before it was lost or put back still
   * counts (H19, H131).
   */
  #storesOf(configuration: Configuration, id: NodeId): readonly HeldStore[] {
    return this.#disks.get(id)?.past.storesOf(findMember(configuration, id)?.storeId) ?? []
  }

  /** A leader stopped counting what the store `storeId` of a peer had acknowledged. Only an old disk gives it reason to (H131). */
  startsOver(by: NodeId, peer: NodeId, storeId: string | undefined): void {
    if ((this.#disks.get(peer)?.past.storesOf(storeId).length ?? 0) > 1) return
    this.fail('repaired-is-old', `${by} repairs ${peer} in place, whose store was never put back (H19, H131)`)
  }

  /** A leader moved its matchIndex. A peer in a later term may have dropped the entry since, and tells the leader about the term. */
  counts({ by, currentTerm, peer, index, term }: Counted): void {
    const stores = this.#disks.get(peer)?.past.stores ?? []
    if (stores.some(({ hardState }) => hardState.currentTerm > currentTerm)) return
    const durable = stores.map((store) => this.durableTerm(store, index))
    if (stores.length === 0 || durable.includes(term)) return
    const held = durable[0] ?? 'none'
    const problem = `${by} counts ${peer} for entry ${index} of term ${term}, where one of term ${held} is durable (H24)`
    this.fail('counted-is-durable', problem)
  }

  /** Called before a state machine applies an entry. It applies committed entries only, each once, in order, none left out. */
  applies(id: NodeId, lastApplied: LogIndex, { index, term }: ApplyContext): void {
    if (index <= lastApplied) return this.fail('applied-in-order', `${id}: applied ${index} after ${lastApplied}`)
    if (this.committed.at(index)?.entry.term !== term) {
      return this.fail('applied-is-committed', `${id}: applied entry ${index} of term ${term}, which is not committed`)
    }
    // A read from this node must not see an entry that a crash could take back.
    const disk = this.#disks.get(id)
    if (disk === undefined || this.durableTerm(disk, index) !== term) {
      return this.fail(
        'applied-is-durable',
        `${id}: applied entry ${index} of term ${term} before it was durable there`,
      )
    }
    for (let skipped = lastApplied + 1; skipped < index; skipped++) {
      if (this.committed.at(skipped)?.entry.type === 'command')
        this.fail('applied-in-order', `${id}: did not apply the command at ${skipped}`)
    }
  }

  /** Called after it. The same entry has the same result everywhere, and after each restart. */
  applied(id: NodeId, index: LogIndex, result: unknown): void {
    const first = this.#results.get(index)
    if (first === undefined) this.#results.set(index, { result, by: id })
    else if (!isDeepStrictEqual(first.result, result)) {
      const before = first.by === id ? 'before it was applied again' : `on ${first.by}`
      this.fail(
        'same-results',
        `the command at ${index} gave another result on ${id} than ${before}: the state machines differ`,
      )
    }
  }

  /** The result of the command at `index`; undefined if none was applied yet. */
  resultAt(index: LogIndex): AppliedResult | undefined {
    return this.#results.get(index)
  }

  /** Result of the last command at or below `index`; undefined if there is none. */
  lastResultUpTo(index: LogIndex): AppliedResult | undefined {
    for (let at = index; at > 0; at--) {
      const held = this.#results.get(at)
      if (held !== undefined) return held
    }
    return undefined
  }
}
