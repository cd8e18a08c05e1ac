// Clusters that were restored or recovered on more than one machine must notice each other, and keep running (H120).
import { Readable } from 'node:stream'
import {
  createStateMachine,
  diagnose,
  MemoryNetwork,
  memoryStorage,
  RaftNode,
  type RaftNodeOptions,
  type RaftStorage,
  recoverCluster,
  restoreBackup,
  type TransportLocal,
} from 'helios-raft'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { NO_TRANSPORT, SILENT } from '../../../support/fake-runtime.js'
import { TestClock } from '../../../support/test-cluster.js'

const IDS = ['a', 'b', 'c', 'd']
const BOOTSTRAP = IDS.map((id) => ({ id, address: id }))

let clock: TestClock
let network: MemoryNetwork
let logged: string[]
beforeEach(() => {
  clock = new TestClock()
  network = new MemoryNetwork()
  logged = []
})

const settled = <T>(promise: Promise<T>) => clock.settled(promise, { stepMs: 50, withinMs: 60_000 })
const peersOf = (...nodes: RaftNode<null, number>[]) => nodes.map((node) => node.status().otherClusterPeers)

async function start(id: string, storage: RaftStorage, options: Partial<RaftNodeOptions<null, number>>) {
  const node = new RaftNode<null, number>({
    id,
    clock,
    ...storage,
    ...options,
    transport: options.transport ?? network.transport(id),
    stateMachine: createStateMachine({ initialState: { count: 0 }, apply: (state, _: null) => (state.count += 1) }),
    logger: { ...SILENT, error: (_, text) => void (text.startsWith('Detected another cluster') && logged.push(id)) },
  })
  onTestFinished(() => settled(node.stop({ transferMs: 0 })))
  await settled(node.start())
  return node
}

/** Runs a cluster of four and stops it. Returns the stores of `a` and `b`, after each was made a cluster of its own. */
async function split(how: 'restored' | 'recovered'): Promise<RaftStorage[]> {
  const stores = IDS.map(() => memoryStorage())
  const nodes = await Promise.all(IDS.map((id, at) => start(id, stores[at]!, { bootstrap: BOOTSTRAP })))
  await settled(Promise.all(nodes.map((node) => node.ready({ timeoutMs: 30_000 }))))
  await settled(nodes[0]!.propose(null))
  const chunks: Uint8Array[] = []
  const read = async () => {
    for await (const chunk of nodes[0]!.backup()) chunks.push(chunk.slice())
  }
  await settled(read())
  await settled(Promise.all(nodes.map((node) => node.stop({ transferMs: 0 }))))
  return await Promise.all(
    BOOTSTRAP.slice(0, 2).map(async (member, at) => {
      const storage = how === 'restored' ? memoryStorage() : stores[at]!
      if (how === 'recovered') await recoverCluster({ ...storage, member })
      else await restoreBackup({ ...storage, member, backup: Readable.from(chunks) })
      return storage
    }),
  )
}

it("a restored copy of a running member is reported as another cluster, and doesn't discredit that member", async () => {
  const bootstrap = BOOTSTRAP.slice(0, 3)
  const transports = new Map(bootstrap.map(({ id }) => [id, network.transport(id)]))
  const locals = new Map<string, TransportLocal>()
  for (const [id, transport] of transports) {
    const begin = transport.start.bind(transport)
    transport.start = (local) => (locals.set(id, local), begin(local))
  }
  const nodes = await Promise.all(
    [...transports].map(([id, transport]) => start(id, memoryStorage(), { bootstrap, transport })),
  )
  await settled(Promise.all(nodes.map((node) => node.ready({ timeoutMs: 30_000 }))))
  const leader = nodes.find((node) => node.isLeader)!
  const { id } = nodes.find((node) => !node.isLeader)!
  const storage = memoryStorage()
  await settled(restoreBackup({ ...storage, member: { id, address: 'spare' }, backup: leader.backup() }))
  // A MemoryNetwork has one address per id, so the copy's hello is delivered by hand.
  const transport = { ...NO_TRANSPORT, start: async (local: TransportLocal) => void locals.set('copy', local) }
  await start(id, storage, { transport })
  expect(() => locals.get(leader.id)!.accept(locals.get('copy')!.hello)).toThrow('belongs to another cluster')

  expect(leader.status()).toMatchObject({ otherClusterPeers: [id], peers: [{ refusal: null }, { refusal: null }] })
  expect(diagnose(nodes.map((node) => node.status()))).toMatchObject([{ kind: 'otherCluster', members: [] }])
})

describe.each(['restored', 'recovered'] as const)('two %s clusters', (how) => {
  it.each([{ bootstrap: BOOTSTRAP }, { join: IDS }])(
    `two nodes that were ${how} separately log and report each other until one stops, and both accept writes (%#)`,
    { tags: 'slow' },
    async (options) => {
      const [first, second] = await split(how)
      const register = new Registry()
      const a = await start('a', first!, { ...options, instrumentation: [prometheusInstrumentation({ register })] })
      await clock.run(20_000)
      expect([peersOf(a), logged]).toEqual([[undefined], []])

      const b = await start('b', second!, options)
      await clock.run(90_000)
      expect([peersOf(a, b), new Set(logged)]).toEqual([[['b'], ['a']], new Set(['a', 'b'])])
      expect(await register.metrics()).toContain('raft_other_clusters{node="a"} 1')
      expect(diagnose([a.status()])).toContainEqual(expect.objectContaining({ kind: 'otherCluster', members: ['b'] }))
      for (const node of [a, b]) expect((await settled(node.propose(null))).result).toBe(2)

      await settled(b.stop())
      await clock.run(60_000)
      expect(peersOf(a)).toEqual([undefined])
    },
  )

  it(`two ${how} clusters that have each gained a member still report each other after a restart`, async () => {
    const stores = await split(how)
    for (const [at, id] of ['a', 'b'].entries()) {
      const joinerId = IDS[at + 2]!
      const nodes = [await start(id, stores[at]!, {}), await start(joinerId, memoryStorage(), { join: id })]
      await settled(nodes[1]!.ready({ timeoutMs: 30_000 }))
      await settled(Promise.all(nodes.map((node) => node.stop({ transferMs: 0 }))))
    }
    const nodes = [await start('a', stores[0]!, { join: IDS }), await start('b', stores[1]!, { join: IDS })]
    await clock.run(10_000)
    expect(nodes.map((node) => node.status().configuration.members.length)).toEqual([2, 2])
    expect(peersOf(...nodes)).toEqual([['b'], ['a']])
  })
})
