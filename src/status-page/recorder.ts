// Records what a single status can't show: recent events, and the number of entries per second. It never listens to
// `fatal`, because an otherwise unhandled error must still go to stderr.
import type { Configuration, LogIndex, Member } from '../core/types.js'
import type { Clock } from '../interfaces/clock.js'
import { isRunning } from '../node/diagnosis/evidence.js'
import type { RaftStatus } from '../node/reporting/status.js'
import type { RaftNodeEvents } from '../node/reporting/node-events.js'
import type { AnyRaftNode } from '../node/raft-node.js'
import { changesBetween } from './member-changes.js'
import { PeerWatch } from './peer-watch.js'
import { Series } from './series.js'
import { between, type EventKind, Timeline, type When } from './timeline.js'
import { count } from './view/format.js'

/** The part of a RaftNode that the page needs. */
export type PageNode = Pick<AnyRaftNode, 'id' | 'status' | 'on'>

/** How often a leader samples its own status. No event reports that a peer fell silent or came back. */
const SAMPLE_MS = 1_000

export class Recorder {
  readonly #node: PageNode
  readonly #clock: Clock
  readonly #peers: PeerWatch
  /** When the recording began, ms since 1970. */
  readonly sinceMs: number
  readonly timeline: Timeline = new Timeline()
  /** Entries that this node applied in each second. */
  readonly entries: Series = new Series()
  /**
   * The leader's commit latency in each second, in ms. On a follower, it is recorded only while someone views the page,
   * because only then is the leader polled.
   */
  readonly commitMs: Series = new Series()
  #appliedIndex: LogIndex | null = null
  #second = Number.NaN
  /** Whether the node is ready. Entries applied while it catches up aren't counted as client load. */
  #isReady = false
  #isLeader: boolean
  #isSampling = false
  /** The term of the last known leader; null if none has been known, which is normal until the first election. */
  #leaderTerm: number | null
  /** While the leader is lost, when it was last heard from, in ms since 1970; otherwise null. */
  #lostAtMs: number | null = null
  #members: Configuration | null = null

  constructor(node: PageNode, clock: Clock) {
    this.#node = node
    this.#clock = clock
    this.sinceMs = clock.wallTime()
    this.#peers = new PeerWatch(this.timeline)
    const { leader, configuration, currentTerm } = node.status()
    this.#leaderTerm = leader === null ? null : currentTerm
    this.#isLeader = leader?.id === node.id
    // A node that already knows a leader has emitted its first `configuration` event, so treat the next one as a
    // membership change.
    if (leader !== null) this.#members = configuration
    node.on('applied', (index) => this.#onApplied(index))
    node.on('role', (change) => this.#onRole(change))
    node.on('leader', (member, term) => this.#onLeader(member, term))
    node.on('configuration', (members) => this.#onConfiguration(members))
    node.on('snapshot', (meta, origin) => {
      if (origin === 'leader') this.#appliedIndex = meta.lastIncludedIndex
      const what = origin === 'leader' ? 'received a snapshot from the leader' : 'took a snapshot'
      this.#record('snapshot', `'${node.id}' ${what}, up to entry ${count(meta.lastIncludedIndex)}`, 'snapshot')
    })
    node.on('diverged', ({ index }) => {
      this.#record('trouble', `Members have different states after applying entry ${count(index)}`, 'diverged')
    })
    this.#sampleSoon()
  }

  /** @param atMs - when the leader reported this status, ms since 1970 */
  observe(leader: RaftStatus, atMs: number): void {
    if (leader.commitMs !== null) this.commitMs.set(this.#clock.now(), leader.commitMs)
    this.#peers.observe(leader, atMs)
  }

  #sampleSoon(): void {
    if (this.#isSampling || !this.#isLeader) return
    this.#isSampling = true
    this.#clock.schedule(this.#clock.now() + SAMPLE_MS, () => {
      this.#isSampling = false
      const status = this.#node.status()
      if (status.role === 'leader') this.observe(status, this.#clock.wallTime())
      if (isRunning(status)) this.#sampleSoon()
    })
  }

  #onApplied(index: LogIndex): void {
    const now = this.#clock.now()
    const second = Math.floor(now / 1_000)
    if (second !== this.#second) {
      this.#second = second
      this.#isReady = this.#node.status().ready
    }
    if (this.#appliedIndex !== null && this.#isReady) this.entries.add(now, Math.max(0, index - this.#appliedIndex))
    this.#appliedIndex = index
  }

  #onRole({ role, previous, term, reason }: RaftNodeEvents['role'][0]): void {
    const { id } = this.#node
    if (role === 'candidate') {
      this.#record('election', `'${id}' started an election for term ${count(term)}`, 'election')
    }
    if (previous === 'leader' && this.#leaderTerm !== null) this.#record('election', `'${id}' stepped down: ${reason}`)
  }

  #onLeader(leader: Member | null, term: number): void {
    const { id } = this.#node
    this.#isLeader = leader?.id === id
    if (leader === null) {
      if (this.#leaderTerm === null) return
      this.#lostAtMs ??= this.#clock.wallTime() - (this.#node.status().leaderContactMs ?? 0)
      this.#record('trouble', `'${id}' has no leader`, 'leaderless')
      return
    }
    if (term !== this.#leaderTerm) this.#onElection(leader, term)
    else if (this.#lostAtMs !== null) this.#record('relief', `'${id}' hears from the leader '${leader.id}' again`)
    this.#leaderTerm = term
    this.#lostAtMs = null
    this.#sampleSoon()
  }

  #onElection(leader: Member, term: number): void {
    const when = this.#electionTime()
    const text = `'${leader.id}' became the leader in term ${count(term)}`
    this.timeline.add({ ...when, kind: 'leader', text, topic: null })
    this.#peers.onElection(term, when, this.#node.status().configuration.members)
  }

  /** A node that has just started, or was cut off, may learn of an election long after it. */
  #electionTime(): When {
    const atMs = this.#clock.wallTime()
    if (this.#isLeader) return { atMs }
    return between({ afterMs: this.#leaderTerm === null ? null : (this.#lostAtMs ?? atMs), atMs })
  }

  #onConfiguration(configuration: Configuration): void {
    const text = changesBetween(this.#members, configuration)
    if (text !== '') this.#record('members', text)
    this.#members = configuration
    this.#peers.onMembers(configuration.members)
  }

  #record(kind: EventKind, text: string, topic: string | null = null): void {
    this.timeline.add({ atMs: this.#clock.wallTime(), kind, text, topic })
  }
}
