// Tests which of two clusters with the same id is abandoned (H49). The nodes exchange only handshake messages (hellos),
// which the test delivers.
import { createStateMachine, memoryStorage, type RaftError, RaftNode, type TransportLocal } from 'helios-raft'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { decodeHello, encodeHello, type Hello } from '../../../../src/codec/hello.js'
import type { HelloRefusal } from '../../../../src/node/identity/refusal-hint.js'
import { LOST_DATA } from '../../../../src/node/identity/store-identity.js'
import { NO_TRANSPORT, SILENT } from '../../../support/fake-runtime.js'
import { TestClock } from '../../../support/test-cluster.js'

const NEW_MS = 300_000
const OLD_MEMBER = { nodeId: 'b', storeId: '0'.repeat(32), nonce: 'given-up', bootstrapDigest: '' }
const DAMAGED = { nodeId: 'b', storeId: '0'.repeat(32), nonce: '', bootstrapDigest: LOST_DATA }

let clock: TestClock
beforeEach(() => {
  clock = new TestClock()
})

/** Starts the only member of a cluster, without advancing the clock. */
async function startAlone(storage = memoryStorage(), join?: string) {
  const failures: RaftError[] = []
  const errors: object[] = []
  const probed: string[] = []
  let local!: TransportLocal
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    join,
    clock,
    ...storage,
    electionTimeoutMs: 20_000,
    heartbeatIntervalMs: 5_000,
    stateMachine: createStateMachine({ initialState: { count: 0 }, apply: (state, _: null) => (state.count += 1) }),
    logger: {
      ...SILENT,
      error: (fields, text) => void (text.startsWith('Detected another cluster') && errors.push(fields)),
    },
    transport: {
      ...NO_TRANSPORT,
      start: async (given) => void (local = given),
      whoIsAt: (address) => Promise.reject(new Error(`ECONNREFUSED ${probed.push(address)}`)),
    },
  })
  node.on('fatal', (error) => void failures.push(error))
  onTestFinished(() => node.stop({ transferMs: 0 }))
  await node.start()
  await clock.run(0)
  /**
   * Delivers a handshake message (hello) to the node. Returns the node's refusal, or undefined if the node accepts it.
   */
  const greet = (hello: Uint8Array): HelloRefusal | undefined => {
    try {
      local.accept(hello)
    } catch (error) {
      return error as HelloRefusal
    }
    return undefined
  }
  const meet = async (peer: Partial<Hello>): Promise<void> => {
    greet(encodeHello({ ...decodeHello(local.hello), ...peer }))
    await clock.run(0)
  }
  const write = async () => (await clock.settled(node.propose(null), { stepMs: 10, withinMs: 60_000 })).result
  return { node, local, failures, errors, probed, greet, meet, write }
}

describe.each([
  ['a member of another cluster', OLD_MEMBER],
  ['a process that has set damaged data aside', DAMAGED],
])('a cluster of one that meets %s', (_, peer) => {
  it.each([
    [NEW_MS - 1, ['RAFT_IDENTITY']],
    [NEW_MS, []],
    [NEW_MS + 1, []],
  ])(
    'a single-member cluster that detects an older cluster %i ms after its own creation fails with the error codes %j',
    async (ageMs, codes) => {
      const a = await startAlone()
      await clock.run(ageMs)
      await a.meet(peer)
      expect(a.failures.map(({ code }) => code)).toEqual(codes)
    },
  )

  it('a restarted single-member cluster keeps its writes and keeps serving when a node of an older cluster connects', async () => {
    const storage = memoryStorage()
    const first = await startAlone(storage)
    await first.write()
    await first.node.stop()
    const a = await startAlone(storage)
    await a.meet(peer)
    expect([await a.write(), a.failures]).toEqual([2, []])
  })
})

describe('SplitBrainGuard', () => {
  it('an established cluster refuses a member of an older cluster with the same id, and logs that once a minute with the number of refusals', async () => {
    const a = await startAlone()
    await clock.run(NEW_MS)
    for (let count = 0; count < 3; count++) await a.meet(OLD_MEMBER)
    await clock.run(60_000)
    await a.meet(OLD_MEMBER)
    expect(a.errors).toMatchObject([
      { peer: 'b', refusalCount: 1 },
      { peer: 'b', refusalCount: 4 },
    ])
  })

  it('when two clusters with the same id and creation time connect, exactly one is abandoned', async () => {
    const one = await startAlone()
    const other = await startAlone()
    one.local.receiveRefusalHint?.(other.greet(one.local.hello)?.hint ?? '')
    await clock.run(0)
    expect([...one.failures, ...other.failures]).toHaveLength(1)
  })

  it('the error of an abandoned cluster explains how to keep it and how to join the older cluster, and is repeated at the next start', async () => {
    const storage = memoryStorage()
    const a = await startAlone(storage)
    await a.meet(OLD_MEMBER)
    await a.node.stop()
    const ways = /To keep this cluster, .* helios-raft recover .* To join the older one .* move its directory elsewhere/
    expect(a.failures[0]?.message).toMatch(ways)
    await expect(startAlone(storage)).rejects.toThrow(ways)
  })

  it('a node checks its join addresses for an older cluster only shortly after creating its own, and not after a restart', async () => {
    const storage = memoryStorage()
    const a = await startAlone(storage, 'b')
    await clock.run(NEW_MS)
    expect(a.probed.splice(0).length).toBeGreaterThan(50)
    await clock.run(NEW_MS)
    await a.node.stop()
    const again = await startAlone(storage, 'b')
    await clock.run(NEW_MS)
    expect([a.probed, again.probed]).toEqual([[], []])
  })
})
