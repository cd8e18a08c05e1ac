// Finds the cluster that a node with an empty store belongs to, when some nodes' --raft-peers lists are incomplete.
// This module only reports what it finds. `atlas-service.ts` then restarts the node, which bootstraps or joins the
// cluster in the ordinary way.
import { setTimeout as wait } from 'node:timers/promises'
import { isRaftError, type Logger, type Message } from 'helios-raft'
import type { TcpTransport } from 'helios-raft/tcp'
import type { AtlasOptions } from '../config/options.js'
import { type Address, isWildcard, type Peer } from '../config/values.js'
import { errorText } from '../log/error-text.js'
import { addressesOf, parseEndpoint } from '../node/addresses.js'
import type { ClusterEntry } from './cluster-entry.js'
import { PeerCluster } from './peer-cluster.js'
import { agreedPeers, listIn, listMessage } from './peer-lists.js'

const FIRST_PAUSE_MS = 500
const MAX_PAUSE_MS = 4_000

export type Discovered =
  /**
   * This node has no bootstrap list (the list of initial members), and these peers are waiting to create a cluster with
   * it.
   */
  | { readonly type: 'peers'; readonly peers: readonly Peer[] }
  /**
   * This node's peers have created a cluster without this node. `join` holds the client addresses of that cluster's
   * members.
   */
  | { readonly type: 'cluster'; readonly join: readonly Address[] }
  /**
   * This node has no bootstrap list, and a cluster already has a member with this node's id but a different store, as
   * after a lost disk.
   */
  | { readonly type: 'lostStore' }

interface DiscoveryOptions {
  readonly options: AtlasOptions
  readonly entry: Pick<ClusterEntry, 'initialMembers' | 'isRecorded'>
  readonly transport: Pick<TcpTransport, 'send' | 'whoIsAt'>
  readonly isMember: () => boolean
  readonly logger: Logger
  /**
   * Receives each discovery result, possibly repeatedly. If undefined, this node only sends its bootstrap list to its
   * peers.
   */
  readonly onDiscovered: ((found: Discovered) => void) | undefined
}

export class Discovery {
  readonly #given: DiscoveryOptions
  /** The bootstrap list of each connected node that has sent one. */
  readonly #lists = new Map<string, readonly Peer[]>()
  readonly #ended = new AbortController()
  #search: Promise<void> = Promise.resolve()

  constructor(given: DiscoveryOptions) {
    this.#given = given
  }

  /** Begins discovery. Call this once the Raft node has started. */
  start(): void {
    const { options, entry, onDiscovered } = this.#given
    // Join automatically only if there are several peers, because a single peer may be an unrelated standalone server.
    const mayJoin = options.peers.length > 1 && !isWildcard(options.raft) && options.raft.port !== 0
    if (mayJoin && !entry.isRecorded && onDiscovered !== undefined) this.#search = this.#searchPeerCluster(onDiscovered)
  }

  /**
   * Stops the search for a cluster. If the search is waiting for a peer that doesn't answer, the promise resolves only
   * once the transport has stopped.
   */
  stop(): Promise<void> {
    this.#ended.abort()
    return this.#search
  }

  onPeerStatus(id: string, isUp: boolean): void {
    const { entry, transport, isMember } = this.#given
    if (!isUp) return void this.#lists.delete(id)
    const list = entry.initialMembers ?? []
    const [creator] = list.map((member) => member.id).sort()
    if (id === creator && !isMember()) transport.send({ id }, listMessage(list))
  }

  /** Handles the message if it carries a bootstrap list. Returns true for such a message, and false for any other. */
  intercepts(from: string, message: Message): boolean {
    const list = listIn(message)
    if (list === null) return false
    if (!this.#isWithoutList) return true
    const peers = agreedPeers(this.#given.options.nodeId, this.#lists.set(from, list))
    if (peers !== null) this.#given.onDiscovered?.({ type: 'peers', peers })
    return true
  }

  onRefusalHint(): void {
    // The peers' cluster already lists this node's id, so stop searching for a cluster to join.
    this.#ended.abort()
    if (this.#isWithoutList) this.#given.onDiscovered?.({ type: 'lostStore' })
  }

  /** Whether this node has no cluster, no bootstrap list and no address to join. */
  get #isWithoutList(): boolean {
    const { options, entry, isMember } = this.#given
    return entry.initialMembers === undefined && options.join.length === 0 && !isMember()
  }

  /**
   * Repeatedly asks the peers that refuse this node's connections who the members of their cluster are, until this node
   * has joined a cluster. Never rejects.
   */
  async #searchPeerCluster(onDiscovered: (found: Discovered) => void): Promise<void> {
    const { options, logger } = this.#given
    const cluster = new PeerCluster(options)
    let refusing: readonly Peer[] = []
    let logged: string | null = null
    for (let pauseMs = FIRST_PAUSE_MS; await this.#pause(pauseMs); pauseMs = Math.min(MAX_PAUSE_MS, 2 * pauseMs)) {
      const before = refusing
      refusing = await this.#refusingPeers()
      // Ask only peers that refused twice in a row. A standalone peer without data also refuses, but only briefly,
      // while it leaves its single-node cluster.
      const peers = refusing.filter((peer) => before.includes(peer))
      if (peers.length === 0 || !this.#isSearching) continue
      const answer = await cluster.ask(peers).catch((error: unknown) => errorText(error))
      if (typeof answer === 'string') {
        if (answer === logged) continue
        logged = answer
        if (answer === 'idTaken') logger.warn({}, lostStoreAdvice(options.nodeId, 'it joins by itself then'))
        else logger.warn({ reason: answer }, "Can't ask the peers whether they have a cluster")
        continue
      }
      // A member has no client address until it has announced one.
      const known = (answer ?? []).map(addressesOf).flatMap(({ resp, http }) => http || resp || [])
      if (known.length > 0 && this.#isSearching) {
        return onDiscovered({ type: 'cluster', join: known.map(parseEndpoint) })
      }
    }
  }

  async #refusingPeers(): Promise<readonly Peer[]> {
    const { options, transport } = this.#given
    const probes = options.peers.map((peer) =>
      transport.whoIsAt(peer.address).then(
        () => [],
        (error: unknown) => (isRaftError(error, 'RAFT_IDENTITY') ? [peer] : []),
      ),
    )
    return (await Promise.all(probes)).flat()
  }

  get #isSearching(): boolean {
    return !this.#ended.signal.aborted && !this.#given.isMember()
  }

  /** Sleeps for `ms`, or until `stop`. Returns whether the search continues. */
  async #pause(ms: number): Promise<boolean> {
    await wait(ms, undefined, { signal: this.#ended.signal, ref: false }).catch(() => {})
    return this.#isSearching
  }
}

/**
 * Returns advice for a member that restarted with an empty directory.
 * @param next - what to do after removing the member
 */
export function lostStoreAdvice(id: string, next: string): string {
  return `'${id}' is a member of a cluster, but this directory is not the one that it had (was its disk lost?). Send RAFT REMOVE ${id} to a member; ${next}`
}
