// The library's own states are compared like any other: equal ones pass every restart, and a different one stops.
// @module-tag slow
import { createStateMachine } from 'helios-raft'
import { LevelState, type LevelTransaction } from 'helios-raft/abstract-level'
import type { Cluster } from 'helios-raft/cluster'
import { describe, expect, it, vi } from 'vitest'
import { ClusterState } from '../../../../src/cluster/state/cluster-state.js'
import { DeployedCluster, INTERVAL_MS, type Release } from '../../../support/deployed-cluster.js'

const ABC = ['a', 'b', 'c']
const JSON_VALUES = { valueEncoding: 'json' } as const

const withStates: Release = () => {
  const main = createStateMachine({ initialState: { cents: 0 }, apply: (state, by: number) => (state.cents += by) })
  return { states: { main }, total: () => main.state.cents }
}

/** Leaves data in several parts of the cluster state, some of which expires during the test. */
async function useParts(cluster: Cluster, name: string): Promise<void> {
  await cluster.map('settings').set(name, { name })
  await cluster.map('cache').set(name, 1, { ttlMs: 700 })
  await cluster.queue('mails').add({ name })
  await cluster.queue('mails').add({ name }, { delayMs: 900 })
  await cluster.lock(name).run({}, () => {})
}

it.each(['stop', 'crash'] as const)('the cluster state raises no alarm in restarts by %s', async (ending) => {
  const cluster = await new DeployedCluster().begin(withStates)
  for (const ids of [['a'], ['b'], ['c'], ABC]) {
    await cluster.settled(useParts(cluster.layer('b'), `${ids} before`))
    if (ids[0] === 'b') await cluster.settled(cluster.node('b').takeSnapshot())
    await cluster.settled(useParts(cluster.layer('c'), `${ids} after`))
    expect(await cluster.restart(ids, withStates, ending)).toEqual(ids.map(() => 'ready'))
  }
  await cluster.clock.run(INTERVAL_MS)
  await cluster.expectIntact()
})

it('a member whose cluster state differs stops, and the others serve', async () => {
  const cluster = await new DeployedCluster().begin(withStates)
  const restores = vi.spyOn(ClusterState.prototype, 'restore')
  await cluster.settled(cluster.node('c').takeSnapshot())
  await cluster.restart(['c'], withStates, 'stop')
  const state = restores.mock.contexts.at(-1) as ClusterState
  restores.mockRestore()

  // Only this member counts one more heartbeat of each process.
  for (let process = 1; process <= 4; process++) state.processes.apply({ type: 'beat', process }, () => {})
  await cluster.clock.run(INTERVAL_MS)

  expect(cluster.failures).toMatchObject([{ id: 'c', error: { code: 'RAFT_DIVERGED' } }])
  await cluster.add('a', 10)
  expect(await cluster.totals()).toMatchObject({ a: 10, b: 10 })
})

describe('a LevelState', { timeout: 120_000 }, () => {
  function releaseWith(factor: number): Release {
    class Bank extends LevelState<number, void> {
      protected override execute(cents: number, transaction: LevelTransaction): void {
        const bank = transaction.database<string, number>('bank', JSON_VALUES)
        bank.put('cents', (bank.get('cents') ?? 0) + cents * factor)
      }
    }
    return () => {
      const main = new Bank()
      return { states: { main }, total: () => main.database<string, number>('bank', JSON_VALUES).get('cents') ?? 0 }
    }
  }

  it('that differs stops its member, which then stays off, because its disk holds the difference', async () => {
    const cluster = await new DeployedCluster({ isOnDisk: true }).begin(releaseWith(1))
    await cluster.add('a', 1_000)
    // It replays nothing, so the changed rule shows only with the next command.
    expect(await cluster.restart(['c'], releaseWith(0.9), 'stop')).toEqual(['ready'])
    await cluster.add('a', 1_000)

    await expect
      .poll(() => cluster.failures, { timeout: 60_000 })
      .toMatchObject([{ id: 'c', error: { code: 'RAFT_DIVERGED' } }])
    expect(await cluster.totals()).toEqual({ a: 2_000, b: 2_000, c: 'RAFT_DIVERGED' })
    const outcome = await cluster.restart(['c'], releaseWith(1), 'stop').catch(({ code }) => [code])
    expect(outcome).toEqual(['RAFT_DIVERGED'])
  })
})
