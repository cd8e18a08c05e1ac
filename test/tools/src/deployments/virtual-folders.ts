// The simulated machines' directories, as `openCluster` sees them when it quarantines a damaged folder. A rename here
// overwrites its target, so only the production code prevents a folder from being lost.
import type { Folders } from '../../../../dist/cluster/startup/folders.js'
import type { NodeId } from '../../../../dist/core/types.js'
import type { LayerCluster } from '../cluster-profile/recovery.js'

export class VirtualFolders implements Folders {
  /** The folder that the node of this machine uses. */
  readonly own: string
  readonly #id: NodeId
  readonly #cluster: LayerCluster
  readonly #aside = new Set<string>()

  constructor(id: NodeId, cluster: LayerCluster) {
    this.own = `node-${id}`
    this.#id = id
    this.#cluster = cluster
  }

  get hasAside(): boolean {
    return this.#aside.size > 0
  }

  async namesIn(): Promise<readonly string[]> {
    return [this.own, ...this.#aside]
  }

  holding<T>(_: string, work: () => Promise<T>): Promise<T> {
    return work()
  }

  async rename(_: string, to: string): Promise<void> {
    const { invariants, coverage } = this.#cluster
    if (this.#aside.has(to)) invariants.fail('damage-kept', `${this.#id}: the damaged folder '${to}' was replaced`)
    this.#aside.add(to)
    this.#cluster.process(this.#id)?.wipe()
    coverage.count('deployments.setAside')
  }

  /** Moves the quarantined folder away, as the error tells the operator to do when a second folder is damaged. */
  moveAsideAway(): void {
    this.#aside.clear()
    this.#cluster.coverage.count('deployments.damagedAgain')
  }
}
