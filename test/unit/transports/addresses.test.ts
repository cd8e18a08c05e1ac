// Resolving a name to addresses, and finding this machine's address on the route to a member. DNS, routes and
// interfaces are mocked.
import dgram from 'node:dgram'
import dns from 'node:dns'
import { EventEmitter } from 'node:events'
import os from 'node:os'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { ownAddressTowards, routeToOtherMachine } from '../../../src/transports/tcp/own-address.js'
import { TcpTransport } from '../../../src/transports/tcp/transport.js'

/** Mock DNS records. A lookup of a name that maps to null never completes. */
let names: Record<string, readonly string[] | null> = {}
/** This machine's source address for each destination prefix. */
const ROUTES = { '10.': '10.0.0.9', '127.': '127.0.0.1', '::1': '::1', 'fd00:': 'fd00::9' }
let interfaces: readonly string[] = []
let openSockets = 0

function lookup(host: string, _: object, done: (error: Error | null, found?: object[]) => void): void {
  const found = names[host]
  if (found === undefined) {
    queueMicrotask(() => done(new Error('ENOTFOUND')))
  } else if (found !== null) {
    queueMicrotask(() =>
      done(
        null,
        found.map((address) => ({ address })),
      ),
    )
  }
}

class RouteSocket extends EventEmitter {
  #source: string | undefined

  connect(_: number, host: string): void {
    openSockets += 1
    this.#source = Object.entries(ROUTES).find(([start]) => host.startsWith(start))?.[1]
    queueMicrotask(() => this.emit(this.#source === undefined ? 'error' : 'connect', new Error('ENETUNREACH')))
  }

  address(): object {
    return { address: this.#source }
  }

  close(): void {
    openSockets -= 1
  }
}

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  names = {}
  interfaces = ['10.0.0.9', '172.17.0.1']
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never)
  vi.spyOn(dgram, 'createSocket').mockImplementation(() => new RouteSocket() as never)
  vi.spyOn(os, 'networkInterfaces').mockImplementation(() => {
    const eth0 = interfaces.map((address) => ({ address, internal: false }))
    return { lo: [{ address: '127.0.0.1', internal: true }], eth0 } as never
  })
})

afterEach(() => {
  vi.restoreAllMocks()
  vi.useRealTimers()
})

describe('TcpTransport.addressesOf', () => {
  const newTransport = (): TcpTransport => new TcpTransport({ listen: '127.0.0.1:0' })

  it('addressesOf resolves the name on every call, removes duplicates and brackets IPv6 addresses', async () => {
    const transport = newTransport()
    names = { core: ['10.0.0.1', 'fd00::1', '10.0.0.1'] }
    expect((await transport.addressesOf('core:7100')).toSorted()).toEqual(['10.0.0.1:7100', '[fd00::1]:7100'])
    names = { core: ['10.0.0.2'] }
    expect(await transport.addressesOf('core:7100')).toEqual(['10.0.0.2:7100'])
  })

  it.each([31, 32, 33])(
    'resolving a host name with %i DNS records returns at most 32 addresses, in a different order each time',
    async (length) => {
      const transport = newTransport()
      names = { core: Array.from({ length }, (_, at) => `10.0.0.${at}`) }
      const one = await transport.addressesOf('core:1')
      const other = await transport.addressesOf('core:1')
      expect(new Set(one).size).toBe(Math.min(length, 32))
      expect(other).not.toEqual(one)
    },
  )

  it.each(['10.0.0.1:7100', '[fd00::1]:7100', 'unknown:7100', 'no port'])(
    'addressesOf returns %s unchanged, because it contains no host name that can be resolved',
    async (address) => {
      expect(await newTransport().addressesOf(address)).toEqual([address])
    },
  )

  it('when a DNS lookup hangs, addressesOf returns the cached addresses after 500 ms, and starts no second lookup for the same name', async () => {
    const transport = newTransport()
    names = { known: ['10.0.0.1'] }
    await transport.addressesOf('known:1')
    names = { known: null, new: null }
    const answers: (readonly string[])[] = []
    for (const address of ['known:1', 'new:1', 'new:2']) {
      void transport.addressesOf(address).then((all) => answers.push(all))
    }
    await vi.advanceTimersByTimeAsync(500)
    expect(answers).toEqual([['10.0.0.1:1'], ['new:1'], ['new:2']])
    expect(dns.lookup).toHaveBeenCalledTimes(3)
  })
})

describe('routeToOtherMachine', () => {
  it.each([
    [['local:1', '10.0.0.1:1'], { member: '10.0.0.1:1', source: '10.0.0.9' }],
    [['[fd00::1]:1', '10.0.0.1:1'], { member: '[fd00::1]:1', source: 'fd00::9' }],
    [['unknown:1', 'both:1'], { member: 'both:1', source: '10.0.0.9' }],
    [['local:1', 'localhost:1', '[::1]:1', '10.0.0.9:1'], 'none'],
    [['local:1', 'unknown:1'], 'unknown'],
  ])('given the member addresses %j, routeToOtherMachine returns %j', async (members, route) => {
    names = { both: ['fd00::1', '10.0.0.1'], local: ['::1', '127.0.1.1'] }
    expect(await routeToOtherMachine(members)).toEqual(route)
    expect(openSockets).toBe(0)
  })
})

describe('ownAddressTowards', () => {
  it.each([
    [['10.0.0.1:7100'], '10.0.0.9:0'],
    [['[fd00::1]:7100'], '[fd00::9]:0'],
    [['both:7100'], '10.0.0.9:0'],
    [['unknown:7100', '192.0.2.1:7100', 'local:7100', '10.0.0.1:7100'], '10.0.0.9:0'],
    [['127.0.0.1:7100', 'localhost:7100', '[::1]:7100'], null],
    [['local:7100'], null],
  ])(
    'given the member addresses %j, a node detects its own address from the network route to those members as %s',
    async (members, own) => {
      names = { both: ['fd00::1', '10.0.0.1'], local: ['::1', '127.0.1.1'] }
      expect(await ownAddressTowards(members, expect.unreachable)).toBe(own)
      expect(openSockets).toBe(0)
    },
  )

  it("detecting a node's own address falls back to the machine's only usable IP address if the member's host name does not resolve", async () => {
    interfaces = ['fe80::1', '169.254.0.7', 'fd00::9', '10.1.2.3']
    expect(await ownAddressTowards(['core:7100'], expect.unreachable)).toBe('10.1.2.3:0')
  })

  it("on a machine with several IP addresses, detecting the node's own address warns once and waits for the member's host name to resolve", async () => {
    const warnings: string[] = []
    const found = ownAddressTowards(['core:7100'], (warning) => warnings.push(warning))
    await vi.advanceTimersByTimeAsync(29_900)
    names = { core: ['10.0.0.1'] }
    await vi.advanceTimersByTimeAsync(100)
    expect(await found).toBe('10.0.0.9:0')
    expect(warnings).toEqual([expect.stringContaining('no route to core:7100')])
  })

  it("detecting a node's own address fails after 30 s if the member's host name never resolves, with an error that suggests a fix", async () => {
    const ended = ownAddressTowards(['core:7100'], () => {}).catch(String)
    await vi.advanceTimersByTimeAsync(30_000)
    expect(await ended).toContain('(it has 10.0.0.9, 172.17.0.1): check the name in join, or give listen')
  })
})
