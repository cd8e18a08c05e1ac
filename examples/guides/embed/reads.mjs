// One function for each way to read. docs/explanation/reads-and-leases.md compares them.
/** Sees every write acknowledged before the call. Costs a round trip. */
export const readFresh = async (node, query) => (await node.read(query)).value

/** This node's state, however old. Needs no leader. */
export const readLocal = async (node, query) => (await node.read(query, { consistency: 'local' })).value

/** This node's state if it is recent enough, otherwise RAFT_STALE. */
export const readRecent = async (node, query, maxStalenessMs) =>
  (await node.read(query, { consistency: 'local', maxStalenessMs })).value

/** Sees the write whose `index` you pass, on any node. */
export const readAfter = async (node, query, minIndex) =>
  (await node.read(query, { consistency: 'local', minIndex })).value
