// What a seeded bug of the cluster layer may replace. Production code never sees it.
import type { Quarantine } from '../../cluster/startup/quarantine.js'
import type { Engine } from '../../cluster/engine/engine.js'
import type { Folders } from '../../cluster/startup/folders.js'
import type { Members } from '../../cluster/members/members.js'
import type { ClusterRules } from '../../cluster/rules.js'
import type { ClusterState } from '../../cluster/state/cluster-state.js'

export interface LayerBug {
  readonly rules?: Partial<ClusterRules> | undefined
  /** Breaks the replicated state of each life of a process, before its node starts. */
  readonly breakState?: ((state: ClusterState) => void) | undefined
  /** The same for what locks, roles and jobs stand on. */
  readonly breakEngine?: ((engine: Engine) => void) | undefined
  /** The same for what sees to its place among the members; in the profiles `deployments` and `churn`. */
  readonly breakProcess?: ((engine: Engine, members: Members) => void) | undefined
  /** The same for what sets its folder aside if that is damaged. */
  readonly breakDisk?: ((disk: Quarantine, folders: Folders) => void) | undefined
}
