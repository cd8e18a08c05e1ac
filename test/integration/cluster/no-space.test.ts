// `openCluster` inside its disk reserve.
// @module-tag slow
import { createStateMachine } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { clusterOpener } from './cluster-opener.js'

describe('openCluster inside its disk reserve', () => {
  it('openCluster refuses new entries and jobs inside the reserve, while locks, stored jobs and deletions work', async () => {
    const counter = createStateMachine({
      initialState: { count: 0 },
      apply: (state, by: number) => (state.count += by),
      addsData: (by) => by > 0,
    })
    const cluster = await clusterOpener().start({ states: { counter } })
    const map = cluster.map('pages')
    const queue = cluster.queue<number, number>('jobs')
    await Promise.all([map.set('one', 1), map.set('two', 2)])
    const job = await queue.add(20)
    const { freeBytes } = cluster.node.status().diskSpace!
    cluster.node.reconfigure({ limits: { diskReserveBytes: 2 * freeBytes } })

    const refused = { code: 'RAFT_NO_SPACE', outcome: 'rejected' }
    await expect(map.set('three', 3)).rejects.toMatchObject(refused)
    await expect(queue.add(1)).rejects.toMatchObject(refused)
    await expect(cluster.write((writes) => writes.map('pages').set('three', 3))).rejects.toMatchObject(refused)
    await expect(cluster.state<number, number>('counter').propose(1)).rejects.toMatchObject(refused)

    expect(await cluster.state<number, number>('counter').propose(-1)).toBe(-1)
    expect(await cluster.lock('one').run({}, () => 'held')).toBe('held')
    queue.work(({ data }) => data + 1)
    expect(await job.result()).toBe(21)
    await map.delete('one')
    await cluster.write((writes) => writes.map('pages').delete('two'))
    expect(map.size).toBe(0)
  })

  it('a process can be excluded and readmitted inside the reserve', async () => {
    const cluster = await clusterOpener().start({})
    await cluster.sync()
    cluster.node.reconfigure({ limits: { diskReserveBytes: 2 * cluster.node.status().diskSpace!.freeBytes } })
    await cluster.exclude('other')
    expect(cluster.health().excluded).toEqual(['other'])
    await cluster.readmit('other')
    expect(cluster.health().excluded ?? []).toEqual([])
  })
})
