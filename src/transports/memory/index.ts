// In-memory transport for nodes in one process.
export type { MemoryNetworkOptions } from './links.js'
export { MemoryNetwork } from './memory-network.js'
