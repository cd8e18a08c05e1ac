// Lists the scenarios of `npm run upgrade-test`. scenarios.d.mts documents what they take and return.
import { addMembersToMixedCluster } from './added-members.mjs'
import { upgradeToNewestVersion } from './newest-version.mjs'
import { upgradeOpenCluster } from './open-cluster.mjs'
import { upgradeQueues } from './queues.mjs'
import { repairRolledBackDisk, rollBackNewCluster, upgradeNodeByNode } from './raft-node.mjs'
import { upgradeReplicatedLevel } from './replicated-level.mjs'
import { moveToTransactions, releaseTransactions } from './transactions.mjs'

export const SCENARIOS = {
  rolling: upgradeNodeByNode,
  'new-cluster': rollBackNewCluster,
  repair: repairRolledBackDisk,
  'added-members': addMembersToMixedCluster,
  'leader-first': (options) => upgradeOpenCluster({ ...options, isLeaderFirst: true }),
  'leader-last': (options) => upgradeOpenCluster({ ...options, isLeaderFirst: false }),
  queues: upgradeQueues,
  'newest-version': upgradeToNewestVersion,
  'replicated-level': upgradeReplicatedLevel,
  'transactions-release': releaseTransactions,
  'transactions-move': moveToTransactions,
}
