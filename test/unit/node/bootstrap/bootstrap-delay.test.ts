// Tests the bootstrap delay: before a RaftNode with an empty store creates a cluster, it waits in case a member of an
// existing cluster dials it. It doesn't wait if no peer can know its address (H49).
import { memoryStorage, RaftNode, type Transport, type TransportLocal } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { describe, expect, it, onTestFinished } from 'vitest'
import { decodeHello, encodeHello } from '../../../../src/codec/hello.js'
import { NO_TRANSPORT, SILENT } from '../../../support/fake-runtime.js'
import { TestClock } from '../../../support/test-cluster.js'

const LISTEN_MS = 1_500
const ROUTED = { answersAt: async () => false }

function createAlone(traits: Partial<Transport>, clock: TestClock | undefined, storage = memoryStorage()) {
  const seen: { local?: TransportLocal } = {}
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    clock,
    logger: SILENT,
    ...storage,
    stateMachine: { apply: () => null, async *snapshot() {}, async restore() {} },
    transport: { ...NO_TRANSPORT, ...traits, start: async (local) => void (seen.local = local) },
  })
  onTestFinished(() => node.stop({ transferMs: 0 }))
  return { node, seen, hasCluster: () => node.status().configuration.members.length > 0 }
}

describe('the only initial member, with an empty store', () => {
  it('a lone initial member creates its cluster after 1.5 s if it has a fixed address, and does not wait at its next start', async () => {
    const clock = new TestClock()
    const storage = memoryStorage()
    const { node, hasCluster } = createAlone(ROUTED, clock, storage)
    await node.start()
    await clock.run(LISTEN_MS - 1)
    expect(hasCluster()).toBe(false)
    await clock.run(1)
    expect(node.isLeader).toBe(true)
    await node.stop({ transferMs: 0 })
    const again = createAlone(ROUTED, clock, storage)
    await again.node.start()
    await clock.run(0)
    expect(again.node.isLeader).toBe(true)
  })

  it('a lone initial member creates no cluster if a member of an existing cluster dials it during the bootstrap delay', async () => {
    const clock = new TestClock()
    const { node, seen, hasCluster } = createAlone(ROUTED, clock)
    await node.start()
    await clock.run(LISTEN_MS - 1)
    const member = { nodeId: 'b', storeId: 'b', nonce: 'existing', bootstrapDigest: '' }
    seen.local!.accept(encodeHello({ ...decodeHello(seen.local!.hello), ...member }))
    await clock.run(10 * LISTEN_MS)
    expect(hasCluster()).toBe(false)
    expect(node.status().explanation).toContain('Waiting to be added')
  })

  it.each([
    ['routes by node id', {}],
    ['has an ephemeral port', { ...ROUTED, hasEphemeralPort: true }],
  ])('a lone initial member creates its cluster immediately if its transport %s', async (_, traits) => {
    const clock = new TestClock()
    const { node } = createAlone(traits, clock)
    await node.start()
    await clock.run(0)
    expect(node.isLeader).toBe(true)
  })

  it('with the real clock, start() of a lone initial member includes the bootstrap delay, so that a first call with a short timeout succeeds', {
    tags: 'slow',
  }, async () => {
    const { node } = createAlone(ROUTED, undefined)
    await node.start()
    await expect(node.propose(null, { timeoutMs: LISTEN_MS / 2 })).resolves.toMatchObject({ result: null })
  })

  it('a lone initial member that is stopped during the bootstrap delay creates no cluster', async () => {
    const storage = memoryStorage()
    const { node } = createAlone(ROUTED, undefined, storage)
    const started = node.start()
    await expect.poll(() => node.status().role, { interval: 1, timeout: 60_000 }).toBe('follower')
    await Promise.all([started, node.stop()])
    expect((await storage.logStore.open()).lastIndex).toBe(0)
  })
})

it.each([
  ['127.0.0.1:0', true],
  ['127.0.0.1:7100', false],
])('for a TcpTransport with the listen address %s, hasEphemeralPort is %s', (listen, expected) => {
  expect(new TcpTransport({ listen }).hasEphemeralPort).toBe(expected)
})
