// Keeps a member from being pushed out by a copy of its disk: a later run on the same store is refused as long as the earlier one is
// connected and answers (H19). A restart ends the connections of the earlier run, so it is delayed only if a machine went silent.
import { findMember } from '../../core/configuration.js'
import type { NodeId } from '../../core/types.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { identityError } from './store-identity.js'

/** One start of a node. */
export interface Run {
  readonly storeId: string
  readonly bootCount: number
  /** Distinguishes two starts with the same boot count; '' from an older release. */
  readonly run: string
}

/**
 * Election timeouts that the earlier run has to answer. The later one dials at growing intervals, so it gets in after about twice that.
 */
const PATIENCE_TIMEOUTS = 0.5

interface Rival extends Run {
  /** When it was first refused. */
  readonly since: number
  /** Both have run at the same time, so no later silence of the earlier one can mean that this one is its restart. */
  isCopy: boolean
}

export class CloneGuard {
  readonly #runtime: NodeRuntime
  /** Keyed by the id that they claim; only members that are connected. */
  readonly #rivals = new Map<NodeId, Rival>()
  readonly #connected = new Set<NodeId>()

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime
  }

  onPeerStatus(peer: NodeId, status: 'up' | 'closed' | 'reset'): void {
    if (status === 'up') {
      this.#connected.add(peer)
    } else {
      this.#connected.delete(peer)
      this.#rivals.delete(peer)
    }
  }

  /** The run that is connected has shown that it is alive. */
  heard(peer: NodeId): void {
    const rival = this.#rivals.size === 0 ? undefined : this.#rivals.get(peer)
    if (rival !== undefined) rival.isCopy = true
  }

  /** @throws RaftError RAFT_IDENTITY while the `earlier` run of that peer may still be alive */
  check(peer: NodeId, { earlier, comes }: { readonly earlier: Run; readonly comes: Run }): void {
    const { configuration, options, clock, settings, rules } = this.#runtime
    if (isSame(earlier, comes)) return this.heard(peer)
    if (!rules.keepsToEarlierRun()) return
    const address = findMember(configuration, peer)?.address
    const canAsk = address !== undefined && options.transport.answersAt !== undefined
    if (!canAsk || earlier.storeId !== comes.storeId || !this.#connected.has(peer)) return
    const known = this.#rivals.get(peer)
    const rival = known !== undefined && isSame(known, comes) ? known : this.#challenge(peer, address, comes)
    // A transport may tell runs apart by their boot counts alone, and would then let both speak.
    const isRestart = !rival.isCopy && comes.bootCount > earlier.bootCount
    if (isRestart && clock.now() - rival.since >= PATIENCE_TIMEOUTS * settings.electionTimeoutMs) {
      this.#rivals.delete(peer)
      return
    }
    throw identityError(
      `'${peer}' at ${address} is still connected, and a second process comes with its store: it is let in when the first no longer ` +
        'answers. If both run, the second has a copy of the disk: stop it, and give its machine an empty directory',
    )
  }

  #challenge(peer: NodeId, address: string, { storeId, bootCount, run }: Run): Rival {
    const rival = { storeId, bootCount, run, since: this.#runtime.clock.now(), isCopy: false }
    this.#rivals.set(peer, rival)
    void this.#ask(peer, address)
    return rival
  }

  /** Followers send each other nothing, so silence alone proves nothing. The hello of any node that answers is passed to `check`. */
  async #ask(peer: NodeId, address: string): Promise<void> {
    // A transport is never called re-entrantly (H99).
    await Promise.resolve()
    try {
      await this.#runtime.options.transport.answersAt?.(peer, address)
    } catch {
      // The contract forbids exceptions. It counts as no answer.
    }
  }
}

function isSame(one: Run, other: Run): boolean {
  return one.storeId === other.storeId && one.bootCount === other.bootCount && one.run === other.run
}
