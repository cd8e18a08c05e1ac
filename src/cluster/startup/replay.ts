// Maps are read without waiting, so a process applies what it knew to be committed before it is handed to the application.
import { isRaftError } from '../../errors.js'
import type { AnyRaftNode } from '../../node/raft-node.js'

/**
 * Call it right after the start. Resolves when that much is applied, or after the deadline of a call: an `apply` of the application may
 * wait for something that comes only after `openCluster`.
 * @throws RaftError with which the node failed meanwhile; it is stopped then
 */
export async function replay(node: AnyRaftNode): Promise<void> {
  const { commitIndex, lastApplied } = node.status()
  if (lastApplied >= commitIndex) return
  // Its failure must fail the opening, not go unnoticed.
  const hear = (): void => undefined
  node.on('fatal', hear)
  try {
    await node.waitFor((status) => status.lastApplied >= commitIndex)
  } catch (error) {
    if (!isRaftError(error, 'RAFT_STOPPED')) return
    await node.stop()
    throw error.cause ?? error
  } finally {
    node.off('fatal', hear)
  }
}
