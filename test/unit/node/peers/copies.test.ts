// Two runs on one store (H19): what a node makes of another run of itself, and of a second one of a peer.
import { describe, expect, test } from 'vitest'
import { decodeHello, encodeHello, type Hello } from '../../../../src/codec/hello.js'
import type { Message } from '../../../../src/core/messages.js'
import { CloneCheck } from '../../../../src/node/peers/clone-check.js'
import { Identity } from '../../../../src/node/peers/identity.js'
import { Inbound } from '../../../../src/node/peers/inbound.js'
import { NO_TRANSPORT } from '../../../support/fake-runtime.js'
import { ManualClock } from '../../../support/test-cluster.js'
import { founded, voters, wireOf } from './store-identities.js'

const heartbeat = { type: 'heartbeat', term: 1 } as Message
const TIMEOUT_MS = 1_000

/** Node a, to which boot 7 of b is connected. */
function stage(transport: object = {}) {
  const asked: string[] = []
  const clock = new ManualClock()
  const answersAt = async (id: string, address: string) => asked.push(`${id} ${address}`) < 0
  const whoIsAt = () => new Promise<string>(() => {})
  const runtime = wireOf({
    ...{ clock, electionTimeoutMs: TIMEOUT_MS },
    transport: { ...NO_TRANSPORT, answersAt, whoIsAt, ...transport },
  })
  runtime.configuration = voters('a', 'b')
  const nobody = { heard: () => {}, onPeerStatus: () => {}, intercepts: () => false }
  const { local: node } = new Inbound(runtime, {
    ...{ addresses: nobody, founding: nobody, joining: nobody, claims: nobody, traced: null },
    ...{ identity: new Identity(runtime, founded), log: { writeIdentity: () => {} } },
  })
  const check = new CloneCheck(runtime.options, node)
  const { local } = check
  const greet = (changes: Partial<Hello>) => local.accept(encodeHello({ ...decodeHello(local.hello), ...changes }))
  const b = (bootCount: number, run = 1) =>
    greet({ nodeId: 'b', storeId: 'store-b', bootCount, auth: Uint8Array.of(run) })
  b(7)
  local.peerStatus('b', 'up')
  return { runtime, clock, local, check, greet, b, asked }
}

const REFUSED = /'b' at b:1 is still connected/

describe('a later run of a peer', () => {
  test('is let in at once when the connection of the earlier one has ended', () => {
    const { local, b } = stage()
    local.peerStatus('b', 'reset')
    expect(b(8)).toBe('b')
  })

  test('is let in when the earlier one was asked, and silent for half an election timeout', async () => {
    const { clock, b, asked } = stage()
    expect(() => b(8)).toThrow(REFUSED)
    await clock.run(TIMEOUT_MS / 2 - 1)
    expect(() => b(8)).toThrow(REFUSED)
    await clock.run(1)
    expect(b(8)).toBe('b')
    expect(asked).toEqual(['b b:1'])
  })

  test.each(['message', 'hello'])(
    'stays out after a %s of the earlier one, until its connection ends',
    async (sign) => {
      const { clock, local, b } = stage()
      expect(() => b(8)).toThrow(REFUSED)
      if (sign === 'message') local.receive('b', heartbeat)
      else b(7)
      await clock.run(10 * TIMEOUT_MS)
      expect(() => b(8)).toThrow(REFUSED)
      expect(b(7)).toBe('b')
      local.peerStatus('b', 'closed')
      expect(b(8)).toBe('b')
    },
  )

  test('is not taken for the copy that came before it', async () => {
    const { clock, local, b } = stage()
    expect(() => b(8)).toThrow(REFUSED)
    local.receive('b', heartbeat)
    expect(() => b(9)).toThrow(REFUSED)
    await clock.run(TIMEOUT_MS / 2)
    expect(b(9)).toBe('b')
  })

  test('with the same boot count stays out as long as the earlier one is connected', async () => {
    const { clock, local, b } = stage()
    expect(() => b(7, 2)).toThrow(REFUSED)
    await clock.run(10 * TIMEOUT_MS)
    expect(() => b(7, 2)).toThrow(REFUSED)
    local.peerStatus('b', 'closed')
    expect(b(7, 2)).toBe('b')
  })

  test("is let in at once where the transport can't ask the earlier one", () => {
    expect(stage({ answersAt: undefined }).b(8)).toBe('b')
  })
})

describe('a hello with the store of this node', () => {
  const auth = Uint8Array.of(1)

  test('names a run that differs from start to start, also with one boot count', async () => {
    const { runtime, clock } = stage()
    const first = new Identity(runtime, founded).hello
    await clock.run(1)
    expect(new Identity(runtime, founded).hello).not.toEqual(first)
  })

  test('of another run is answered, and nothing else of that run reaches the node', () => {
    const { runtime, local, greet } = stage()
    runtime.pushed.length = 0
    const name = greet({ auth })
    local.peerStatus(name, 'up')
    local.receive(name, heartbeat)
    expect([name, runtime.pushed]).toEqual(['a (another process)', []])
  })

  test('is refused if it has another founding, another store or another id', () => {
    const { greet } = stage()
    expect(() => greet({ auth, nonce: 'recovered' })).toThrow(/founding 'recovered'/)
    expect(() => greet({ auth, storeId: 'other' })).toThrow(/store 'other'|calls itself/)
    expect(() => greet({ auth, nodeId: 'c' })).toThrow(/has the store of 'a'/)
  })

  test('of this very run is answered only while the start waits', () => {
    const { runtime, check, greet } = stage()
    expect(() => greet({})).toThrow(/calls itself/)
    void check.ask(runtime.configuration)
    expect(greet({})).toBe('a (this node)')
    check.stopWaiting()
    expect(() => greet({})).toThrow(expect.objectContaining({ code: 'RAFT_TIMEOUT' }))
  })

  test('is not asked for where the node listens itself, or is no member', () => {
    expect(stage({ address: 'a:1' }).check.ask(voters('a', 'b'))).toBeNull()
    expect(stage().check.ask(voters('b'))).toBeNull()
  })
})
