// Which remedies a node that is short of disk space recommends, and whether they work.
// @module-tag slow
import { diagnose } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { errorOf } from '../../../support/test-cluster.js'
import { ADD, MIB, RESERVE, SpaceCluster } from './space-cluster.js'

const IDS = ['a', 'b', 'c']

async function startWithState(ids: readonly string[], stateMib: number, options = {}): Promise<SpaceCluster> {
  const cluster = await SpaceCluster.start(ids, options)
  await cluster.propose('a', 'x', ADD)
  for (const id of ids) cluster.volume(id).stateBytes = stateMib * MIB
  await cluster.clock.run(5_000)
  return cluster
}

const adviceOf = (cluster: SpaceCluster): string | undefined => cluster.run('a').node.status().diskSpace?.advice

describe('advice about disk space', () => {
  const DELETE_DATA = ', or delete data'
  const LOWER = ', or lower limits.diskReserveBytes to 16.0 MiB, the lowest safe value'

  it.each([
    { freeMib: 19, stateMib: 50, remedies: DELETE_DATA + LOWER },
    { freeMib: 15, stateMib: 50, remedies: DELETE_DATA },
    { freeMib: 15, stateMib: 1, remedies: '' },
    { freeMib: 4.5, stateMib: 50, remedies: LOWER },
    { freeMib: 3, stateMib: 50, remedies: '' },
  ])(
    'with $freeMib MiB free and a state of $stateMib MiB, the error and the diagnosis name only remedies that help',
    async ({ freeMib, stateMib, remedies }) => {
      const cluster = await startWithState(['a'], stateMib)
      await cluster.setFree(freeMib * MIB, 'a')
      const [missing, enlargement] = [1, 1.5].map((factor) => (factor * (25 - freeMib)).toFixed(1))
      const advice = `the node needs 25.0 MiB free: free up ${missing} MiB or enlarge the volume by ${enlargement} MiB${remedies}`
      const { message } = await errorOf(cluster.propose('a', 'x', ADD))
      expect(message.slice(message.indexOf('has '))).toBe(`has ${freeMib.toFixed(1)} MiB free; ${advice}`)
      expect(diagnose([cluster.run('a').node.status()])[0]).toMatchObject({
        kind: 'lowDisk',
        fix: `On 'a', ${advice}.`,
      })
    },
  )

  it('a leader whose followers accept no entries does not recommend deleting', async () => {
    const cluster = await startWithState(IDS, 50)
    await cluster.setFree(RESERVE / 2, ...IDS)
    expect(adviceOf(cluster)).toContain('delete')
    await cluster.setFree(MIB, 'b', 'c')
    expect(adviceOf(cluster)).not.toContain('delete')
  })

  it('the successor of a leader whose disk was full recommends deleting once that disk has space again', async () => {
    const cluster = await startWithState(IDS, 50)
    await cluster.setFree(MIB, 'a')
    await cluster.until(() => ['b', 'c'].includes(cluster.leaderId))
    await cluster.setFree(RESERVE / 2, ...IDS)
    await cluster.clock.run(10_000)
    expect(cluster.leaderId).not.toBe('a')
    expect(cluster.run(cluster.leaderId).node.status().diskSpace?.advice).toContain('delete')
  })

  it('a leader asks for the space of a full snapshot once a follower needs one', async () => {
    const cluster = await startWithState(IDS, 50, { snapshot: { trailingEntries: 0 } })
    const neededMib = async (): Promise<number> => {
      await cluster.setFree(RESERVE / 2, 'a', 'b')
      return Number(/needs ([\d.]+) MiB free/.exec(adviceOf(cluster)!)![1])
    }
    expect(await neededMib()).toBe(25)

    await cluster.setFree(1_000 * MIB, 'a', 'b')
    await cluster.stop(cluster.run('c'))
    await cluster.clock.run(2_000)
    for (let count = 0; count < 5; count++) await cluster.propose('a', 'x', ADD)
    await cluster.settled(cluster.run('a').node.takeSnapshot())
    expect(await neededMib()).toBeGreaterThan(25 + 50)
  })

  it('a node whose state machine has no addsData does not recommend deleting', async () => {
    const cluster = await startWithState(['a'], 50)
    await cluster.stop(cluster.run('a'))
    cluster.volume('a').freeBytes = RESERVE / 2
    const run = await cluster.start('a')
    cluster.runs.set('a', run)
    await cluster.clock.run(1_000)
    expect(adviceOf(cluster)).toMatch(/enlarge the volume by [\d.]+ MiB$/)
  })
})
