// Handles contact with another cluster that has the same id (H49). A handshake can't show which of the two the operator
// wants: the other cluster may be the real one, or a discarded one. So a node gives up its own cluster only if this
// process created it a moment ago and no other member has a disk. The node then records that decision durably and
// stops; nothing is deleted. In every other case, including a recovered or restored cluster (H120), the node logs the
// conflict, reports it in its status, and keeps serving.
import type { Configuration, NodeId } from '../../core/types.js'
import type { Timer } from '../../interfaces/clock.js'
import type { NodeLog } from '../log/node-log.js'
import { BoundedMap } from '../../base/bounded-map.js'
import { reportProblem } from '../platform/fallback-logger.js'
import { tagsOf } from '../options/member-tags.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { type EarlierCluster, isUnlisted } from './earlier-cluster.js'
import type { Identity } from '../identity/identity.js'
import type { ForeignNode } from '../identity/refusal-hint.js'
import { abandonedError, isCreatorOf, isRecovered } from '../identity/store-identity.js'

/** Minimum interval between log lines about a foreign cluster, and how long the status lists a silent one, in ms. */
const REPEAT_MS = 60_000
const MAX_TRACKED = 16
/** Interval between probes for another cluster, in ms. */
const PROBE_INTERVAL_MS = 5_000

interface Context {
  readonly identity: Identity
  readonly earlier: EarlierCluster
  readonly log: Pick<NodeLog, 'writeIdentityAndWait'>
}

/** The refused handshakes with one foreign cluster. */
interface Conflict {
  /** Handshakes that either side has refused. */
  refusalCount: number
  loggedAt: number
  /** The peer and the time of the latest refusal. */
  peer: NodeId
  seenAt: number
}

export class SplitBrainGuard {
  readonly #runtime: NodeRuntime
  readonly #context: Context
  /** The conflicts with other clusters, keyed by each cluster's unique id (nonce). */
  readonly #conflicts = new BoundedMap<string, Conflict>(MAX_TRACKED)
  /** When this run of the node created its cluster, on the monotonic clock; null if it didn't. */
  #createdAt: number | null = null
  /** Whether any peer with a disk has connected to this process. */
  #hadOthers = false
  #isAbandoning = false
  #timer: Timer | undefined

  constructor(runtime: NodeRuntime, context: Context) {
    this.#runtime = runtime
    this.#context = context
  }

  /** One node of each other cluster with this one's id that was in contact recently. */
  get otherClusterPeers(): readonly NodeId[] {
    const { clock } = this.#runtime
    return [...this.#conflicts].flatMap(([, { peer, seenAt }]) => (clock.now() - seenAt < REPEAT_MS ? peer : []))
  }

  begin(): void {
    if (this.#isRecovered) this.#probeAfter(0)
  }

  /** Called when this node has created its cluster. */
  onCreated(): void {
    this.#createdAt = this.#runtime.clock.now()
    if (this.#context.earlier.unlistedJoinNames.length > 0) this.#probeAfter(PROBE_INTERVAL_MS)
  }

  /** Called when a peer has connected. */
  onPeerUp(peer: NodeId): void {
    this.#hadOthers ||= this.#context.identity.heardOf(peer)?.isDiskless === false
  }

  /** Called when a hello or a refusal has come from a node of another cluster. */
  onForeignNode(peer: ForeignNode): void {
    // A diskless process left over from an earlier cluster has no data worth keeping, and exits by itself.
    if (!peer.hasSameClusterId || peer.isDiskless) return
    if (this.#mayAbandon && this.#ranksAfter(peer)) void this.#abandon(`'${peer.nodeId}' belongs to an older one`)
    else this.#logConflict(peer)
  }

  /**
   * Called when a peer connects that has quarantined damaged data, which shows that an earlier cluster exists. Returns
   * whether this node therefore abandons the cluster that it created.
   */
  onLostData(peer: NodeId): boolean {
    if (this.#hadOthers || !this.#mayAbandon) return false
    void this.#abandon(`'${peer}' has set aside damaged data from an older cluster`)
    return true
  }

  close(): void {
    this.#timer?.cancel()
  }

  get #isNew(): boolean {
    const { clock, rules } = this.#runtime
    return rules.isNewCluster(this.#createdAt === null ? null : clock.now() - this.#createdAt)
  }

  /** Whether this cluster was restored or recovered. For an unmarked one, that shows only while it has one member. */
  get #isRecovered(): boolean {
    const { configuration, options } = this.#runtime
    const { storeId, bootstrapId: nonce } = this.#context.identity
    if (configuration === null) return false
    return isRecovered(nonce) || (!hasOtherDisks(configuration, options.id) && !isCreatorOf({ storeId, nonce }))
  }

  get #mayAbandon(): boolean {
    const { configuration, options, rules } = this.#runtime
    if (configuration === null) return false
    return rules.abandonsCluster({ isNew: this.#isNew, isAlone: !hasOtherDisks(configuration, options.id) })
  }

  /**
   * Whether this node loses the tie-break against `peer`. If two nodes have each just created a cluster, only the loser
   * abandons its own.
   */
  #ranksAfter(peer: ForeignNode): boolean {
    const { storeId: own } = this.#context.identity
    return !isCreatorOf(peer) || this.#runtime.rules.losesTieBreak({ own, other: peer.storeId })
  }

  async #abandon(evidence: string): Promise<void> {
    if (this.#isAbandoning) return
    this.#isAbandoning = true
    const { identity, log } = this.#context
    const { options, clock, settings } = this.#runtime
    const text = `This node started with an empty store and created a second cluster '${identity.clusterId}': ${evidence}`
    const fail = (): void => this.#runtime.fail(abandonedError(text, options))
    // Record the decision first, or a supervisor's restart would revive the cluster. Don't wait long for a hung disk.
    this.#timer?.cancel()
    this.#timer = clock.schedule(clock.now() + settings.electionTimeoutMs, fail)
    await log.writeIdentityAndWait(identity.abandoned())
    fail()
  }

  #logConflict({ nodeId: peer, nonce }: ForeignNode): void {
    const { options, clock } = this.#runtime
    const { clusterId, bootstrapId } = this.#context.identity
    const { refusalCount = 0, loggedAt = Number.NEGATIVE_INFINITY } = this.#conflicts.get(nonce) ?? {}
    const conflict = { refusalCount: refusalCount + 1, loggedAt, peer, seenAt: clock.now() }
    this.#conflicts.set(nonce, conflict)
    if (clock.now() - conflict.loggedAt < REPEAT_MS) return
    conflict.loggedAt = clock.now()
    reportProblem(
      options.logger,
      'error',
      { node: options.id, peer, clusterId, bootstrapId, peerBootstrapId: nonce, refusalCount: conflict.refusalCount },
      `Detected another cluster with the same id: '${peer}' belongs to the other one. This node refuses it and keeps running. One of the two was ` +
        'created from empty stores or is left over from an earlier cluster, or more than one machine was restored or recovered. Check which has your data, ' +
        "by lastIndex in the status and by when each logged 'Bootstrapped a cluster'. Then stop the nodes of the other, move their directories elsewhere, and add them again",
    )
  }

  /**
   * Probes the `join` and `bootstrap` addresses that no member has. An earlier cluster that was down during the bootstrap
   * may no longer list this node, and clusters that were restored or recovered separately don't list each other.
   */
  #probeAfter(delayMs: number): void {
    const { clock, isClosed, options } = this.#runtime
    const names = new Set([...options.join, ...(options.bootstrap?.members ?? []).map(({ address }) => address)])
    const members = this.#runtime.configuration?.members ?? []
    const unlisted = [...names].filter((name) => isUnlisted(name, members))
    if (isClosed || this.#isAbandoning || unlisted.length === 0) return
    this.#timer = clock.schedule(clock.now() + delayMs, () => {
      void this.#context.earlier.probeAll(unlisted, members).then((findings) => {
        const isOpen = findings.some(({ type }) => type !== 'node')
        if (this.#mayAbandon || this.#isRecovered || (isOpen && this.#isNew)) this.#probeAfter(PROBE_INTERVAL_MS)
      })
    })
  }
}

function hasOtherDisks({ members, votersOutgoing }: Configuration, own: NodeId): boolean {
  return [...members, ...votersOutgoing].some((member) => member.id !== own && tagsOf(member)?.votes !== 'diskless')
}
