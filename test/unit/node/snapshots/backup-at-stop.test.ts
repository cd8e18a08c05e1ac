// A backup starts with a linearizable read. If the node stops in the event loop turn in which that read resolves, the
// backup must not keep the stores open.
import { buffer } from 'node:stream/consumers'
import { expect, it, vi } from 'vitest'
import { Counter, DiskCluster } from '../states-on-disk/disk-cluster.js'

it.each([0, 1, 2, 3, 4])(
  'a node closes its stores if it is stopped %i microtasks after the linearizable read that starts a backup',
  async (ticks) => {
    const cluster = new DiskCluster()
    const { node } = await cluster.start('a', { stateMachine: new Counter() })
    await cluster.settled(node.propose(1))
    const { logStore } = cluster.disk().storage
    const close = vi.fn(logStore.close.bind(logStore))
    logStore.close = close
    const stop = async (): Promise<void> => {
      for (let count = 0; count < ticks; count++) await Promise.resolve()
      await node.stop({ transferMs: 0 })
    }
    let stopped = Promise.resolve()
    const reading = node.read(() => void (stopped = stop()))
    const backup = buffer(node.backup())
    await cluster.settled(Promise.allSettled([reading, backup]))
    await cluster.settled(stopped)
    expect([close.mock.calls.length, cluster.lines]).toEqual([1, []])
  },
)
