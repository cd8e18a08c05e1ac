// Keeps a node that has always been alone from passing for a member of a larger cluster. If it is given peers, it
// doesn't start. If it is set up as one of several nodes but has no peers, it refuses its first write. Both need proof
// from the log, so a restored, recovered or shrunken cluster is never affected.
import type { Configuration, Logger, LogIndex } from 'helios-raft'
import type { AtlasOptions } from '../config/options.js'
import { StartError } from '../config/usage-error.js'
import type { Peer } from '../config/values.js'
import { errorText } from '../log/error-text.js'
import type { DataCapacity } from '../node/data-capacity.js'
import type { NodeStorage } from '../node/storage.js'
import { hasOnlyCreator, type LogHistory, readHistory, writeSummary } from './log-history.js'
import { ignoredPeersError, noPeersRefusal } from './single-node-warning.js'

interface GuardOptions {
  readonly options: AtlasOptions
  readonly storage: NodeStorage
  /** Receives the refusal of writes. */
  readonly capacity: Pick<DataCapacity, 'noPeersRefusal'>
  readonly logger: Logger
}

export class SingleNodeGuard {
  readonly #given: GuardOptions
  #hasAlwaysBeenAlone = false
  #summaryWrite: Promise<void> = Promise.resolve()

  constructor(given: GuardOptions) {
    this.#given = given
  }

  /**
   * Compares the options with the log, which must not be open yet. Throws StartError if the node would ignore its peers.
   * @param initialMembers - the members that the node bootstraps or bootstrapped with; undefined for a node that joins
   * @param isRecorded - whether that list is from the bootstrap record, and not from the options
   */
  async check(initialMembers: readonly Peer[] | undefined, isRecorded: boolean): Promise<void> {
    const { options, storage, capacity } = this.#given
    const bootstrapsAlone = initialMembers?.length === 1
    if (isRecorded && !bootstrapsAlone) return
    const history: LogHistory = storage.isFound ? await readHistory(options.raftDirectory, options.nodeId) : 'empty'
    this.#hasAlwaysBeenAlone = history === 'empty' ? bootstrapsAlone : history !== 'other'
    if (!this.#hasAlwaysBeenAlone) return
    if (options.peers.length > 0 || options.join.length > 0) throw new StartError(ignoredPeersError(options))
    if (history !== 'written' && lacksPeers(options)) capacity.noPeersRefusal = noPeersRefusal(options)
  }

  /** Called with each committed configuration. */
  onConfiguration(configuration: Configuration): void {
    if (hasOnlyCreator(configuration, this.#given.options.nodeId)) return
    this.#hasAlwaysBeenAlone = false
    this.#given.capacity.noPeersRefusal = null
  }

  /** Called with the last index of each snapshot, up to which the log may now be compacted. */
  onSnapshot(lastIndex: LogIndex): void {
    if (!this.#hasAlwaysBeenAlone) return
    const { storage, capacity, logger } = this.#given
    const history = capacity.noPeersRefusal === null ? 'written' : 'unused'
    this.#summaryWrite = this.#summaryWrite
      .then(() => writeSummary(storage.logStore, { history, lastIndex }))
      .catch((error: unknown) => {
        logger.warn({ reason: errorText(error) }, 'Failed to record that this node has always been alone')
      })
  }

  /** Resolves when nothing more is written to the log's directory. Call it before the node stops. */
  stop(): Promise<void> {
    this.#hasAlwaysBeenAlone = false
    return this.#summaryWrite
  }
}

/**
 * Returns whether the node has an id and a Raft address of its own, but no list of nodes. A list that names only this
 * node, in --raft-peers or in a file's `cluster.nodes`, asks for a cluster of one.
 */
function lacksPeers({ given, clusterSettings }: AtlasOptions): boolean {
  // `clusterSettings` is empty with --raft=false, and omits an address that comes from `cluster.nodes`.
  const isSet = (name: string): boolean => clusterSettings.includes(given.get(name)?.where ?? '')
  return isSet('raft-node-id') && isSet('raft-addr') && !given.has('raft-peers')
}
