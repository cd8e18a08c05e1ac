// Decides whether a node bootstraps a cluster with its peers or joins an existing one. The initial choice is persisted
// in the data directory and applies to all later starts.
import { setTimeout as wait } from 'node:timers/promises'
import { isRaftError, type Logger, type RaftNode } from 'helios-raft'
import type { AtlasOptions } from '../config/options.js'
import type { Peer } from '../config/values.js'
import { formatAddress, isWildcard, memberAddress } from '../config/values.js'
import { type BootstrapRecord, readBootstrapRecord, writeBootstrapRecord } from './bootstrap-record.js'

/** Retry delay after a failure to write the bootstrap record. */
const RETRY_MS = 5_000

type EnteringNode = Pick<RaftNode, 'status' | 'ready'>

export class ClusterEntry {
  readonly #options: AtlasOptions
  readonly #bootstrap: BootstrapRecord
  /** Whether the node has been in a cluster before. If so, the peer flags only update member addresses. */
  readonly isRecorded: boolean

  /**
   * Reads the bootstrap record. Throws StartError.
   * @param isWaiting - don't bootstrap a cluster, regardless of the options
   */
  constructor(options: AtlasOptions, isWaiting: boolean) {
    this.#options = options
    const recorded = readBootstrapRecord(options.dataDirectory)
    this.isRecorded = recorded !== undefined
    this.#bootstrap = recorded === undefined ? (isWaiting ? null : bootstrapRecordOf(options)) : recorded
  }

  /** The members that bootstrap the cluster; undefined for a node that joins. */
  get initialMembers(): readonly Peer[] | undefined {
    // If this is another node's directory, the list is not ours. The store then reports its owner and how to fix it.
    return this.#bootstrap?.some(({ id }) => id === this.#options.nodeId) === true ? this.#bootstrap : undefined
  }

  /** Whether this node is the only member of the cluster in the log, or of the cluster it is about to create. */
  isAlone(node: EnteringNode): boolean {
    const { members } = node.status().configuration
    const known = members.length > 0 ? members : (this.#bootstrap ?? [])
    return known.length === 1 && known[0]?.id === this.#options.nodeId
  }

  /** Persists how this node entered its cluster, as soon as it is a member. The record never changes afterwards. */
  record(node: EnteringNode, logger: Logger): void {
    if (!this.isRecorded) return void this.#write(node, logger)
    const known = new Set(this.#bootstrap?.map(({ id }) => id))
    const other = this.#options.peers.find(({ id }) => !known.has(id))
    if (other === undefined || this.isAlone(node)) return
    logger.warn(
      { peer: other.id },
      'Already a member: the configured peers are ignored, except for changed member addresses; see RAFT NODES and RAFT ADD',
    )
  }

  /**
   * Writes the record, retrying because disk space or file descriptors may be temporarily exhausted. Gives up when the
   * node stops.
   */
  async #write(node: EnteringNode, logger: Logger): Promise<void> {
    for (;;) {
      try {
        await node.ready()
        return await writeBootstrapRecord(this.#options.dataDirectory, this.#bootstrap)
      } catch (error) {
        logger.debug({ error }, 'Failed to record how this node entered its cluster')
        if (isRaftError(error)) return
      }
      await wait(RETRY_MS, undefined, { ref: false })
    }
  }
}

function bootstrapRecordOf({ nodeId, raft, peers, join }: AtlasOptions): BootstrapRecord {
  return join.length > 0 ? null : [{ id: nodeId, address: memberAddress(raft) }, ...peers]
}

/**
 * Returns the node addresses from the current options, which may be newer than those in the cluster's configuration.
 */
export function configuredAddresses({ nodeId, raft, peers }: AtlasOptions): Readonly<Record<string, string>> {
  const own = isWildcard(raft) || raft.port === 0 ? [] : [{ id: nodeId, address: formatAddress(raft) }]
  return Object.fromEntries([...own, ...peers].map(({ id, address }) => [id, address]))
}
