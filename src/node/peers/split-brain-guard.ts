// Handles a meeting with another cluster that has the same id (H49). Both sides log it as an error. If this node created
// its cluster from an empty store and is still its only member with a disk, it was the one that lost its disk: it
// abandons that cluster, durably, and stops. Nothing is deleted. A recovered or restored cluster is never abandoned,
// because the members that it left behind are expected to call (H120).
import type { Configuration, NodeId } from '../../core/types.js'
import type { Timer } from '../../interfaces/clock.js'
import type { NodeLog } from '../log/node-log.js'
import { AbandonedError } from '../options/healing.js'
import { BoundedMap } from '../platform/bounded-map.js'
import { tagsOf } from '../rules/member-tags.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { EarlierCluster } from './earlier-cluster.js'
import type { Identity } from './identity.js'
import type { ForeignNode } from './refusal-hint.js'
import { isCreatorOf, storeCreatedAt } from './store-identity.js'

/** How often the meeting with one cluster is logged, in ms. */
const REPEAT_MS = 60_000
const MAX_TRACKED = 16
/** For this long after its creation, a cluster counts as the newer one whatever the wall clocks say, in ms. */
const NEW_FOR_MS = 3_600_000
/** Interval between probes of the `join` addresses after the cluster was created, in ms. */
const PROBE_INTERVAL_MS = 5_000

interface Context {
  readonly identity: Identity
  readonly earlier: EarlierCluster
  readonly log: Pick<NodeLog, 'writeIdentityAndWait'>
}

export class SplitBrainGuard {
  readonly #runtime: NodeRuntime
  readonly #context: Context
  readonly #loggedAt = new BoundedMap<string, number>(MAX_TRACKED)
  /** When this run of the node created its cluster; null if it didn't. */
  #createdAt: number | null = null
  /** Whether any other node has joined since then. */
  #hadOthers = false
  #isAbandoning = false
  #timer: Timer | undefined

  constructor(runtime: NodeRuntime, context: Context) {
    this.#runtime = runtime
    this.#context = context
  }

  /** Call it when the node starts. */
  begin(): void {
    if (this.#mayAbandon) this.#probeLater()
  }

  /** Call it when this node has created its cluster. */
  onCreated(): void {
    this.#createdAt = this.#runtime.clock.now()
    this.#probeLater()
  }

  /** Call it when a peer has connected. */
  onPeerUp(peer: NodeId): void {
    this.#hadOthers ||= this.#context.identity.heardOf(peer)?.isDiskless === false
  }

  /** Call it when a hello or a refusal has come from a node of another cluster. */
  onForeignNode(peer: ForeignNode): void {
    // A diskless process left over from an earlier cluster holds nothing to go back to, and ends by itself.
    if (!peer.hasSameClusterId || peer.isDiskless) return
    if (this.#mayAbandon && this.#isNewerThan(peer)) void this.#abandon(`'${peer.nodeId}' belongs to an older one`)
    else this.#logMeeting(peer)
  }

  /**
   * Call it when a peer that has quarantined its data connects. Returns whether that data is from an earlier cluster,
   * in which case this node abandons its own.
   */
  onLostData(peer: NodeId): boolean {
    if (!this.#isNew || this.#hadOthers || !this.#mayAbandon) return false
    void this.#abandon(`'${peer}' has set the damaged data of an older one aside`)
    return true
  }

  close(): void {
    this.#timer?.cancel()
  }

  get #isNew(): boolean {
    return this.#createdAt !== null && this.#runtime.clock.now() - this.#createdAt < NEW_FOR_MS
  }

  get #mayAbandon(): boolean {
    const { configuration, options, rules } = this.#runtime
    if (configuration === null) return false
    const { storeId, bootstrapId: nonce } = this.#context.identity
    const [isCreator, isAlone] = [isCreatorOf({ storeId, nonce }), !hasOtherDisks(configuration, options.id)]
    return rules.abandonsCluster({ isCreator, isAlone })
  }

  #isNewerThan(peer: ForeignNode): boolean {
    // Between two creators only the stores' ages count, so that both never abandon their clusters.
    if (this.#isNew && !isCreatorOf(peer)) return true
    return storeCreatedAt(this.#context.identity) > storeCreatedAt(peer)
  }

  async #abandon(evidence: string): Promise<void> {
    if (this.#isAbandoning) return
    this.#isAbandoning = true
    const { identity, log } = this.#context
    const { options, clock, settings } = this.#runtime
    const text = `This node started with an empty store and created a second cluster '${identity.clusterId}': ${evidence}`
    const fail = (): void => this.#runtime.fail(new AbandonedError(text, options))
    // Record the decision first, or a supervisor's restart would revive the cluster. Don't wait long for a hung disk.
    this.#timer?.cancel()
    this.#timer = clock.schedule(clock.now() + settings.electionTimeoutMs, fail)
    await log.writeIdentityAndWait(identity.abandoned())
    fail()
  }

  #logMeeting({ nodeId: peer, nonce }: ForeignNode): void {
    const { options, clock } = this.#runtime
    const { clusterId, bootstrapId } = this.#context.identity
    if (clock.now() - (this.#loggedAt.get(nonce) ?? Number.NEGATIVE_INFINITY) < REPEAT_MS) return
    this.#loggedAt.set(nonce, clock.now())
    options.logger.error(
      { node: options.id, peer, clusterId, bootstrapId, peerBootstrapId: nonce },
      `Two clusters with the same id have met: '${peer}' belongs to the other one. One of them was created from empty stores, or is left over from ` +
        'before a recovery. Unless it stops by itself, check which of the two has your data, by lastIndex in the status and by when each ' +
        "logged 'Bootstrapped a cluster'. Then stop the nodes of the other, move their directories elsewhere, and add them again",
    )
  }

  /**
   * Keeps probing the `join` addresses until all of them answer as this cluster. An earlier cluster that was down during
   * the bootstrap may no longer list this node, and would then never dial it.
   */
  #probeLater(): void {
    const { clock, isClosed } = this.#runtime
    const { earlier } = this.#context
    if (isClosed || this.#isAbandoning || earlier.unlistedJoinNames.length === 0) return
    this.#timer?.cancel()
    this.#timer = clock.schedule(clock.now() + PROBE_INTERVAL_MS, () => {
      void earlier.probeJoinAddresses().then((findings) => {
        const isOpen = findings.some(({ type }) => type !== 'node')
        if (this.#mayAbandon || (isOpen && this.#isNew)) this.#probeLater()
      })
    })
  }
}

function hasOtherDisks({ members, votersOutgoing }: Configuration, own: NodeId): boolean {
  return [...members, ...votersOutgoing].some((member) => member.id !== own && tagsOf(member)?.votes !== 'diskless')
}
