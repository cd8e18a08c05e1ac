// DnsCache when DNS doesn't respond. Lookups are mocked, and each test decides when they complete.
import dns from 'node:dns'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { DnsCache } from '../../../src/transports/tcp/dns-cache.js'

type Answer = (error: Error | null, address: string, family: number) => void

/** Callbacks of the pending lookups. */
let open: Answer[] = []
const original = dns.lookup

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  open = []
  dns.lookup = ((_host: string, _options: object, done: Answer) => void open.push(done)) as typeof dns.lookup
})

afterEach(() => {
  dns.lookup = original
  vi.useRealTimers()
})

/** Looks up a name as `net.connect` would, and appends the address or error code to `told`. */
function ask(names: DnsCache, told: unknown[]): void {
  names.lookup('db-1', {}, (error, address) => void told.push(error === null ? address : error.code))
}

describe('DnsCache', () => {
  it('DnsCache runs one lookup per name at a time and passes the result to all callers', () => {
    const names = new DnsCache()
    const told = [] as unknown[]
    for (let count = 0; count < 100; count += 1) ask(names, told)
    expect(open).toHaveLength(1)
    open[0]?.(null, '10.0.0.1', 4)
    expect(told).toEqual(new Array(100).fill('10.0.0.1'))
  })

  it('DnsCache falls back to the cached address when a lookup times out or fails', () => {
    const names = new DnsCache()
    const told = [] as unknown[]
    ask(names, told)
    open.pop()?.(null, '10.0.0.1', 4)
    ask(names, told)
    vi.advanceTimersByTime(499)
    expect(told).toEqual(['10.0.0.1'])
    vi.advanceTimersByTime(1)
    expect(told).toEqual(['10.0.0.1', '10.0.0.1'])
    open.pop()?.(Object.assign(new Error('gone'), { code: 'ENOTFOUND' }), '', 4)
    ask(names, told)
    open.pop()?.(Object.assign(new Error('gone'), { code: 'ENOTFOUND' }), '', 4)
    expect(told).toEqual(['10.0.0.1', '10.0.0.1', '10.0.0.1'])
  })

  it('DnsCache reports a DNS server that refuses the connection as a temporary failure, not as a closed port', () => {
    const names = new DnsCache()
    const told = [] as unknown[]
    for (const code of ['ECONNREFUSED', 'ENOTFOUND']) {
      ask(names, told)
      open.pop()?.(Object.assign(new Error(`queryA ${code} db-1`), { code }), '', 4)
    }
    expect(told).toEqual(['EAI_AGAIN', 'ENOTFOUND'])
  })

  it('DnsCache caches a result that arrives after the timeout', () => {
    const names = new DnsCache()
    const told = [] as unknown[]
    ask(names, told)
    vi.advanceTimersByTime(5000)
    expect(told).toEqual(['ETIMEOUT'])
    open.pop()?.(null, '10.0.0.2', 4)
    expect(told).toEqual(['ETIMEOUT'])
    ask(names, told)
    vi.advanceTimersByTime(500)
    expect(told).toEqual(['ETIMEOUT', '10.0.0.2'])
  })

  it('DnsCache starts a new lookup when the previous one has been pending for 30 s', () => {
    const names = new DnsCache()
    const told = [] as unknown[]
    ask(names, told)
    vi.advanceTimersByTime(29_999)
    ask(names, told)
    expect(open).toHaveLength(1)
    vi.advanceTimersByTime(1)
    ask(names, told)
    expect(open).toHaveLength(2)
    open[1]?.(null, '10.0.0.3', 4)
    expect(told).toEqual(['ETIMEOUT', '10.0.0.3'])
  })
})
