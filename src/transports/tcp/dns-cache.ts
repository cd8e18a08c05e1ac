// A DNS cache that tolerates lookups that hang or fail. Only one lookup per name runs at a time, because each occupies
// a thread of the process's shared pool. If a lookup gets no response, the previous result is used; the hello verifies
// that the right node is there.
import dns, { type LookupOptions } from 'node:dns'
import { CACHED_LOOKUP_TIMEOUT_MS, LOST_LOOKUP_MS, MAX_KNOWN_NAMES, UNCACHED_LOOKUP_TIMEOUT_MS } from './limits.js'

/** The callback signature that `net.connect` passes to a custom `lookup`. */
type Done = (error: NodeJS.ErrnoException | null, address: string | dns.LookupAddress[], family?: number) => void

/** A lookup result: the callback's arguments after the error. */
type Answer = [address: string | dns.LookupAddress[], family?: number]

/** A lookup in progress. */
interface Lookup {
  readonly begunAtMs: number
  readonly waiting: Set<Done>
}

/** The default lookup options of `net.connect`, so that `all` can share a lookup with a dial. */
const DIAL_LOOKUP_OPTIONS: LookupOptions = { all: true, hints: process.platform === 'win32' ? 0 : dns.ADDRCONFIG }

export class DnsCache {
  readonly #known = new Map<string, Answer>()
  readonly #lookups = new Map<string, Lookup>()

  /**
   * Resolves to all addresses of a name, or none if unknown. Waits only briefly; a late result is cached for the next
   * call.
   */
  all(host: string): Promise<readonly string[]> {
    return new Promise((resolve) => {
      const done: Done = (_, found) =>
        resolve(typeof found === 'string' ? [found] : found.map(({ address }) => address))
      this.lookup(host, DIAL_LOOKUP_OPTIONS, done, CACHED_LOOKUP_TIMEOUT_MS)
    })
  }

  /**
   * Looks up a host name. The cache key is just the host and `options.all`, because the two callers, `net.connect` and
   * this class's `all` method, otherwise pass the same options.
   */
  lookup(host: string, options: LookupOptions, done: Done, patienceMs: number = UNCACHED_LOOKUP_TIMEOUT_MS): void {
    const key = options.all === true ? `all of ${host}` : host
    const { waiting } = this.#pendingLookup(key) ?? this.#begin(key, host, options)
    const giveUp = (): void => {
      waiting.delete(settle)
      this.#settle(key, settle, lookupTimeoutError(host))
    }
    const timer = setTimeout(giveUp, this.#known.has(key) ? CACHED_LOOKUP_TIMEOUT_MS : patienceMs)
    // The timer must not keep the process alive after the transport has stopped.
    timer.unref()
    const settle: Done = (...answer) => {
      clearTimeout(timer)
      done(...answer)
    }
    waiting.add(settle)
  }

  #pendingLookup(key: string): Lookup | undefined {
    const lookup = this.#lookups.get(key)
    return lookup !== undefined && performance.now() - lookup.begunAtMs < LOST_LOOKUP_MS ? lookup : undefined
  }

  #begin(key: string, host: string, options: LookupOptions): Lookup {
    const lookup: Lookup = { begunAtMs: performance.now(), waiting: new Set() }
    this.#lookups.set(key, lookup)
    // Call it through the module object, so that an application's replacement of `dns.lookup` is used.
    dns.lookup(host, options, (error: NodeJS.ErrnoException | null, ...answer: Answer) => {
      if (this.#lookups.get(key) === lookup) this.#lookups.delete(key)
      if (error === null) this.#remember(key, answer)
      for (const each of lookup.waiting) this.#settle(key, each, error)
      lookup.waiting.clear()
    })
    return lookup
  }

  #settle(key: string, done: Done, error: NodeJS.ErrnoException | null): void {
    const known = this.#known.get(key)
    if (known === undefined) done(error?.code === 'ECONNREFUSED' ? serverDownError(error) : error, [])
    else done(null, ...known)
  }

  #remember(key: string, answer: Answer): void {
    this.#known.delete(key)
    this.#known.set(key, answer)
    const [oldest] = this.#known.keys()
    if (this.#known.size > MAX_KNOWN_NAMES && oldest !== undefined) this.#known.delete(oldest)
  }
}

/**
 * Returns an EAI_AGAIN error for a DNS server that is down, which `dns.resolve` reports as ECONNREFUSED. A node that
 * checks an address for an existing cluster would mistake ECONNREFUSED for a closed port, and conclude that no cluster
 * exists (H49).
 */
function serverDownError(cause: Error): NodeJS.ErrnoException {
  return Object.assign(new Error(`the DNS server is down: ${cause.message}`, { cause }), { code: 'EAI_AGAIN' })
}

function lookupTimeoutError(host: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`the DNS lookup of ${host} timed out`), { code: 'ETIMEOUT' })
}
