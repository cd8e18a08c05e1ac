// What the admin handler and the commands that call it agree on. The comment of `adminHandler` lists the routes.
import type { Configuration } from '../core/types.js'
import type { RaftStatus } from '../node/reporting/status.js'

/**
 * In a response, the id of the node that answers, which also shows that an admin handler answered. In a request, the id
 * of the node that the call is meant for, because a load balancer may pass it to another.
 */
export const NODE_HEADER = 'helios-node'

export const DEFAULT_TIMEOUT_MS = 30_000
/** The longest deadline: one day. */
export const MAX_TIMEOUT_MS = 86_400_000
/** How much longer an outer timer runs than the deadline within it, whose error says more. */
export const GRACE_MS = 1_000

export interface AdminStatus extends RaftStatus {
  /** The excluded processes. Present only if the handler serves the object that `openCluster` returns. */
  readonly excluded?: readonly string[] | undefined
}

/** The answer to `members/update`. */
export interface UpdatedConfiguration extends Configuration {
  /** Present if the member doesn't answer at its new address. */
  readonly warning?: string | undefined
}
