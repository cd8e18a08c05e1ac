import * as fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'
import { Backoff } from '../../../src/transports/tcp/backoff.js'
import { CounterSet } from '../../../src/transports/tcp/counters.js'
import { BulkFallback } from '../../../src/transports/tcp/bulk-fallback.js'
import { HalfOpen } from '../../../src/transports/tcp/half-open.js'
import { MAX_HALF_OPEN, MAX_HALF_OPEN_PER_ADDRESS, REFUSED_COOLDOWN_MS } from '../../../src/transports/tcp/limits.js'
import { formatHostPort, formatRemote, parseHostPort, resolveOptions } from '../../../src/transports/tcp/options.js'
import { platformOf, TCP_PLATFORM, type TcpPlatform } from '../../../src/transports/tcp/platform.js'
import { TcpTransport } from '../../../src/transports/tcp/transport.js'

describe('options of TcpTransport', () => {
  it.each(['127.0.0.1:0', '127.8.9.10:7001', 'localhost:7001', '[::1]:7001', '[0:0:0:0:0:0:0:1]:7001'])(
    'TcpTransport accepts the loopback address %s without credentials',
    (listen) => {
      expect(resolveOptions({ listen }).isLoopback).toBe(true)
    },
  )

  it.each([
    ':7001',
    '0.0.0.0:7001',
    '[::]:7001',
    '10.1.2.3:7001',
    'db-1.example:7001',
    '128.0.0.1:7001',
    '[::ffff:10.0.0.1]:1',
  ])('TcpTransport rejects listening on %s without credentials unless insecure is true', (listen) => {
    expect(() => resolveOptions({ listen })).toThrow(/listen \(.*\) is reachable from other machines .* insecure: true/)
    expect(resolveOptions({ listen, insecure: true }).isLoopback).toBe(false)
  })

  it.each([
    '',
    'localhost',
    ':',
    ':65536',
    'localhost:',
    'localhost:65536',
    'a b:1',
    '::1:7001',
    '[::1]',
    '[zz]:1',
    'h:-1',
  ])('TcpTransport rejects "%s" as an invalid host:port', (listen) => {
    expect(() => resolveOptions({ listen })).toThrow(expect.objectContaining({ code: 'RAFT_INVALID_OPTION' }))
  })

  it.each([
    ['fd00::2', '[fd00::2]:9'],
    ['::ffff:10.0.0.1', '10.0.0.1:9'],
    ['10.0.0.1', '10.0.0.1:9'],
  ])(
    "formatRemote formats a socket's remote IP address %s as a host:port that can be connected to",
    (remoteAddress, text) => {
      expect(formatRemote({ remoteAddress, remotePort: 9 })).toBe(text)
    },
  )

  it('TcpTransport validates the ranges of maxFrameBytes and maxQueuedBytes', () => {
    const listen = '127.0.0.1:0'
    const resolve = (maxFrameBytes: number, maxQueuedBytes?: number) => () =>
      resolveOptions({ listen, maxFrameBytes, maxQueuedBytes })
    expect(resolve(4095)).toThrow(/maxFrameBytes \(4095\)/)
    expect(resolve(4096)).not.toThrow()
    expect(resolve(16 * 1024 * 1024)).not.toThrow()
    expect(resolve(16 * 1024 * 1024 + 1)).toThrow(/maxFrameBytes \(16777217\)/)
    expect(resolve(8192, 8191)).toThrow(
      /maxQueuedBytes \(8191\) is not a whole number of at least maxFrameBytes \(8192\)/,
    )
    expect(resolve(8192, 8192)).not.toThrow()
  })

  it('the resolved TcpTransport options are frozen', () => {
    expect(Object.isFrozen(resolveOptions({ listen: '127.0.0.1:0' }))).toBe(true)
  })

  it('formatHostPort and parseHostPort round-trip any host and port', async () => {
    const host = fc.oneof(
      fc.ipV4(),
      fc.domain(),
      fc.constantFrom('localhost', '::1', 'fe80::1', 'fe80::1%br-0a.1', 'node_1'),
    )
    await fc.assert(
      fc.property(host, fc.integer({ min: 0, max: 0xffff }), (name, port) => {
        expect(parseHostPort(formatHostPort({ host: name, port }))).toEqual({ host: name, port })
      }),
    )
  })
})

describe('Backoff', () => {
  it('the reconnect backoff doubles from 50 ms up to one second, and jitter shortens each delay by up to half', () => {
    for (const [random, share] of [
      [0, 0.5],
      [0.999, 1],
    ] as const) {
      const backoff = new Backoff(() => random)
      const delays = Array.from({ length: 8 }, () => {
        backoff.failed(1000, 0)
        return backoff.retryAtMs - 1000
      })
      const expected = [50, 100, 200, 400, 800, 1000, 1000, 1000]
      delays.forEach((delay, place) => expect(delay / expected[place]!).toBeCloseTo(share, 2))
    }
  })

  it('the reconnect backoff resets after a connection that stayed open for a second, but not after a shorter connection', () => {
    const backoff = new Backoff(() => 0)
    backoff.failed(0, 0)
    backoff.failed(0, 999)
    expect(backoff.retryAtMs).toBe(50)
    backoff.failed(0, 1000)
    expect(backoff.retryAtMs).toBe(0)
  })
})

describe('HalfOpen', () => {
  it('the TCP listener limits the number of unfinished handshakes, both per remote address and in total', () => {
    const peerAddresses = new HalfOpen()
    for (let count = 0; count < MAX_HALF_OPEN_PER_ADDRESS; count += 1) {
      expect(peerAddresses.admit('10.0.0.1', 0)).toBe(true)
    }
    expect(peerAddresses.admit('10.0.0.1', 0)).toBe(false)
    for (let count = MAX_HALF_OPEN_PER_ADDRESS; count < MAX_HALF_OPEN; count += 1) {
      expect(peerAddresses.admit(`10.0.1.${count}`, 0)).toBe(true)
    }
    expect(peerAddresses.admit('10.0.2.1', 0)).toBe(false)
    peerAddresses.release('10.0.0.1')
    expect(peerAddresses.admit('10.0.2.1', 0)).toBe(true)
    expect(peerAddresses.admit('10.0.2.2', 0)).toBe(false)
  })

  it("a failed TLS handshake keeps counting toward its address's limit of unfinished handshakes for REFUSED_COOLDOWN_MS", () => {
    const peerAddresses = new HalfOpen()
    for (let count = 0; count < MAX_HALF_OPEN_PER_ADDRESS; count += 1) {
      expect(peerAddresses.admit('10.0.0.1', 0)).toBe(true)
      peerAddresses.releaseAfterCooldown('10.0.0.1', count)
    }
    expect(peerAddresses.admit('10.0.0.1', REFUSED_COOLDOWN_MS - 1)).toBe(false)
    expect(peerAddresses.admit('10.0.0.1', REFUSED_COOLDOWN_MS)).toBe(true)
    expect(peerAddresses.admit('10.0.0.1', REFUSED_COOLDOWN_MS)).toBe(false)
  })

  it("the TCP listener admits handshakes from known members' addresses even when unknown addresses have reached the limit of unfinished handshakes", () => {
    const peerAddresses = new HalfOpen()
    for (let count = 0; count <= MAX_HALF_OPEN; count += 1) {
      peerAddresses.admit(`10.0.0.${count}`, 0)
      peerAddresses.releaseForMember(`10.0.0.${count}`)
    }
    for (let count = 0; count < MAX_HALF_OPEN; count += 1) expect(peerAddresses.admit(`10.0.1.${count}`, 0)).toBe(true)
    for (let count = 0; count < MAX_HALF_OPEN_PER_ADDRESS; count += 1) {
      expect(peerAddresses.admit('10.0.0.1', 0)).toBe(true)
    }
    expect(peerAddresses.admit('10.0.0.1', 0)).toBe(false)
    // With more known addresses than a cluster can have, the oldest is evicted.
    expect([peerAddresses.admit('10.0.0.0', 0), peerAddresses.admit('10.0.1.64', 0)]).toEqual([false, false])
  })

  it('the TCP listener throttles failed TLS handshakes to about 100 per second across all remote addresses', () => {
    const peerAddresses = new HalfOpen()
    let failures = 0
    for (let now = 0; now < 10_000; now += 1) {
      const address = `10.0.0.${now % 200}`
      if (!peerAddresses.admit(address, now)) continue
      peerAddresses.releaseAfterCooldown(address, now)
      failures += 1
    }
    expect(failures).toBeGreaterThan(500)
    expect(failures).toBeLessThan(1200)
  })

  it('the limiter of unfinished handshakes admits the same address 1000 times if each handshake finishes before the next begins', () => {
    const peerAddresses = new HalfOpen()
    for (let round = 0; round < 1000; round += 1) {
      expect(peerAddresses.admit('__proto__', 0)).toBe(true)
      peerAddresses.release('__proto__')
    }
  })
})

describe('BulkFallback', () => {
  it('bulk data sent over the fallback connection counts as drained once the peer confirms receipt or that connection closes', () => {
    const questions: (() => void)[] = []
    const connection = { isEstablished: true, whenReceived: (onReceived: () => void) => questions.push(onReceived) }
    const fallback = new BulkFallback(
      () => 0,
      () => undefined,
    )
    expect(fallback.isDrained).toBe(true)
    fallback.sent(connection as never, 10)
    expect(fallback.isDrained).toBe(false)
    questions.pop()?.()
    expect(fallback.isDrained).toBe(true)
    fallback.sent(connection as never, 10)
    connection.isEstablished = false
    expect(fallback.isDrained).toBe(true)
  })
})

describe('CounterSet', () => {
  it('the TCP transport logs each type of warning at most once every ten seconds, and reports how many it suppressed', () => {
    vi.useFakeTimers({ toFake: ['performance'] })
    try {
      const warnings: string[] = []
      const counterSet = new CounterSet((warning) => void warnings.push(warning))
      counterSet.record('rejectedFrames', 'first')
      counterSet.record('rejectedFrames', 'second')
      counterSet.record('rejectedHellos', 'of another kind')
      vi.advanceTimersByTime(9_999)
      counterSet.record('rejectedFrames', 'third')
      vi.advanceTimersByTime(1)
      counterSet.record('rejectedFrames', 'fourth')
      expect(warnings).toEqual(['first', 'of another kind', 'fourth (and 2 more like it)'])
      expect(counterSet.counters).toMatchObject({ rejectedFrames: 4, rejectedHellos: 1, lateHellos: 0 })
    } finally {
      vi.useRealTimers()
    }
  })

  it("CounterSet escapes control characters from a peer's name in its warnings", () => {
    const warnings: string[] = []
    new CounterSet((warning) => void warnings.push(warning)).record(
      'rejectedHellos',
      "'n1\nforged\u001b[2J' was refused",
    )
    expect(warnings).toEqual(["'n1\\x0aforged\\x1b[2J' was refused"])
  })
})

describe('the platform of a TcpTransport', () => {
  it('TcpTransport listens through a socket implementation injected with the TCP_PLATFORM option, which the simulator relies on', async () => {
    const peerAddresses: unknown[] = []
    const platform: TcpPlatform = {
      ...platformOf({}),
      listen: async (place) => {
        peerAddresses.push(place)
        return { port: 7, close: async () => undefined }
      },
    }
    const options = { listen: '127.0.0.1:0', [TCP_PLATFORM]: platform }
    const transport = new TcpTransport(options)
    expect(await transport.listen()).toBe('127.0.0.1:7')
    expect(peerAddresses).toEqual([{ host: '127.0.0.1', port: 0 }])
    await transport.stop()
  })
})
