// Clones, that is, two processes with the same store (H19): how a node handles a clone of itself or of a peer.
import { describe, expect, test } from 'vitest'
import { decodeHello, encodeHello, type Hello } from '../../../../src/codec/hello.js'
import type { Message } from '../../../../src/core/messages.js'
import { CloneCheck } from '../../../../src/node/identity/clone-check.js'
import { Identity } from '../../../../src/node/identity/identity.js'
import { PeerTable } from '../../../../src/node/identity/peer-table.js'
import { Inbound } from '../../../../src/node/peers/inbound.js'
import { NO_TRANSPORT } from '../../../support/fake-runtime.js'
import { TestClock } from '../../../support/test-cluster.js'
import { identityOn, memberIdentity, voters, runtimeOf } from './store-identities.js'

const heartbeat = { type: 'heartbeat', term: 1 } as Message
const TIMEOUT_MS = 1_000

/** Builds node 'a', with 'b' connected at boot count 7. */
function createNodeWithPeer(transport: object = {}) {
  const asked: string[] = []
  const clock = new TestClock()
  const answersAt = async (id: string, address: string) => asked.push(`${id} ${address}`) < 0
  const whoIsAt = () => new Promise<string>(() => {})
  const runtime = runtimeOf({
    clock,
    electionTimeoutMs: TIMEOUT_MS,
    transport: { ...NO_TRANSPORT, answersAt, whoIsAt, ...transport },
  })
  runtime.configuration = voters('a', 'b')
  const nobody = {
    heard: () => {},
    onPeerUp: () => {},
    onPeerStatus: () => {},
    onMessage: () => {},
  }
  const table = new PeerTable(clock)
  const identity = new Identity(runtime, memberIdentity, table)
  const handshakes = { accept: (hello: Uint8Array) => identity.accept(hello), onRefused: () => {} }
  const { local: node } = new Inbound(runtime, {
    addresses: nobody,
    bootstrap: nobody,
    traced: null,
    identity,
    table,
    handshakes,
    adoption: { nonceOf: () => '' },
    guard: nobody,
    log: { writeIdentity: () => {} },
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

describe('a second process of a peer', () => {
  test("a node immediately accepts a handshake from a restarted peer if the peer's previous process has disconnected", () => {
    const { local, b } = createNodeWithPeer()
    local.peerStatus('b', 'reset')
    expect(b(8)).toBe('b')
  })

  test("a node accepts a second process with a peer's identity once the original process has been unresponsive for half an election timeout", async () => {
    const { clock, b, asked } = createNodeWithPeer()
    expect(() => b(8)).toThrow(REFUSED)
    await clock.run(TIMEOUT_MS / 2 - 1)
    expect(() => b(8)).toThrow(REFUSED)
    await clock.run(1)
    expect(b(8)).toBe('b')
    expect(asked).toEqual(['b b:1'])
  })

  test.each(['message', 'hello'])(
    "while a peer's original process is still active (it sends a %s), a node refuses a second process with the same identity until the original disconnects",
    async (sign) => {
      const { clock, local, b } = createNodeWithPeer()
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

  test('after refusing a duplicate process of a peer, a node still accepts that peer when it really restarts', async () => {
    const { clock, local, b } = createNodeWithPeer()
    expect(() => b(8)).toThrow(REFUSED)
    local.receive('b', heartbeat)
    expect(() => b(9)).toThrow(REFUSED)
    await clock.run(TIMEOUT_MS / 2)
    expect(b(9)).toBe('b')
  })

  test("a peer's second process with the same boot count is refused while the first is connected", async () => {
    const { clock, local, b } = createNodeWithPeer()
    expect(() => b(7, 2)).toThrow(REFUSED)
    await clock.run(10 * TIMEOUT_MS)
    expect(() => b(7, 2)).toThrow(REFUSED)
    local.peerStatus('b', 'closed')
    expect(b(7, 2)).toBe('b')
  })

  test("a node immediately accepts a handshake from a restarted peer if the transport cannot check whether the peer's previous process is alive", () => {
    expect(createNodeWithPeer({ answersAt: undefined }).b(8)).toBe('b')
  })
})

describe("a hello with this node's own store id", () => {
  const auth = Uint8Array.of(1)

  test("a node's handshake message is different on every start, even if its persisted restart counter is the same", async () => {
    const { runtime, clock } = createNodeWithPeer()
    const first = identityOn(runtime, memberIdentity).hello
    await clock.run(1)
    expect(identityOn(runtime, memberIdentity).hello).not.toEqual(first)
  })

  test("a node completes the handshake with a duplicate process running on a copy of its own store, but ignores that process's messages", () => {
    const { runtime, local, greet } = createNodeWithPeer()
    runtime.pushed.length = 0
    const name = greet({ auth })
    local.peerStatus(name, 'up')
    local.receive(name, heartbeat)
    expect([name, runtime.pushed]).toEqual(['a (another process)', []])
  })

  test('a node refuses a handshake that claims to come from the node itself but carries a bootstrap id, store id or node id other than its own', () => {
    const { greet } = createNodeWithPeer()
    expect(() => greet({ auth, nonce: 'recovered' })).toThrow(/bootstrap id 'recovered'/)
    expect(() => greet({ auth, storeId: 'other' })).toThrow(/store 'other'|calls itself/)
    expect(() => greet({ auth, nodeId: 'c' })).toThrow(/has the store of 'a'/)
  })

  test('a node accepts a connection from itself only during the startup check for a duplicate process with its identity', () => {
    const { runtime, check, greet } = createNodeWithPeer()
    expect(() => greet({})).toThrow(/calls itself/)
    void check.ask(runtime.configuration)
    expect(greet({})).toBe('a (this node)')
    check.stopWaiting()
    expect(() => greet({})).toThrow(expect.objectContaining({ code: 'RAFT_TIMEOUT' }))
  })

  test('a starting node skips the check for a duplicate process with its identity if it listens at its configured address or is not a member', () => {
    expect(createNodeWithPeer({ address: 'a:1' }).check.ask(voters('a', 'b'))).toBeNull()
    expect(createNodeWithPeer().check.ask(voters('b'))).toBeNull()
  })
})
