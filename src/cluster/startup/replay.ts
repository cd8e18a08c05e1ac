// Map reads are synchronous, so a process replays the entries that it knows are committed before the application gets
// the cluster.
import { isRaftError } from '../../base/errors.js'
import type { AnyRaftNode } from '../../node/raft-node.js'

/**
 * Resolves when the entries known to be committed are applied, or after the default call timeout, because an
 * application's `apply` may wait for something that happens only after `openCluster`. Call it right after the node
 * starts.
 * @throws RaftError the node's error if it fails in the meantime; the node is then stopped
 */
export async function replay(node: AnyRaftNode): Promise<void> {
  const { commitIndex, lastApplied } = node.status()
  if (lastApplied >= commitIndex) return
  // Add a no-op `fatal` listener, so that a node failure makes `openCluster` reject instead of raising an uncaught
  // exception.
  const ignoreFatal = (): void => undefined
  node.on('fatal', ignoreFatal)
  try {
    await node.waitFor((status) => status.lastApplied >= commitIndex)
  } catch (error) {
    if (!isRaftError(error, 'RAFT_STOPPED')) return
    await node.stop()
    throw error.cause ?? error
  } finally {
    node.off('fatal', ignoreFatal)
  }
}
