// Helpers for nodes whose disks were wiped (H19, H112): whether a configuration still lists the wiped store, and when
// peers must or may reject such a node's handshake (hello). `../../../test/tools/src/scenarios/replace-wiped.ts` brings
// these nodes back into the cluster.
import { decodeHello } from '../../codec/hello.js'
import { findMember } from '../../core/configuration.js'
import type { Configuration, NodeId } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import { LOST_DATA } from '../../node/identity/store-identity.js'
import type { ClusterView, ProcessView } from './cluster-view.js'
import type { Coverage } from '../checkers/coverage.js'
import type { VirtualTransport } from '../world/virtual-network.js'

/** Returns whether the configuration names the node with a store that this disk has lost. */
export function hasLostStore(configuration: Configuration | undefined, id: NodeId, disk: ProcessView['disk']): boolean {
  if (!disk.wasWiped || configuration === undefined) return false
  const expected = findMember(configuration, id)?.storeId
  return expected !== undefined && expected !== disk.identity?.storeId
}

/**
 * Checks that the node `by` was right to accept the handshake of the node `other`, or to reject it with `error`.
 * Returns a description of the violation, or null. Correct rejections are counted for coverage.
 */
export function checkHelloOutcome(
  cluster: Pick<ClusterView, 'process'> & { readonly coverage: Coverage },
  { by, other, error }: { readonly by: VirtualTransport; readonly other: VirtualTransport; readonly error: unknown },
): string | null {
  const configuration = cluster.process(by.id)?.current?.observer.configuration?.configuration
  const disk = cluster.process(other.id)?.disk
  const isLost = disk !== undefined && hasLostStore(configuration, other.id, disk)
  if (error === null) {
    // Accepting a wiped node is a violation unless a leader has since re-added it, which this peer's configuration may
    // not show yet.
    return isLost && !belongsToCluster(other) ? `${by.id} let ${other.id} in, whose disk was wiped` : null // H112
  }
  if (isRaftError(error, 'RAFT_IDENTITY') && (mayBeClone(by, other) || wouldBootstrapAgain(by, other))) return null
  if (!isLost || !isRaftError(error, 'RAFT_IDENTITY')) {
    return `${by.id} refused the hello of ${other.id}: ${String(error)}`
  }
  cluster.coverage.count('point.wipedRefused')
  return null
}

/**
 * Returns whether the node `by` may suspect that `other` is a clone: it still considers an earlier process with the
 * same id connected, and its transport can probe that process before it accepts the new one.
 */
function mayBeClone(by: VirtualTransport, other: VirtualTransport): boolean {
  return 'answersAt' in by && by.reached.has(other.id) && !by.connections.has(other)
}

/**
 * Returns whether the node `by` is about to bootstrap a new cluster although one already exists, as shown by the node
 * `other` having quarantined its corrupt data.
 */
function wouldBootstrapAgain(by: VirtualTransport, other: VirtualTransport): boolean {
  const [own, theirs] = [by, other].map(({ local }) => (local === null ? '' : decodeHello(local.hello).bootstrapDigest))
  return own !== '' && own !== LOST_DATA && theirs === LOST_DATA
}

function belongsToCluster({ local }: VirtualTransport): boolean {
  if (local === null) return false
  const { nonce, bootstrapDigest } = decodeHello(local.hello)
  return nonce !== '' && bootstrapDigest === ''
}
