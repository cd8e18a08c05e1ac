// Records the events of one node and replays them: `node recorded.mjs [FILE]`.
import { MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { flightRecorder, replay } from 'helios-raft/testing'

const recorder = flightRecorder({ file: process.argv[2] }) // in memory without `file`
const node = new RaftNode({
  id: 'a',
  bootstrap: [{ id: 'a', address: 'a' }],
  stateMachine: { apply: (command) => command.length, async *snapshot() {}, async restore() {} },
  transport: new MemoryNetwork().transport('a'),
  instrumentation: [recorder],
  ...memoryStorage(),
})
await node.start()
await node.propose('a command')
await node.stop()

const states = new Set()
const { divergedAt } = await replay(recorder.dump(), { onStep: ({ status }) => states.add(status.role) })
console.log(divergedAt, [...states]) // null [ 'follower', 'candidate', 'leader' ]
