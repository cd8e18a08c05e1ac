// When a follower that was ready stops being ready, and when it is ready again.
import { afterEach, describe, expect, test } from 'vitest'
import { FAR_BEHIND_TIMEOUTS } from '../../../../src/node/calls/readiness.js'
import { Adder, bytes, TestCluster } from '../../../support/test-cluster.js'

const FAR_BEHIND_MS = FAR_BEHIND_TIMEOUTS * 150

let cluster: TestCluster
afterEach(() => cluster.stop())

describe('Readiness', () => {
  test('a follower that hears its leader but lacks committed entries for ten election timeouts is not ready until it has caught up', async () => {
    cluster = await new TestCluster().start()
    const { leader, network, clock } = cluster
    const follower = cluster.followers[0]!
    network.isLost = ({ to, message }) => to === follower.id && message.type === 'appendEntries'
    await cluster.settled(leader.propose(bytes(1)))
    await clock.run(FAR_BEHIND_MS - 200)
    expect(follower.status().ready).toBe(true)
    await clock.run(400)
    expect(follower.status()).toMatchObject({ ready: false, explanation: expect.stringContaining('catching up') })
    network.heal()
    await cluster.settled(follower.ready())
    expect(follower.status().lastApplied).toBe(leader.status().commitIndex)
  })

  test('a follower that returns to the same leader after a partition is not ready until it has caught up', async () => {
    cluster = await new TestCluster().start()
    const { leader, network, clock } = cluster
    const follower = cluster.followers[0]!
    network.isolate(follower.id)
    await cluster.settled(leader.propose(bytes(1)))
    await clock.run(600)
    network.isLost = ({ to, message }) => to === follower.id && message.type === 'appendEntries'
    await clock.run(200)
    expect(follower.status()).toMatchObject({ ready: false, leader: { id: leader.id } })
    network.heal()
    await cluster.settled(follower.ready())
  })

  test('a follower that stays far behind from its start still gets the result of a command that waits for it to catch up', {
    tags: 'slow',
  }, async () => {
    cluster = new TestCluster()
    const { network, clock } = cluster
    const stateMachine = Object.assign(new Adder(), { version: 2, beforePropose: (command: Uint8Array) => command })
    const follower = cluster.make('c', { stateMachine })
    network.isLost = ({ from, to, message }) => {
      if (to !== 'c' || message.type !== 'appendEntries') return false
      clock.schedule(clock.now() + FAR_BEHIND_MS + 500, () => network.inject(from, to, message))
      return true
    }
    for (const id of ['a', 'b']) await cluster.node(id).start()
    await cluster.settled(cluster.node('a').propose(bytes(0)))
    await follower.start()
    let result: unknown
    follower.propose(bytes(7), { timeoutMs: 60_000 }).then(
      (proposed) => (result = proposed.result),
      (error) => (result = error),
    )
    for (let step = 0; step < 150 && result === undefined; step += 1) {
      cluster.leader.propose(bytes(0)).catch(() => undefined)
      await clock.run(100)
    }
    expect(result).toBe(7)
  })

  test('a follower stays ready under steady writes, although it always lacks the newest entries', {
    tags: 'slow',
  }, async () => {
    cluster = await new TestCluster().start()
    const { leader, network, clock } = cluster
    const follower = cluster.followers[0]!
    const seen = new Set<boolean>()
    network.latencyMs = 30
    for (let elapsedMs = 0; elapsedMs < 2 * FAR_BEHIND_MS; elapsedMs += 10) {
      leader.propose(bytes(1)).catch(() => undefined)
      await clock.run(10)
      seen.add(follower.status().ready)
    }
    expect([...seen]).toEqual([true])
    expect(follower.status().lastApplied).toBeLessThan(leader.status().commitIndex)
  })
})
