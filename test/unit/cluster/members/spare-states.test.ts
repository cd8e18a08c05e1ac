// A spare gets a vote only if its state has agreed, and one that can't show that doesn't keep the others from voting.
import { createStateMachine } from 'helios-raft'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { ALIVE_MS, GONE_MS, ProcessCluster } from '../process-cluster.js'

let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => sim.stop())

function optionsOf(id: string) {
  const app = createStateMachine({
    initialState: { count: 0 },
    apply: (state, by: number) => (state.count += by),
    digest: ({ count }) => (id === 'broken' ? JSON.parse('{') : String(count)),
  })
  return { states: { app }, voters: 3 }
}

it("a closed voter's vote goes to an older spare if the newest one can't be compared", async () => {
  await sim.bootstrap(['a', 'b', 'c'], optionsOf)
  await sim.add('spare', optionsOf('spare'))
  await sim.add('broken', optionsOf('broken'))
  const closed = sim.followers.find((id) => sim.voters.includes(id))!

  await sim.settled(sim.of(closed).close())

  await sim.until(() => !sim.voters.includes(closed), GONE_MS + 2 * ALIVE_MS)
  expect(sim.voters).toContain('spare')
  expect(sim.warnings).toContainEqual(expect.stringContaining("'broken' stays a learner"))
})
