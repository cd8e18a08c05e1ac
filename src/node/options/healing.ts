// Internal options that `openCluster` sets on a node that recovers from a lost or corrupt disk by itself (H49, H88). Not
// part of the public API: a plain `RaftNode` doesn't repair itself.
import { RaftError } from '../../errors.js'

/** Key of `Healing` in the options of a RaftNode. */
export const HEALING: unique symbol = Symbol.for('helios-raft/healing')

export interface Healing {
  /**
   * Whether startup reads all entries that the state machine will need. Corruption found only at runtime would stop the
   * node after every restart.
   */
  readonly checksLog: boolean
  /** Whether a directory was quarantined, which means that a cluster exists even if the store knows of none. */
  readonly hasLostData: boolean
  /** Whether a directory that the node can't start from will be quarantined. */
  readonly setsAside: boolean
  /** How long a node with an empty store waits to be dialled by an existing cluster before it creates one, in ms. */
  readonly bootstrapDelayMs: number
}

const NO_HEALING: Healing = { checksLog: false, hasLostData: false, setsAside: false, bootstrapDelayMs: 0 }

export function healingOf(options: object): Healing {
  return { ...NO_HEALING, ...(options as { readonly [HEALING]?: Partial<Healing> })[HEALING] }
}

/** RAFT_IDENTITY: the store holds a second cluster, which its only member has abandoned. */
export class AbandonedError extends RaftError {
  constructor(cause: string, { healing }: { readonly healing: Healing }) {
    const rejoin = healing.setsAside
      ? 'At its next start it sets its folder aside and joins the older cluster'
      : 'To join the older cluster, move its directory elsewhere, start it with join instead of a bootstrap list, and have it added again'
    const text = `${cause}. It has stopped serving the second one. Its store keeps the writes that it accepted meanwhile`
    super('RAFT_IDENTITY', `${text}. ${rejoin}. To keep the second cluster instead, run recoverCluster on that store`)
  }
}
