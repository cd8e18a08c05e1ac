// The name that the cluster layer and the node's comparison of states must agree on.

/** Name of the cluster layer's state machine, which is combined with the application's states. */
export const LIBRARY_PART = 'cluster'
