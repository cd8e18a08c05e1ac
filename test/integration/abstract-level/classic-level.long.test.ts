// Compares classic-level with ReplicatedLevel on three nodes, by random calls. Many databases are compared
// concurrently, so that they share log entries and syncs.
//   LEVEL_CALLS=100000 LEVEL_SEED=1 npm run test:all -- classic-level
import { join } from 'node:path'
import { MemoryNetwork, RaftNode } from 'helios-raft'
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'
import { walStorage } from 'helios-raft/wal'
import { Level } from 'level'
import { expect, it, onTestFinished } from 'vitest'
import { compareLevels } from '../../support/level-comparison.js'
import { tempDirectory } from '../../support/temp-directory.js'

const CALL_COUNT = Number(process.env['LEVEL_CALLS'] ?? 15_000)
const FIRST_SEED = Number(process.env['LEVEL_SEED'] ?? 1)
const DATABASES = 25

it(`${CALL_COUNT} random calls have the same results on classic-level and on a ReplicatedLevel of three nodes`, {
  timeout: 90_000 + 10 * CALL_COUNT,
}, async () => {
  const directory = tempDirectory()
  const network = new MemoryNetwork()
  const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: id }))
  const sources = bootstrap.map(({ id }) => {
    const machine = new LevelState()
    const storage = walStorage({ directory: join(directory, id) })
    const node = new RaftNode({ id, bootstrap, stateMachine: machine, transport: network.transport(id), ...storage })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    return { node, machine }
  })
  await Promise.all(sources.map(({ node }) => node.start().then(() => node.ready())))

  const results = await Promise.allSettled(
    Array.from({ length: DATABASES }, (_, at) => {
      const seed = FIRST_SEED + at
      // A write resolves once its node has applied it, so the only writer of a database can also read locally.
      const consistency = seed % 4 === 0 ? 'local' : 'linearizable'
      return compareLevels({
        seed,
        callCount: Math.ceil(CALL_COUNT / DATABASES),
        classic: (encodings) => new Level(join(directory, `classic-${seed}`), encodings),
        replicated: (encodings) => new ReplicatedLevel(sources[seed % 3]!, `db${seed}`, { ...encodings, consistency }),
      })
    }),
  )

  expect(results.flatMap((result) => (result.status === 'rejected' ? result.reason.message : []))).toEqual([])
  const outcomes = results.flatMap((result) => (result.status === 'fulfilled' ? [...result.value.keys()] : []))
  const errors = ['LEVEL_DECODE_ERROR', 'LEVEL_HOOK_ERROR', 'LEVEL_SNAPSHOT_NOT_OPEN', 'LEVEL_DATABASE_NOT_OPEN']
  expect(outcomes).toEqual(expect.arrayContaining(['getSync', 'batch.write', 'seek', 'transact', 'open', ...errors]))
  expect(sources.map(({ machine }) => machine.stats().openViews)).toEqual([0, 0, 0])
})
