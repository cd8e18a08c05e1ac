// Rolls disks back to an earlier state (H131). The library tolerates a rollback, but not in combination with certain
// other failures: see "A disk that goes back in time" in docs/explanation/failure-model.md. To avoid those combinations,
// this module skips some rollbacks and makes the network drop some messages. Messages that the core is required to
// reject by itself are still delivered.
import type { Message, PreVote, RequestVote } from '../../core/messages.js'
import type { NodeId, Term } from '../../core/types.js'
import { nextBootCount } from '../../node/identity/store-identity.js'
import type { DurableStore } from '../disk/durable-store.js'
import type { VirtualDisk } from '../disk/virtual-disk.js'
import { type CommittedLog, configurationIn } from '../checkers/committed-log.js'
import { describe } from '../checkers/configuration-checker.js'
import type { Coverage } from '../checkers/coverage.js'
import type { NodeObserver } from '../checkers/node-observer.js'
import type { ClusterView } from './cluster-view.js'
import { canMakeProgress } from './quorum-view.js'

interface Machine {
  readonly id: NodeId
  readonly disk: VirtualDisk
  readonly current: { readonly observer: Pick<NodeObserver, 'configuration' | 'leaderClaims'> } | null
}

interface Machines extends ClusterView {
  readonly processes: readonly Machine[]
  readonly soundIds: readonly NodeId[]
  readonly coverage: Coverage
  readonly invariants: ClusterView['invariants'] & { readonly committed: CommittedLog }
  process(id: NodeId): Machine | null
}

/** Message types that only the leader of a term sends. */
const LEADER_MESSAGES: ReadonlySet<Message['type']> = new Set([
  'appendEntries',
  'heartbeat',
  'installSnapshot',
  'timeoutNow',
])

export class DiskRollbacks {
  readonly #cluster: Machines
  /** For each node whose disk was rolled back, the latest term in which it may have lost its vote; 0 if none. */
  readonly #forgottenTerms = new Map<NodeId, Term>()

  constructor(cluster: Machines) {
    this.#cluster = cluster
  }

  /**
   * Rolls the disk of a stopped node back to its saved copy. Does nothing if there is no copy, or if the cluster is not
   * designed to tolerate a rollback in its current state.
   * @param wallMs - the earliest wall time that the node can see at its next start
   */
  putBack({ id, disk }: Machine, wallMs: number): void {
    if (disk.past.copy === null) return
    const { held: copy } = disk.past.copy
    const { held } = disk
    const skipReason = this.#skipReasonOf(id, { copy, held, wallMs })
    if (skipReason !== null) return this.#cluster.coverage.count(`oldDisk.spared.${skipReason}`)
    const forgottenTerm = forgottenTermOf(copy, held)
    this.#forgottenTerms.set(id, Math.max(forgottenTerm, this.#forgottenTerms.get(id) ?? 0))
    disk.putBack(disk.past.copy)
    const { coverage } = this.#cluster
    coverage.count('hit.oldDisk')
    if (held.log.isAheadOf(copy.log.end)) coverage.count('oldDisk.forgot.entries')
    if (forgottenTerm > 0) coverage.count('oldDisk.forgot.vote')
    if (copy.identity?.bootCount !== held.identity?.bootCount) coverage.count('oldDisk.forgot.boot')
  }

  /** Returns whether the network must drop a message that is about to be delivered. */
  loses(from: NodeId, to: NodeId, message: Message): boolean {
    if (this.#forgottenTerms.size === 0) return false
    const isLost = this.#usesForgottenTerm(to, message) || this.#usesForgottenEntries(from, to, message)
    if (isLost) this.#cluster.coverage.count('oldDisk.spared.message')
    return isLost
  }

  #skipReasonOf(
    id: NodeId,
    { copy, held, wallMs }: { copy: DurableStore; held: DurableStore; wallMs: number },
  ): string | null {
    const cluster = this.#cluster
    if (cluster.processes.some(({ disk }) => disk.past.forgotten !== null)) return 'oneAtATime'
    const term = forgottenTermOf(copy, held)
    const hasTerm = (other: NodeId): boolean => (cluster.process(other)?.disk.hardState.currentTerm ?? 0) >= term
    const others = cluster.soundIds.filter((other) => other !== id && hasTerm(other))
    if (!cluster.soundIds.includes(id) || !canMakeProgress(cluster, others)) return 'needed'
    if (copy.identity === null || held.identity === null || this.#wasSoleVoter(id, copy, held)) return 'alone'
    // Skip a rollback that is unrealistically fast. Restoring a real disk takes longer than a lease, and long enough
    // for the next boot count, which is derived from the wall clock, to exceed the previous one.
    const isBootNew = nextBootCount(copy.identity, wallMs) > held.identity.bootCount
    return isBootNew && copy.identity.leasePromiseMs === held.identity.leasePromiseMs ? null : 'tooSoon'
  }

  /**
   * Returns whether the node was the only voter at any point since its disk was copied. After a rollback, such a node
   * would elect itself without contacting a peer.
   */
  #wasSoleVoter(id: NodeId, copy: DurableStore, held: DurableStore): boolean {
    const { committed } = this.#cluster.invariants
    const isInCopy = (index: number): boolean =>
      index <= copy.baseIndex || copy.entryAt(index)?.term === committed.at(index)?.entry.term
    const first = committed.configurations.findLast(({ index }) => isInCopy(index))?.index ?? 0
    const logged = [...copy.log.entries, ...held.log.entries].flatMap((entry) => configurationIn(entry) ?? [])
    const all = [...committed.configurations, ...logged]
    return all.some(({ index, configuration }) => index >= first && describe(configuration) === id)
  }

  /**
   * Returns whether the message could exploit a term or vote that the receiver lost in a disk rollback: it comes from a
   * deposed leader or an unfinished election, and the receiver has not yet heard from that term's leader.
   */
  #usesForgottenTerm(to: NodeId, { type, term }: Message): boolean {
    const forgottenTerm = this.#forgottenTerms.get(to) ?? 0
    const machine = this.#cluster.process(to)
    if (term > forgottenTerm || machine === null) return false
    if (type === 'requestVote') return machine.current?.observer.leaderClaims.knowsLeaderOf(term) !== true
    if (type === 'requestVoteResponse') return true
    return LEADER_MESSAGES.has(type) && term < forgottenTerm && machine.disk.hardState.currentTerm < forgottenTerm
  }

  /**
   * Returns whether the message requests a vote for a candidate that lacks entries lost in a disk rollback, while
   * neither the candidate nor the voter has heard from a leader that those entries are committed.
   */
  #usesForgottenEntries(from: NodeId, to: NodeId, message: Message): boolean {
    if (message.type !== 'preVote' && message.type !== 'requestVote') return false
    const pair = [this.#cluster.process(from), this.#cluster.process(to)]
    const lacksForgotten = pair.some((machine) => machine?.disk.past.forgotten?.log.isAheadOf(message) === true)
    return lacksForgotten && !pair.some((machine) => knowsLaterCommit(machine, message))
  }
}

/**
 * Returns the term in which a rollback would lose state: the node's current term if the saved disk copy has a different
 * term or vote, otherwise 0.
 */
function forgottenTermOf({ hardState: then }: DurableStore, { hardState: now }: DurableStore): Term {
  return then.currentTerm === now.currentTerm && then.votedFor === now.votedFor ? 0 : now.currentTerm
}

function knowsLaterCommit(machine: Machine | null, candidate: PreVote | RequestVote): boolean {
  return machine?.current?.observer.leaderClaims.isAheadOf(candidate) === true
}
