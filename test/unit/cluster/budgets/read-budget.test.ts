// Calls that return everything decoded fail before they exhaust the heap.
import { sessionStore } from 'helios-raft/cluster'
import { expect, it, vi } from 'vitest'
import { stubHeapLimit } from '../../../support/heap-limit.js'
import { a, add, produceIn, queue, sim, useCluster } from '../../bullmq/bullmq-cluster.js'

vi.mock('node:v8', { spy: true })

/** About 4 MB when decoded. */
const BULKY = Array.from({ length: 70_000 }, () => [])
const TOO_LARGE = { code: 'RAFT_TOO_LARGE' }

useCluster()

function shrinkHeap(): void {
  stubHeapLimit(112)
}

it("a session store's all fails only if the decoded sessions exceed the spare memory", { tags: 'slow' }, async () => {
  const store = sessionStore(a.cluster)
  for (let at = 0; at < 5; at++) await sim.settled(new Promise((done) => store.set(`${at}`, { BULKY }, done)))
  const all = () => sim.settled(new Promise((done) => store.all((error, sessions) => done(error ?? sessions?.length))))
  expect(await all()).toBe(5)
  shrinkHeap()
  expect(await all()).toMatchObject(TOO_LARGE)
})

it("BullMQ's getJobs fails if the decoded jobs exceed the spare memory, and smaller ranges succeed", {
  tags: 'slow',
}, async () => {
  produceIn(a)
  for (let at = 0; at < 5; at++) await add(BULKY)
  shrinkHeap()
  await expect(sim.settled(queue.getJobs())).rejects.toMatchObject(TOO_LARGE)
  for (const start of [0, 2]) expect(await sim.settled(queue.getJobs(['waiting'], start, start + 2))).toHaveLength(3)
})

it("BullMQ's getJobs counts brackets within a string as text", async () => {
  produceIn(a)
  await add(`"${'['.repeat(400_000)}`)
  shrinkHeap()
  expect(await sim.settled(queue.getJobs())).toHaveLength(1)
})
