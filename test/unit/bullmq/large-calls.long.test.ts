// Tests BullMQ calls that are too large for one command, or too long for one turn of the event loop.
import { FlowProducer } from 'bullmq'
import { describe, expect, it, vi } from 'vitest'
import { ClusterState } from '../../../src/cluster/state/cluster-state.js'
import { TimeSlices } from '../../../src/node/platform/time-slices.js'
import { a, b, factoryOf, OPTIONS, produceIn, queue, queueIn, sim, useCluster, work } from './bullmq-cluster.js'

useCluster()

const childrenOf = (length: number, data: unknown) =>
  Array.from({ length }, () => ({ name: 'part', queueName: 'parts', data }))
const addFlow = (children: ReturnType<typeof childrenOf>, process = a) =>
  new FlowProducer(OPTIONS, factoryOf(process)).add({ name: 'whole', queueName: 'mails', children })
const stagedIn = ({ state }: typeof a) => state.parts.maps.table('')?.entries.size ?? 0
const jobsIn = ({ state }: typeof a) => state.parts.bullmq.store.unevictable.jobs

it.each([
  ['in one command', 1],
  ['that is uploaded', 40_000],
])('a BullMQ flow %s is added and removed over several turns, and no getter sees a part of it', async (_, length) => {
  const parts = queueIn(b, 'parts')
  await sim.settled(parts.count())
  const reads: Promise<number>[] = []
  const held = new Set<number>()
  vi.spyOn(TimeSlices.prototype, 'isOver').mockImplementation(() => {
    if (b.state.applying !== null) {
      held.add(jobsIn(b))
      reads.push(parts.count())
    }
    return true
  })
  const { job } = await sim.settled(addFlow(childrenOf(30, 'x'.repeat(length))))
  await sim.run(200)
  const whileAdding = [held.has(15), new Set(await sim.settled(Promise.all(reads.splice(0))))]
  held.clear()
  await sim.settled(job.remove())
  await sim.run(200)
  expect(whileAdding).toEqual([true, new Set([30])])
  expect([held.has(15), new Set(await sim.settled(Promise.all(reads)))]).toEqual([true, new Set([0])])
  expect(b.state.digest()).toBe(a.state.digest())
})

describe('a flow above limits.commandBytes', () => {
  it('a BullMQ flow larger than limits.commandBytes is added atomically, and its parent runs after every child', async () => {
    const counts = new Set<number>()
    b.state.events.on('bullmq', () => counts.add(jobsIn(b)))
    await sim.settled(addFlow(childrenOf(30, 'x'.repeat(100_000))))
    await sim.run(200)
    expect([[...counts].filter(Boolean), stagedIn(b)]).toEqual([[31], 0])
    const seen: number[] = []
    work(b, async ({ data }) => data.length, {}, 'parts')
    work(b, async (job) => void seen.push(...Object.values<number>(await job.getChildrenValues())))
    await sim.runUntil(() => seen.length > 0)
    expect(seen).toEqual(Array(30).fill(100_000))
  })

  it('a large BullMQ flow is uploaded in smaller parts if limits.commandBytes is lowered', async () => {
    a.node.reconfigure({ limits: { commandBytes: 20_000 } })
    await sim.settled(addFlow(childrenOf(200, 1)))
    expect(jobsIn(a)).toBe(201)
  })

  it('a BullMQ flow that certainly exceeds limits.commandBytes is never proposed as one command', async () => {
    a.node.reconfigure({ limits: { commandBytes: 100_000 } })
    const propose = vi.spyOn(a.engine, 'propose')
    await sim.settled(addFlow(childrenOf(1_500, 1)))
    const types = propose.mock.calls.flatMap(([part, { type }]) => (part === 'bullmq' ? type : []))
    expect([types, jobsIn(a)]).toEqual([['addStaged'], 1_501])
  })

  it('the jobs of a BullMQ flow that are in one queue share a backend', async () => {
    const { job, children = [] } = await sim.settled(addFlow(childrenOf(3, 1)))
    const jobs: any[] = [job, ...children.map((child) => child.job)]
    expect(new Set(jobs.map(({ queue }) => queue.backend)).size).toBe(2)
  })

  it('a large BullMQ flow leaves no jobs or uploaded parts if its process dies during the upload', async () => {
    const dying = sim.followers[0]!
    const survivor = sim.leader
    survivor.state.events.on('changed', () => stagedIn(survivor) === 2 && void sim.kill(dying))
    addFlow(childrenOf(30, 'x'.repeat(100_000)), dying).catch(() => {})
    await sim.runUntil(() => stagedIn(survivor) >= 2)
    await sim.runUntil(() => stagedIn(survivor) === 0)
    expect(jobsIn(survivor)).toBe(0)
  })

  it.each([
    [childrenOf(40, 'x'.repeat(900_000)), 'may have 25000 jobs and 33554432 bytes'],
    [childrenOf(1, 'x'.repeat(1_100_000)), 'commandBytes'],
  ])(
    'a BullMQ flow that exceeds the size limit for flows or for one job is refused, and stores nothing (%#)',
    async (children, message) => {
      await expect(sim.settled(addFlow(children))).rejects.toThrow(message)
      expect([jobsIn(a), stagedIn(a)]).toEqual([0, 0])
    },
  )

  it.each([[['missing']], [['garbage']], [['other value']]])(
    'the cluster state refuses a BullMQ flow whose uploaded parts are missing or malformed: %j',
    (keys) => {
      const state = new ClusterState()
      let index = 0
      const apply = (command: any): any => state.apply(command, { index: ++index, term: 1, timestamp: 1, version: 4 })
      apply(['processes', { type: 'hello', id: 'a', after: 0, aliveMs: 9, foundingId: 'f' }])
      for (const [key, value] of [
        ['garbage', Uint8Array.of(0x95)],
        ['other value', Uint8Array.of(0x91, 1)],
      ]) {
        apply(['maps', 1, { type: 'set', map: '', key, value }])
      }
      expect(apply(['bullmq', 1, { type: 'addStaged', queue: 'q', now: 1, keys }]).outcome).toEqual({
        refused: 'noJob',
      })
    },
  )
})

it("BullMQ's addBulk reports in its error how many jobs were added before it failed", async () => {
  produceIn(a)
  const jobs = [1, 2, 'x'.repeat(1_100_000)].map((data) => ({ name: 'mail', data }))
  await expect(sim.settled(queue.addBulk(jobs))).rejects.toThrow('after the first 2 of 3 jobs')
})

describe('clean', () => {
  const fill = (length: number, timestamp: number) =>
    sim.settled(queue.addBulk(Array.from({ length }, () => ({ name: 'mail', data: 1, opts: { timestamp } }))))

  it("BullMQ's queue.clean stops scanning jobs once it has reached its limit", async () => {
    produceIn(a)
    await fill(3_000, 1)
    const slice = vi.spyOn(a.state.parts.bullmq.store.tables.get('bull:mails')!.stages.wait, 'slice')
    expect(await sim.settled(queue.clean(0, 2, 'wait'))).toEqual(['1', '2'])
    expect(slice.mock.results.flatMap(({ value }) => value).length).toBeLessThan(1_000)
  })

  it("BullMQ's queue.clean finds old jobs that are queued after several pages of newer jobs", async () => {
    produceIn(a)
    await fill(1_200, Date.now())
    await fill(700, 1)
    expect(await sim.settled(queueIn(b).clean(60_000, 0, 'wait'))).toHaveLength(700)
  })
})
