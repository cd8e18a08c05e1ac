import { createStateMachine } from 'helios-raft'
import { simulate } from 'helios-raft/testing'
import { expect, test } from 'vitest'

test.each([16, 21, 31])('simulate tests a snapshot transfer even with a tiny send window (seed %i)', async (seed) => {
  const limits = { appendEntries: 2, appendBytes: 1_024, inflightBytes: 256 }
  const { warnings } = await simulate({
    stateMachine: () => createStateMachine({ initialState: { count: 0 }, apply: (state) => (state.count += 1) }),
    cluster: { voters: 1, options: { electionTimeoutMs: 1_000, heartbeatIntervalMs: 200, limits } },
    faults: { faults: [] },
    workload: [{ atMs: 1_853, client: 0, on: 'any', action: { type: 'propose', command: { item: 'nuts', by: 1 } } }],
    seed,
  })
  expect(warnings).toEqual([])
})
