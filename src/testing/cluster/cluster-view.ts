// A read-only view of a simulated cluster: its nodes, their stored state, and the leader.
import type { NodeId } from '../../core/types.js'
import type { ConfigurationChecker } from '../checkers/configuration-checker.js'
import type { DiskHistory } from '../disk/disk-history.js'
import type { VirtualDisk } from '../disk/virtual-disk.js'
import type { NodeObserver } from '../checkers/node-observer.js'

export interface ProcessView {
  readonly id: NodeId
  /** Null when the process is down. */
  readonly current: { readonly observer: Pick<NodeObserver, 'configuration'> } | null
  readonly disk: Pick<VirtualDisk, 'entries' | 'identity' | 'wasWiped'> & {
    readonly past: Pick<DiskHistory, 'forgotten'>
  }
}

export interface ClusterView {
  /** The leader of the latest term, if it is still running and still considers itself the leader. */
  readonly leader: ProcessView | null
  readonly processes: readonly ProcessView[]
  readonly invariants: { readonly configurations: Pick<ConfigurationChecker, 'newest' | 'version'> }
  process(id: NodeId): ProcessView | null
  /** Whether the node is in the bootstrap list. */
  isListed(id: NodeId): boolean
  /** Whether these nodes are enough to bootstrap the cluster. */
  canBootstrap(nodes: readonly NodeId[]): boolean
}
