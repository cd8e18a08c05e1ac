// Looks up names, coping with lookups that hang or fail. A name has one lookup at a time, however often it is dialled,
// because each lookup holds a thread that the whole process shares. If no answer comes, the previous result is used:
// the hello proves whether the right node is there.
import dns, { type LookupOptions } from 'node:dns'
import { KNOWN_NAME_MS, LOST_LOOKUP_MS, MAX_KNOWN_NAMES, UNKNOWN_NAME_MS } from './limits.js'

/** As `net.connect` calls the function that it is given. */
type Done = (error: NodeJS.ErrnoException | null, address: string | dns.LookupAddress[], family?: number) => void

/** What a name meant: the arguments after the error. */
type Answer = [address: string | dns.LookupAddress[], family?: number]

/** A lookup that is under way. */
interface Lookup {
  readonly begunAtMs: number
  readonly waiting: Set<Done>
}

/** What `net.connect` asks by default, so that both share one lookup. */
const AS_FOR_A_DIAL: LookupOptions = { all: true, hints: process.platform === 'win32' ? 0 : dns.ADDRCONFIG }

export class DnsCache {
  readonly #known = new Map<string, Answer>()
  readonly #lookups = new Map<string, Lookup>()

  /** All addresses of a name; none if they aren't known. Waits only briefly: a late answer counts for the next call. */
  all(host: string): Promise<readonly string[]> {
    return new Promise((resolve) => {
      const done: Done = (_, found) =>
        resolve(typeof found === 'string' ? [found] : found.map(({ address }) => address))
      this.lookup(host, AS_FOR_A_DIAL, done, KNOWN_NAME_MS)
    })
  }

  /** Calls for a host differ only in `options.all`: they are from `net.connect` with our own options, or from `all`. */
  lookup(host: string, options: LookupOptions, done: Done, patienceMs: number = UNKNOWN_NAME_MS): void {
    const question = options.all === true ? `all of ${host}` : host
    const { waiting } = this.#underWay(question) ?? this.#begin(question, host, options)
    const giveUp = (): void => {
      waiting.delete(settle)
      this.#settle(question, settle, tooLate(host))
    }
    const timer = setTimeout(giveUp, this.#known.has(question) ? KNOWN_NAME_MS : patienceMs)
    // It must not keep a process alive whose transport has stopped.
    timer.unref()
    const settle: Done = (...answer) => {
      clearTimeout(timer)
      done(...answer)
    }
    waiting.add(settle)
  }

  #underWay(question: string): Lookup | undefined {
    const lookup = this.#lookups.get(question)
    return lookup !== undefined && performance.now() - lookup.begunAtMs < LOST_LOOKUP_MS ? lookup : undefined
  }

  #begin(question: string, host: string, options: LookupOptions): Lookup {
    const lookup: Lookup = { begunAtMs: performance.now(), waiting: new Set() }
    this.#lookups.set(question, lookup)
    // Through the module, so that a program's replacement of `dns.lookup` is used.
    dns.lookup(host, options, (error: NodeJS.ErrnoException | null, ...answer: Answer) => {
      if (this.#lookups.get(question) === lookup) this.#lookups.delete(question)
      if (error === null) this.#remember(question, answer)
      for (const each of lookup.waiting) this.#settle(question, each, error)
      lookup.waiting.clear()
    })
    return lookup
  }

  #settle(question: string, done: Done, error: NodeJS.ErrnoException | null): void {
    const known = this.#known.get(question)
    if (known === undefined) done(error, [])
    else done(null, ...known)
  }

  #remember(question: string, answer: Answer): void {
    this.#known.delete(question)
    this.#known.set(question, answer)
    const [oldest] = this.#known.keys()
    if (this.#known.size > MAX_KNOWN_NAMES && oldest !== undefined) this.#known.delete(oldest)
  }
}

function tooLate(host: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`no answer about the name ${host} came in time`), { code: 'ETIMEOUT' })
}
