// The simulator profile for processes that join and leave.
// @module-tag slow
import { describe, expect, it } from 'vitest'
import { SimulationRandom } from '../../src/testing/base/prng.js'
import { Fleet } from '../tools/src/deployments/fleet.js'
import { isReady } from '../tools/src/deployments/pod.js'
import { drawDeployments } from '../tools/src/deployments/settings.js'
import { VotesChecker } from '../tools/src/deployments/votes-checker.js'

describe('the deployments profile', () => {
  it('a process that shuts down gives up its voter role even if a running task delays the shutdown beyond the liveness timeout (aliveMs)', async () => {
    const random = new SimulationRandom(1n)
    const shape = { voters: 3, options: { electionTimeoutMs: 500, heartbeatIntervalMs: 100 } }
    const settings = { ...drawDeployments(random), shape, voters: 3, aliveMs: 1_000, zones: [undefined] }
    const fleet = new Fleet(settings, random, { writerOf: () => null })
    const pods = [await fleet.add('may'), await fleet.add('may'), await fleet.add('may'), await fleet.add('may')]
    expect(await fleet.poll(10, () => pods.every(isReady))).toBe(true)
    const pod = pods.find((each) => fleet.votes(each) && each.id !== fleet.cluster.leader?.id)!
    void pod.cluster?.lock('a').run({ waitMs: 1_000 }, () => new Promise(() => {}))
    await fleet.run(0.5)

    fleet.close(pod)

    expect(await fleet.run(5, () => pod.state === 'down')).toBe(true)
    expect([fleet.votes(pod), fleet.cluster.invariants.violation]).toEqual([false, null])
  })

  it('the simulator reports no violation when the cluster removes a voter whose disk was wiped, even if that process responded recently', async () => {
    const random = new SimulationRandom(1n)
    const drawn = drawDeployments(random)
    const settings = { ...drawn, voters: 3, shape: { ...drawn.shape, voters: 3 } }
    const fleet = new Fleet(settings, random, { writerOf: () => null })
    const founders = [await fleet.add('may'), await fleet.add('may'), await fleet.add('may')]
    await fleet.poll(10, () => founders.every(isReady))
    const checker = new VotesChecker(fleet)
    fleet.onEvent = () => checker.look()
    const pod = founders.find(({ id }) => id !== fleet.cluster.leader?.id)!
    fleet.kill(pod)
    fleet.cluster.process(pod.id)?.wipe()
    await fleet.start(pod)
    pod.heardAtMs = fleet.cluster.nowMs

    expect(await fleet.run(5, () => !fleet.votes(pod))).toBe(true)

    expect(fleet.cluster.invariants.violation).toBeNull()
  })
})
