// Keeps a member from being displaced by a clone of its disk. A later incarnation on the same store is refused while
// the earlier one is connected and responding (H19). A normal restart closes the old connections, so it is delayed only
// if the machine went silent.
import { findMember } from '../../core/configuration.js'
import type { NodeId } from '../../core/types.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import type { PeerTable, Run } from './peer-table.js'
import { probe } from './probe.js'
import { identityError } from './store-identity.js'

/**
 * Time that the earlier incarnation has to respond, in election timeouts. The later one redials with backoff, so it is
 * admitted after about twice that.
 */
const GRACE_TIMEOUTS = 0.5

interface Suspect extends Run {
  /** When this incarnation was first refused. */
  readonly since: number
  /**
   * Whether this process and the member's earlier process have been seen alive at the same time. If so, this one is a
   * clone rather than a restart, even if the earlier one later goes silent.
   */
  isCopy: boolean
}

export class CloneGuard {
  readonly #runtime: NodeRuntime
  readonly #table: PeerTable
  /** Suspected clones of connected members, keyed by the id that they claim. */
  readonly #suspects = new Map<NodeId, Suspect>()

  constructor(runtime: NodeRuntime, table: PeerTable) {
    this.#runtime = runtime
    this.#table = table
  }

  /** Stops treating a new process with the id `peer` as a possible clone, because the earlier one has disconnected. */
  onDisconnected(peer: NodeId): void {
    this.#suspects.delete(peer)
  }

  /** Records that the connected incarnation of `peer` is alive. */
  heard(peer: NodeId): void {
    const suspect = this.#suspects.size === 0 ? undefined : this.#suspects.get(peer)
    if (suspect !== undefined) suspect.isCopy = true
  }

  /**
   * Checks that a newly connecting process of `peer` is a restart rather than a clone.
   * @throws RaftError RAFT_IDENTITY while the peer's `earlier` process may still be alive
   */
  check(peer: NodeId, { earlier, comes }: { readonly earlier: Run; readonly comes: Run }): void {
    const { configuration, options, clock, settings } = this.#runtime
    if (isSame(earlier, comes)) return this.heard(peer)
    const address = findMember(configuration, peer)?.address
    const canAsk = address !== undefined && options.transport.answersAt !== undefined
    if (!canAsk || earlier.storeId !== comes.storeId || !this.#table.isConnected(peer)) return
    const known = this.#suspects.get(peer)
    const suspect = known !== undefined && isSame(known, comes) ? known : this.#challenge(peer, address, comes)
    // A restart must have a higher boot count. A transport may tell processes apart by boot count alone, so with equal
    // counts it would deliver messages from both.
    const isRestart = !suspect.isCopy && comes.bootCount > earlier.bootCount
    if (isRestart && clock.now() - suspect.since >= GRACE_TIMEOUTS * settings.electionTimeoutMs) {
      this.#suspects.delete(peer)
      return
    }
    throw identityError(
      `'${peer}' at ${address} is still connected, and a second process is connecting with its store: it is admitted when the first no longer ` +
        'answers. If both run, the second has a copy of the disk: stop it, and give its machine an empty directory',
    )
  }

  #challenge(peer: NodeId, address: string, { storeId, bootCount, run }: Run): Suspect {
    const suspect = { storeId, bootCount, run, since: this.#runtime.clock.now(), isCopy: false }
    this.#suspects.set(peer, suspect)
    // Followers don't message each other, so silence alone doesn't prove that the earlier process has ended. Dial it:
    // if it responds, its handshake is passed to `check`.
    void probe(this.#runtime.options.transport, { address, expectedId: peer }, this.#runtime.options)
    return suspect
  }
}

function isSame(one: Run, other: Run): boolean {
  return one.storeId === other.storeId && one.bootCount === other.bootCount && one.run === other.run
}
