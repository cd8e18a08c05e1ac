// Tests the manual's recipe for a preferred leader, and its advice on noticing a silent follower.
import { createStateMachine } from 'helios-raft'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { importExample } from '../../integration/docs/guide-examples.js'
import { GuideCluster, IDS } from './guide-cluster.js'

/** Starts a cluster that `a` leads and that prefers `c`. The `apply` of `c` takes `delay.ms`, and its status has `diskSpace`. */
async function start(delay = { ms: 0 }, diskSpace = { level: 'ok' }): Promise<GuideCluster<any>> {
  const { preferLeader } = (await importExample('operations/prefer-leader.mjs')) as any
  const cluster = new GuideCluster((id) => ({
    ...createStateMachine({ initialState: {}, apply() {} }),
    apply: () => (id === 'c' && delay.ms > 0 ? new Promise((resolve) => setTimeout(resolve, delay.ms)) : undefined),
  }))
  await cluster.bootstrap()
  const fetchStatus = async (id: string) => ({ ...cluster.of(id).node.status(), diskSpace })
  for (const id of IDS) preferLeader(cluster.of(id).node, 'c', fetchStatus)
  return cluster
}

async function leaderAfter(cluster: GuideCluster<any>, seconds: number): Promise<string | undefined> {
  await cluster.clock.run(seconds * 1_000)
  return cluster.leaderId
}

describe('the recipe for a preferred leader', { tags: 'slow' }, () => {
  it('the preferred node takes over after ten healthy seconds, and stays the leader', async () => {
    const cluster = await start()
    expect([await leaderAfter(cluster, 9), await leaderAfter(cluster, 2)]).toEqual(['a', 'c'])
    const { currentTerm } = cluster.of('c').node.status()
    await cluster.clock.run(60_000)
    expect(cluster.of('c').node.status()).toMatchObject({ role: 'leader', currentTerm })
  })

  it('a preferred node that has lost leadership waits four times as long', async () => {
    const cluster = await start()
    await cluster.clock.run(11_000)
    await cluster.settled(cluster.of('c').node.transferLeadership('a'))
    expect([await leaderAfter(cluster, 39), await leaderAfter(cluster, 2)]).toEqual(['a', 'c'])
  })

  it('a preferred node that has led for over ten minutes waits only ten seconds again', async () => {
    const cluster = await start()
    await cluster.clock.run(11_000)
    const later = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 601_000)
    onTestFinished(() => later.mockRestore())
    await cluster.settled(cluster.of('c').node.transferLeadership('a'))
    expect(await leaderAfter(cluster, 11)).toBe('c')
  })

  it('a preferred node whose link keeps failing takes over only once the link is stable', async () => {
    const cluster = await start()
    for (let round = 0; round < 5; round++) {
      expect(await leaderAfter(cluster, 6)).toBe('a')
      cluster.cutOff('c')
      await cluster.clock.run(2_000)
      cluster.network.heal()
    }
    expect(await leaderAfter(cluster, 13)).toBe('c')
  })

  it('a preferred node that is short of disk space takes over only once it has space', async () => {
    const diskSpace = { level: 'reserve' }
    const cluster = await start({ ms: 0 }, diskSpace)
    expect(await leaderAfter(cluster, 12)).toBe('a')
    diskSpace.level = 'low'
    expect(await leaderAfter(cluster, 12)).toBe('c')
  })

  it('a preferred node that lags in applying takes over only once it has caught up', async () => {
    const delay = { ms: 200 }
    const cluster = await start(delay)
    const { currentTerm } = cluster.of('a').node.status()
    await cluster.settled(cluster.of('a').node.proposeMany(Array.from({ length: 200 }, () => null)))
    await cluster.clock.run(30_000)
    expect(cluster.of('a').node.status()).toMatchObject({ role: 'leader', currentTerm })
    delay.ms = 0
    expect(await leaderAfter(cluster, 13)).toBe('c')
  })
})

it("the leader's status marks a follower as silent after two election timeouts, until it answers", async () => {
  const cluster = await new GuideCluster(() => createStateMachine({ initialState: {}, apply() {} })).bootstrap()
  const silentAfter = async (ms: number): Promise<string[]> => {
    await cluster.clock.run(ms)
    const { peers } = cluster.of('a').node.status()
    return peers.flatMap(({ id, silent }) => (silent === true ? id : []))
  }
  cluster.cutOff('c')
  expect([await silentAfter(800), await silentAfter(200)]).toEqual([[], ['c']])
  cluster.network.heal()
  expect(await silentAfter(500)).toEqual([])
})
