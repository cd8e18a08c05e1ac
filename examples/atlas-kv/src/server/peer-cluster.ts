// Finds a cluster that this node's peers created without it, because their bootstrap lists omit this node. The peers
// refuse connections from this node, whose bootstrap list differs from theirs, so a temporary in-memory node asks them
// for the cluster's members. The temporary node connects only to nodes whose bootstrap list names exactly these peers,
// so no cluster that is being created can count the temporary node as a member (H113).
import { type Member, MemoryNetwork, type Message, memoryStorage, RaftNode, type StateMachine } from 'helios-raft'
import type { AtlasOptions } from '../config/options.js'
import { formatAddress, isLoopback, type Peer } from '../config/values.js'
import { raftCredentials } from './client-tls.js'
import { ObservedTransport } from './observed-transport.js'

/** Timeout for the peers' answer to a query for their members, in ms. */
const ANSWER_MS = 1_000
/**
 * The query for a cluster's members. A member answers a non-member's membership request in term 0 with the cluster's
 * configuration, and changes nothing.
 */
const QUESTION: Message = { type: 'membershipRequest', term: 0, boot: 0, number: 0, change: null, force: false }

/**
 * The members of the peers' cluster; `idTaken` if a member already has this node's id; null if no cluster of these
 * peers has answered.
 */
type Answer = readonly Member[] | 'idTaken' | null

export class PeerCluster {
  readonly #options: AtlasOptions
  /** All attempts share one store, so that the peers don't log each attempt as a different node. */
  readonly #storage = memoryStorage()
  #clusterId: string | null = null

  constructor(options: AtlasOptions) {
    this.#options = options
  }

  /** Asks each peer once for its cluster's members, and resolves to the first answer. */
  async ask(peers: readonly Peer[]): Promise<Answer> {
    const { nodeId: id, raftListen } = this.#options
    this.#clusterId ??= await clusterIdOf(this.#options.peers)
    const { promise: answer, resolve: settle } = Promise.withResolvers<Answer>()
    const listen = formatAddress({ host: isLoopback(raftListen) ? raftListen.host : '127.0.0.1', port: 0 })
    const transport: ObservedTransport = new ObservedTransport(
      // Ignore this temporary transport's warnings, because the node's main transport reports the same problems.
      { listen, ...raftCredentials(this.#options), onWarning: () => {} },
      {
        onRefusalHint: () => settle('idTaken'),
        onPeerStatus: (peer, isUp) => isUp && transport.send({ id: peer }, QUESTION),
        intercepts: (_, message) => {
          const configuration = message.type === 'membershipResponse' ? message.configuration : null
          if (configuration !== null) settle(configuration.members)
          return true
        },
      },
    )
    const node = new RaftNode({ id, clusterId: this.#clusterId, stateMachine: noState(), transport, ...this.#storage })
    let timer: NodeJS.Timeout | undefined
    try {
      await node.start()
      for (const peer of peers) transport.announceTo(peer)
      timer = setTimeout(() => settle(null), ANSWER_MS)
      return await answer
    } finally {
      clearTimeout(timer)
      await node.stop()
    }
  }
}

/** Returns the id that the library gives a cluster with this bootstrap list. */
async function clusterIdOf(bootstrap: readonly Peer[]): Promise<string> {
  const id = bootstrap[0]?.id ?? ''
  const transport = new MemoryNetwork().transport(id)
  const node = new RaftNode({ id, bootstrap, stateMachine: noState(), transport, ...memoryStorage() })
  try {
    await node.start()
    return node.status().clusterId
  } finally {
    await node.stop()
  }
}

/** Returns a new state machine without a state, because two nodes can't share one. */
function noState(): StateMachine<unknown, null> {
  return { apply: () => null, async *snapshot() {}, async restore() {} }
}
