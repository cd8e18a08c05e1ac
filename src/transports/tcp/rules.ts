// Decisions of the transport, kept separate so that the simulator can substitute a wrong one and see whether it
// notices.
import type { NodeId } from '../../core/types.js'
import { MUTE_SWEEPS } from './limits.js'

export interface TcpRules {
  /** Whether a lane without a connection of its own sends on the one of the other lane. */
  readonly mayBorrow: () => boolean
  /** Who speaks on a connection that we dialled to reach `dialled`, where the hello says `said`. */
  readonly whoAnswered: (said: NodeId, dialled: NodeId) => NodeId
  /** Whether an end at which bytes arrive pings, after it has sent nothing for this many sweeps. */
  readonly tellsOfArrival: (muteSweeps: number) => boolean
}

export const TCP_RULES: TcpRules = {
  mayBorrow: () => true,
  whoAnswered: (said) => said,
  tellsOfArrival: (muteSweeps) => muteSweeps >= MUTE_SWEEPS,
}
