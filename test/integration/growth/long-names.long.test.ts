import { MemoryNetwork, RaftNode } from 'helios-raft'
import { walStorage } from 'helios-raft/wal'
import { expect, it, onTestFinished } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { countOf, moveToDisk, visits } from '../../../examples/state-on-disk/src/visits-on-disk.js'

const PATIENT = { timeoutMs: 60_000 }

it("the guide's recipe moves objects whose names together exceed the size of a command", async () => {
  const member = { id: 'a', bootstrap: [{ id: 'a', address: 'a' }], transport: new MemoryNetwork().transport('a') }
  const storage = walStorage({ directory: tempDirectory(), segmentBytes: 4 * 1024 * 1024 })
  const node = new RaftNode({ ...member, stateMachine: visits, ...storage })
  onTestFinished(() => node.stop())
  await node.start()
  const pages = Array.from({ length: 120 }, (_, at) => String(at).padEnd(10_000, '/'))
  await node.proposeMany(
    pages.map((command) => ({ part: 'memory' as const, command })),
    PATIENT,
  )
  await moveToDisk(visits.through({ propose: (command) => node.propose(command, PATIENT) }))
  expect([visits.parts.memory.state.counts.size, pages.map(countOf)]).toEqual([0, pages.map(() => 1)])
})
