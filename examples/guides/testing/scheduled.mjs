// Varies the order in which the writes of a log store finish. It wraps them in an `fc.scheduler`, and lets a
// ManualClock drive both the scheduler and the timers.
import * as fc from 'fast-check'
import { MemoryLogStore, MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { ManualClock } from 'helios-raft/testing'

const property = fc.property(fc.scheduler(), async (scheduler) => {
  class ScheduledStore extends MemoryLogStore {
    async write(batch) {
      await scheduler.schedule(Promise.resolve())
      await super.write(batch)
    }
  }
  const clock = new ManualClock()
  const network = new MemoryNetwork()
  const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: id }))
  const nodes = bootstrap.map(({ id }, seed) => {
    const stateMachine = { apply: (n) => n, async *snapshot() {}, async restore() {} }
    const storage = { ...memoryStorage(), logStore: new ScheduledStore() }
    return new RaftNode({ id, bootstrap, stateMachine, clock, seed, transport: network.transport(id), ...storage })
  })
  await clock.settle(Promise.all(nodes.map((node) => node.start())), scheduler)
  const { result } = await clock.settle(nodes[0].propose(5), scheduler)
  await clock.settle(Promise.all(nodes.map((node) => node.stop())), scheduler)
  return result === 5
})
await fc.assert(property, { numRuns: 10 })
