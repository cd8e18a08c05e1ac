// A new, empty cluster looks healthy, so a logger that is given always hears of its creation.
import { consoleLogger, MemoryNetwork, memoryStorage, RaftNode, type RaftStorage } from 'helios-raft'
import { openCluster } from 'helios-raft/cluster'
import { expect, it, onTestFinished, vi } from 'vitest'
import { Counter } from '../../../support/counter.js'
import { TestClock } from '../../../support/test-cluster.js'

const WARNING = expect.stringMatching(/^Creating a new, empty cluster/)

function createHost() {
  const clock = new TestClock()
  const warnings: string[] = []
  const logger = { ...consoleLogger('silent'), warn: (_: object, message: string) => void warnings.push(message) }
  const settled = <T>(promise: Promise<T>) => clock.settled(promise, { stepMs: 50, withinMs: 60_000 })
  return { clock, warnings, logger, settled }
}

it.each([[['a']], [['a', 'b', 'c']]])(
  'the members %j warn once of their new cluster, and not after a restart',
  async (ids) => {
    const { clock, warnings, logger, settled } = createHost()
    const stores = new Map<string, RaftStorage>(ids.map((id) => [id, memoryStorage()]))
    const bootstrap = ids.map((id) => ({ id, address: id }))
    for (let run = 0; run < 2; run++) {
      const network = new MemoryNetwork()
      const nodes = [...stores].map(([id, storage]) => {
        const transport = network.transport(id)
        return new RaftNode({ id, ...storage, clock, logger, bootstrap, transport, stateMachine: new Counter() })
      })
      await settled(Promise.all(nodes.map((node) => node.start().then(() => node.ready()))))
      await settled(Promise.all(nodes.map((node) => node.stop({ transferMs: 0 }))))
      expect(warnings.filter((text) => text.startsWith('Creating'))).toEqual([WARNING])
    }
  },
)

it.each([true, false])(
  'openCluster warns of a new cluster only through a given logger (given: %s)',
  async (isGiven) => {
    const { clock, warnings, logger, settled } = createHost()
    const printed = vi.spyOn(console, 'error').mockImplementation(() => {})
    onTestFinished(() => printed.mockRestore())
    const place = { storage: memoryStorage(), transport: new MemoryNetwork().transport('a') }
    const node = isGiven ? { clock, logger } : { clock }
    const cluster = await settled(openCluster({ id: 'a', members: { a: 'a' }, ...place, node }))
    await settled(cluster.node.ready())
    await settled(cluster.close())
    expect(warnings).toEqual(isGiven ? [WARNING] : [])
    expect(printed).not.toHaveBeenCalled()
  },
)
