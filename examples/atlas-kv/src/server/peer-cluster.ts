// Finds a cluster that this node's peers created without it, because their bootstrap lists omit it. The peers refuse
// this node, whose list differs, so a temporary in-memory node asks them instead. The temporary node connects only to
// nodes whose bootstrap list is exactly these peers, so no bootstrap can count it as a member (H113).
import { type Member, MemoryNetwork, type Message, memoryStorage, RaftNode } from 'helios-raft'
import type { AtlasOptions } from '../config/options.js'
import { formatAddress, isLoopback, type Peer } from '../config/values.js'
import { raftCredentials } from './client-tls.js'
import { ObservedTransport } from './observed-transport.js'

/** Timeout for the peers' answer to a query for their members, in ms. */
const ANSWER_MS = 1_000
/** A harmless query: a member answers a non-member's request of term 0 with its configuration, and changes nothing. */
const QUESTION: Message = { type: 'membershipRequest', term: 0, boot: 0, number: 0, change: null, force: false }
const NO_STATE = { apply: (): null => null, async *snapshot(): AsyncIterable<Uint8Array> {}, async restore() {} }

/** The cluster's members; `idTaken` if this node's id is one of them; null if no such cluster has answered. */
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
    let settle = (_: Answer): void => {}
    const answer = new Promise<Answer>((resolve) => {
      settle = resolve
    })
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
    const node = new RaftNode({ id, clusterId: this.#clusterId, stateMachine: NO_STATE, transport, ...this.#storage })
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
  const node = new RaftNode({ id, bootstrap, stateMachine: NO_STATE, transport, ...memoryStorage() })
  try {
    await node.start()
    return node.status().clusterId
  } finally {
    await node.stop()
  }
}
