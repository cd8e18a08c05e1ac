// TCP authentication: a peer must prove with a certificate or a secret that it belongs to the cluster, and can use only
// its own id.
import { connect } from 'node:tls'
import type { TcpTransportOptions } from 'helios-raft/tcp'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { claimingToBe, makeAuthority, tlsFor } from './certificates.js'
import { intrudersOf, attemptConnection } from './intruders.js'
import { bulk, control, frame, helloWithBootCount, KIND, Member, RawServer, RawSocket, until } from './support.js'

const authority = await makeAuthority({ cluster: 'c' })
const A = await tlsFor('a', authority)
const B = await tlsFor('b', authority)
const C = await tlsFor('c', authority)
const SECRET = 'a secret of more than sixteen characters'
const INTRUDERS = await intrudersOf(authority)

const cleanups: (() => unknown)[] = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
})

function started(id: string, options: Partial<TcpTransportOptions>): Promise<Member> {
  return Member.start(id, options, cleanups)
}

describe('TcpTransport with credentials', () => {
  it.each<[string, Partial<TcpTransportOptions>, Partial<TcpTransportOptions>]>([
    ['certificates', { tls: A }, { tls: B }],
    ['a secret', { secret: SECRET }, { secret: SECRET }],
    ['a secret when only one has a certificate', { tls: A, secret: SECRET }, { secret: SECRET }],
    ['certificates when only one has a secret', { tls: A, secret: SECRET }, { tls: B }],
    ['plaintext when one allows it and the other has no credentials', { tls: A, insecure: true }, {}],
  ])('two nodes exchange messages using %s', async (_, ofA, ofB) => {
    const a = await started('a', ofA)
    const b = await started('b', ofB)
    a.send(b, control(1))
    await until(() => b.received.length > 0, 'b has heard a')
    b.send(a, control(2))
    await until(() => a.received.length > 0, 'a has heard b')
    expect([a.received, b.received]).toEqual([['b readIndexRequest 2'], ['a readIndexRequest 1']])
    expect(await b.transport.answersAt('a', a.address)).toBe(true)
  })

  it.each(INTRUDERS)('a client with $kind is refused, counted and logged with the reason', async (intruder) => {
    const a = await started('a', { tls: A, secret: SECRET })
    const heard = await attemptConnection(a.address, intruder)
    await until(() => a.warnings.length > 0, 'it is told')
    expect(a.warnings).toEqual([expect.stringMatching(intruder.warning)])
    expect(a.transport.counters).toMatchObject({ [intruder.counter]: 1 })
    // A hello that the certificate doesn't cover never reaches the node.
    expect([a.helloSenders, a.received, a.statuses]).toEqual([[], [], []])
    // The response reveals nothing about this node, its cluster or the reason.
    expect([Buffer.alloc(0), frame(KIND.refused, Buffer.from('RAFT_IDENTITY'))]).toContainEqual(heard)
  })

  it('TcpTransport sends nothing to a server whose certificate names another node, and logs why', async () => {
    const a = await started('a', { tls: A })
    const b = await started('b', { tls: claimingToBe('b', C) })
    a.send(b, control(1))
    await until(() => a.warnings.length > 0, 'a has found out')
    expect(a.warnings).toEqual([expect.stringMatching(/'b' at .*c\/c, .* and not 'raft:\/\/c\/b'/)])
    expect([a.statuses, b.statuses, b.received]).toEqual([[], [], []])
  })

  it('after TcpTransport abandons a TLS connection attempt, its next attempt to that address still uses TLS rather than plaintext', async () => {
    const a = await started('a', { tls: A, insecure: true })
    const b = await started('b', { tls: B, insecure: true })
    const silent = await RawServer.listen()
    cleanups.push(() => silent.close())
    a.transport.send({ id: 'b', address: silent.address, otherAddresses: [b.address] }, control(1))
    await until(() => silent.accepted[0]?.isClosed === true, 'a has found b elsewhere')
    a.transport.send({ id: 'c', address: silent.address }, control(2))
    await until(() => (silent.accepted[1]?.received.length ?? 0) > 0, 'a dials the same address')
    expect(silent.accepted.map(({ received }) => received[0])).toEqual([0x16, 0x16])
  })

  it('TcpTransport does not retry with a weaker security mode when a different node responds', async () => {
    const a = await started('a', { tls: A, insecure: true })
    const b = await started('b', { tls: B, insecure: true })
    a.transport.send({ id: 'c', address: b.address }, control(1))
    await until(() => a.transport.counters.droppedMessages > 0, 'a has given up')
    expect(a.transport.counters.rejectedHellos).toBe(1)
  })

  it('a node without a cluster id trusts only members of the cluster named in its own certificate', async () => {
    const tls = await tlsFor('j', authority, { cluster: 'd' })
    const newcomer = new Member('j', { tls })
    const b = await started('b', { tls: B })
    cleanups.push(() => newcomer.transport.stop())
    await newcomer.transport.start(Object.create(newcomer, { clusterId: { value: '' } }) as Member)
    b.send(newcomer, control(1))
    await until(() => newcomer.warnings.length > 0, 'it has refused b')
    expect(newcomer.warnings).toEqual([expect.stringMatching(/raft:\/\/c\/b, .* not 'raft:\/\/d\/b'/)])
    expect(newcomer.helloSenders).toEqual([])
  })

  it("TcpTransport fails to start with another node's certificate", async () => {
    await expect(started('b', { tls: C })).rejects.toThrow(/tls\.cert is not for 'b': .*issue a certificate/)
  })

  it('one five-second deadline covers the whole handshake: TCP, TLS and the hello', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
    cleanups.push(() => vi.useRealTimers())
    const a = await started('a', { tls: A })
    const silent = await RawServer.listen()
    cleanups.push(() => silent.close())
    const begun = await RawSocket.to(a.address)
    begun.socket.write(Buffer.from([0x16, 3, 1]))
    const port = Number(a.address.split(':')[1])
    const member = connect({ host: '127.0.0.1', port, ...B, checkServerIdentity: () => undefined })
    const proven = new RawSocket(member)
    await until(() => member.authorized, 'b has proven who it is, and says nothing')
    a.transport.send({ id: 'c', address: silent.address }, control(1))
    await until(() => silent.accepted.length > 0, 'a waits for the server')
    const sweep = (): Promise<void> => {
      vi.advanceTimersByTime(500)
      return new Promise((resolve) => setImmediate(resolve))
    }
    for (let count = 0; count < 9; count += 1) await sweep()
    expect([begun.isClosed, proven.isClosed, silent.accepted[0]!.isClosed]).toEqual([false, false, false])
    await sweep()
    await until(() => begun.isClosed && proven.isClosed && silent.accepted[0]!.isClosed, 'all are cut off')
    expect(a.transport.counters.lateHellos).toBe(3)
  })

  it('clients that disconnect during the TLS handshake do not leak handshake slots', async () => {
    const a = await started('a', { tls: A })
    for (let count = 0; count < 20; count += 1) {
      const stranger = await RawSocket.to(a.address)
      stranger.socket.write(Buffer.from([0x16, 3, 1, 0, 200, 1]))
      if (count % 2 === 0) stranger.socket.resetAndDestroy()
      else stranger.socket.end()
      await until(() => stranger.isClosed, 'it is gone')
    }
    const b = await started('b', { tls: B })
    await until(() => {
      b.send(a, control(1))
      return a.received.length > 0
    }, 'a has heard b')
  })

  it('TLS sessions are never resumed, since that would bypass certificate revocation', async () => {
    const a = await started('a', { tls: A })
    const port = Number(a.address.split(':')[1])
    let session: Buffer | undefined
    for (const round of ['first', 'second']) {
      const socket = connect({ host: '127.0.0.1', port, ...B, session, checkServerIdentity: () => undefined })
      cleanups.push(() => socket.destroy())
      socket.on('session', (ticket) => {
        session = ticket
      })
      await until(() => socket.authorized && session !== undefined, `the ${round} handshake is over`)
      expect(socket.isSessionReused()).toBe(false)
    }
  })

  it('stop() completes in time even when a TLS peer does not read', async () => {
    const a = await started('a', { tls: A })
    const port = Number(a.address.split(':')[1])
    const socket = connect({ host: '127.0.0.1', port, ...B, checkServerIdentity: () => undefined })
    cleanups.push(() => socket.destroy())
    const b = new RawSocket(socket)
    socket.write(helloWithBootCount('b', 1))
    await until(() => b.received.length > 0, 'a has said hello')
    socket.write(frame(KIND.pong))
    await until(() => a.statuses.length > 0, 'b is up')
    socket.pause()
    for (let count = 0; count < 3; count += 1) a.transport.send({ id: 'b' }, bulk(count, 5 * 1024 * 1024))
    await a.transport.stop()
    expect(a.transport.counters.droppedMessages).toBe(0)
  })
})
