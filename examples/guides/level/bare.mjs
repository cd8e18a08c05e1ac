// Opens a ReplicatedLevel on a RaftNode, without `openCluster`. If the node combines several state machines, add `part:
// NAME` next to `node` and `machine`, where NAME is the LevelState's name in the combination.
import { RaftNode } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { walStorage } from 'helios-raft/wal'

export async function openShop({ id, bootstrap, transport, directory }) {
  const machine = new LevelState()
  const node = new RaftNode({ id, bootstrap, transport, stateMachine: machine, ...walStorage({ directory }) })
  await node.start()
  return { node, db: new ReplicatedLevel({ node, machine }, 'shop', { valueEncoding: 'json' }) }
}
