// The transport's decision rules, kept separate so that the simulator can inject a faulty one and check that it is
// detected.
import type { NodeId } from '../../core/types.js'
import { MUTE_SWEEPS } from './limits.js'

export interface TcpRules {
  /** Returns whether a lane without a connection may send on the other lane's connection. */
  readonly mayBorrow: () => boolean
  /**
   * Decides which peer a connection belongs to when this node dialled the node `dialled`, and the responder identified
   * itself as `said`.
   */
  readonly whoAnswered: (said: NodeId, dialled: NodeId) => NodeId
  /** Returns whether a side that is receiving data should ping, after sending nothing for this many sweeps. */
  readonly notifiesOfArrival: (muteSweeps: number) => boolean
}

export const TCP_RULES: TcpRules = {
  mayBorrow: () => true,
  whoAnswered: (said) => said,
  notifiesOfArrival: (muteSweeps) => muteSweeps >= MUTE_SWEEPS,
}
