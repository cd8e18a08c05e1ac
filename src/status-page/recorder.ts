// Remembers what a status alone doesn't tell: what happened lately, and how many entries each second had. Listens to the node, and
// looks at what viewers have asked for. It never listens to `fatal`: an error that nobody else takes must go to stderr.
import type { Configuration, LogIndex, Member, NodeId } from '../core/types.js'
import type { Clock } from '../interfaces/clock.js'
import type { PeerStatus } from '../node/driver/peer-status.js'
import type { RaftStatus } from '../node/driver/status.js'
import type { RaftNodeEvents } from '../node/driver/node-events.js'
import type { AnyRaftNode } from '../node/raft-node.js'
import { changesBetween } from './member-changes.js'
import { Series } from './series.js'
import { type EventKind, Timeline } from './timeline.js'
import { count } from './view/words.js'

/** The part of a RaftNode that the page needs. */
export type PageNode = Pick<AnyRaftNode, 'id' | 'status' | 'on'>

type Standing = 'heard' | 'silent' | 'refused'

export class Recorder {
  readonly #node: PageNode
  readonly #clock: Clock
  readonly timeline: Timeline = new Timeline()
  /** Entries that this node has applied in each second. */
  readonly entries: Series = new Series()
  /** What the leader said in each second about how long a commit takes, ms. Elsewhere it is known while somebody looks. */
  readonly commitMs: Series = new Series()
  #appliedIndex: LogIndex | null = null
  #second = Number.NaN
  /** Not while it catches up: that is no work of clients. */
  #isReady = false
  #members: Configuration | null = null
  #standings: ReadonlyMap<NodeId, Standing> = new Map()

  constructor(node: PageNode, clock: Clock) {
    this.#node = node
    this.#clock = clock
    node.on('applied', (index) => this.#onApplied(index))
    node.on('role', (change) => this.#onRole(change))
    node.on('leader', (leader, term) => this.#onLeader(leader, term))
    node.on('configuration', (configuration) => this.#onConfiguration(configuration))
    node.on('snapshot', (meta, origin) => {
      const index = count(meta.lastIncludedIndex)
      if (origin === 'leader') this.#appliedIndex = meta.lastIncludedIndex
      const what = origin === 'leader' ? 'got a snapshot from its leader' : 'took a snapshot'
      this.#note('snapshot', `'${node.id}' ${what}, which holds everything up to entry ${index}`, 'snapshot')
    })
    node.on('diverged', ({ index }) => {
      this.#note(
        'trouble',
        `Members have different states after the same entries, at entry ${count(index)}`,
        'diverged',
      )
    })
  }

  /**
   * The leader's status, as a viewer is about to see it.
   * @param away - members whose silence is no event: each deployment leaves some behind
   */
  observe({ commitMs, peers }: RaftStatus, away: readonly NodeId[]): void {
    if (typeof commitMs === 'number') this.commitMs.set(this.#clock.now(), commitMs)
    const standings = new Map<NodeId, Standing>()
    for (const peer of peers.filter(({ id }) => !away.includes(id))) {
      const before = this.#standings.get(peer.id)
      const standing = standingOf(peer) ?? before
      if (standing === undefined) continue
      standings.set(peer.id, standing)
      if (standing !== before) this.#onStanding(peer, standing, before)
    }
    this.#standings = standings
  }

  #onStanding({ id, lastContactMs }: PeerStatus, standing: Standing, before: Standing | undefined): void {
    if (standing === 'refused') return this.#note('trouble', `The leader refuses to talk to '${id}'`)
    if (standing === 'heard') {
      if (before !== undefined) this.#note('relief', `The leader hears '${id}' again`)
      return
    }
    if (lastContactMs === null) return this.#note('trouble', `The leader does not hear '${id}'`)
    const atMs = this.#clock.wallTime() - lastContactMs
    this.timeline.add({ atMs, kind: 'trouble', text: `The leader heard '${id}' for the last time`, topic: null })
  }

  #onApplied(index: LogIndex): void {
    const now = this.#clock.now()
    const second = Math.floor(now / 1_000)
    if (second !== this.#second) {
      this.#second = second
      const { ready, commitMs } = this.#node.status()
      this.#isReady = ready
      if (typeof commitMs === 'number') this.commitMs.set(now, commitMs)
    }
    if (this.#appliedIndex !== null && this.#isReady) this.entries.add(now, Math.max(0, index - this.#appliedIndex))
    this.#appliedIndex = index
  }

  #onRole({ role, previous, term, reason }: RaftNodeEvents['role'][0]): void {
    const { id } = this.#node
    if (role === 'candidate') this.#note('election', `'${id}' stands for election in term ${count(term)}`, 'election')
    if (previous === 'leader') this.#note('trouble', `'${id}' leads no longer: ${reason}`)
  }

  #onLeader(leader: Member | null, term: number): void {
    if (leader === null) this.#note('trouble', `'${this.#node.id}' knows no leader`, 'leaderless')
    else this.#note('leader', `'${leader.id}' leads, in term ${count(term)}`)
  }

  #onConfiguration(configuration: Configuration): void {
    const text = changesBetween(this.#members, configuration)
    if (text !== '') this.#note('members', text)
    this.#members = configuration
  }

  #note(kind: EventKind, text: string, topic: string | null = null): void {
    this.timeline.add({ atMs: this.#clock.wallTime(), kind, text, topic })
  }
}

/** Null while it can't be told: a new leader has not heard everybody yet. */
function standingOf({ refusal, silent, lastContactMs }: PeerStatus): Standing | null {
  if (typeof refusal === 'string') return 'refused'
  if (silent === true) return 'silent'
  return lastContactMs === null ? null : 'heard'
}
