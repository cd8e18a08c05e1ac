// Tests that retries end: a call gives up at its deadline, and a command that can't be encoded isn't retried at all.
import { RaftError } from 'helios-raft'
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'
import { ProcessCluster } from '../process-cluster.js'

let sim: EngineCluster
let follower: Process

beforeEach(async () => {
  sim = new EngineCluster()
  await sim.startAll()
  follower = sim.followers[0]!
})
afterEach(() => sim.stop())

/** Calls `map.update` on a key while another process keeps overwriting that key for `forMs`. */
function contendedUpdate(forMs: number): Promise<unknown> {
  const map = follower.cluster.map<string>('m')
  const until = sim.clock.now() + forMs
  sim.delay(follower, 100)
  return map.update('k', () => {
    if (sim.clock.now() < until) void sim.leader.cluster.map('m').set('k', 'other')
    return 'updated'
  })
}

it("map.update succeeds after 29 seconds of conflicts with another process's writes", async () => {
  expect(await sim.settled(contendedUpdate(29_000), 31_000)).toBe('updated')
})

it('map.update rejects after 30 seconds of conflicts, and a later update keeps its own deadline', async () => {
  const map = follower.cluster.map<string>('m')
  const first = contendedUpdate(Number.POSITIVE_INFINITY).catch((error: unknown) => error)
  await sim.run(20_000)
  const second = map.update('k', (value) => `${value} and second`)
  expect(await sim.settled(first, 11_000)).toMatchObject({
    code: 'RAFT_TIMEOUT',
    outcome: 'rejected',
    retryable: true,
    message: expect.stringContaining("update of 'k' failed: other writes kept changing the key"),
  })
  expect(await sim.settled(second)).toBe('other and second')
})

it("a background command that can't be encoded is rejected instead of retried", async () => {
  const { engine } = follower
  const { process } = await sim.settled(engine.liveness.registered({}))
  const sent = engine.proposeUntilApplied(process, 'maps', { type: 'delete', map: 'm', key: '\ud800' })
  await expect(sim.settled(sent)).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION' })
})

it('readmit rejects at its timeout while another membership change stays pending', async () => {
  const processes = new ProcessCluster()
  onTestFinished(() => processes.stop())
  await processes.bootstrap(['a'])
  await processes.add('b', { votes: false })
  const a = processes.of('a')
  await processes.settled(a.exclude('b'))
  vi.spyOn(a.node, 'addMember').mockRejectedValue(new RaftError('RAFT_CONFIGURATION_PENDING', 'a change is pending'))
  await expect(processes.settled(a.readmit('b', { timeoutMs: 1_000 }))).rejects.toMatchObject({ code: 'RAFT_TIMEOUT' })
})
