// How a node enters its cluster: it bootstraps one with its peers, or joins one. The original choice is recorded next to the data and
// applies from then on.
import { setTimeout as wait } from 'node:timers/promises'
import { isRaftError, type Logger, type RaftNode } from 'helios-raft'
import type { AtlasOptions } from '../config/options.js'
import type { Peer } from '../config/values.js'
import { formatAddress, isWildcard, memberAddress } from '../config/values.js'
import { type Founding, readFounding, writeFounding } from './founding-record.js'

/** After the record could not be written. */
const RETRY_MS = 5_000

type EnteringNode = Pick<RaftNode, 'status' | 'ready'>

export class ClusterEntry {
  readonly #options: AtlasOptions
  readonly #founding: Founding
  /** Whether the node was in a cluster before. If so, the peers in the flags only say where members are. */
  readonly #isRecorded: boolean

  /** Reads the record. Throws StartError. @param isWaiting - don't create a cluster, whatever the options say */
  constructor(options: AtlasOptions, isWaiting: boolean) {
    this.#options = options
    const recorded = readFounding(options.dataDirectory)
    this.#isRecorded = recorded !== undefined
    this.#founding = recorded === undefined ? (isWaiting ? null : foundingOf(options)) : recorded
  }

  /** The members that bootstrap the cluster; undefined for a node that joins. */
  get founders(): readonly Peer[] | undefined {
    // In the directory of another node the list belongs to that node. The store says whose it is, and what to do.
    return this.#founding?.some(({ id }) => id === this.#options.nodeId) === true ? this.#founding : undefined
  }

  /** Whether this node is the only member of the cluster in the log, or of the cluster it is about to create. */
  isAlone(node: EnteringNode): boolean {
    const { members } = node.status().configuration
    const known = members.length > 0 ? members : (this.#founding ?? [])
    return known.length === 1 && known[0]?.id === this.#options.nodeId
  }

  /** Records how this node came into its cluster, as soon as it is a member. It never changes after that. */
  record(node: EnteringNode, logger: Logger): void {
    if (!this.#isRecorded) return void this.#write(node, logger)
    const known = new Set(this.#founding?.map(({ id }) => id))
    const other = this.#options.peers.find(({ id }) => !known.has(id))
    if (other === undefined || this.isAlone(node)) return
    logger.warn(
      { peer: other.id },
      'Already a member: the peers of the flags are ignored, except where they say that members have moved; see RAFT NODES and RAFT ADD',
    )
  }

  /** Retries until it is written: there may be no space or no descriptor right now. Stops with the node. */
  async #write(node: EnteringNode, logger: Logger): Promise<void> {
    for (;;) {
      try {
        await node.ready()
        return await writeFounding(this.#options.dataDirectory, this.#founding)
      } catch (error) {
        logger.debug({ error }, 'Not recorded how this node came into its cluster')
        if (isRaftError(error)) return
      }
      await wait(RETRY_MS, undefined, { ref: false })
    }
  }
}

function foundingOf({ nodeId, raft, peers, join }: AtlasOptions): Founding {
  return join.length > 0 ? null : [{ id: nodeId, address: memberAddress(raft) }, ...peers]
}

/** Where the nodes are by this command line. They may have moved since the cluster wrote down their addresses. */
export function placesIn({ nodeId, raft, peers }: AtlasOptions): Readonly<Record<string, string>> {
  const own = isWildcard(raft) || raft.port === 0 ? [] : [{ id: nodeId, address: formatAddress(raft) }]
  return Object.fromEntries([...own, ...peers].map(({ id, address }) => [id, address]))
}
