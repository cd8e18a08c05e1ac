// Detects whether code reads a clock, random numbers or a setting of its machine, and can mimic another machine. While
// it runs, the global sources are replaced by equivalent ones that report their use. Other concurrent code, such as a
// test runner, isn't reported, and sees only the other time zone. A source that was saved in a variable earlier, as in
// `const now = Date.now`, isn't detected.
import { AsyncLocalStorage } from 'node:async_hooks'
import nodeCrypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'

type Callable = (this: unknown, ...args: unknown[]) => unknown

interface Source {
  readonly owner: object
  readonly name: string
  readonly what: string
  /** Returns what the function would on another machine. @defaultValue the same as here */
  readonly elsewhere?: (call: (...args: unknown[]) => unknown, args: unknown[]) => unknown
  /** Whether a call with these arguments reads the source. @defaultValue every call does */
  readonly isRead?: (args: unknown[]) => boolean
}

/** The other machine. Its clock is about 400 days ahead, so that every field of a date differs. */
const OTHER = { skewMs: 34_567_890_123, timeZone: 'Pacific/Chatham', locale: 'sv', hostname: 'other-host' } as const

/** How the description of each source of the wall clock begins. */
export const WALL_CLOCK = 'the wall clock'
const CLOCK = 'a clock'
const CHANCE = 'random numbers'
const TIME_ZONE = 'the time zone'
const LOCALE = 'the default locale'
const HOST = 'the host name'
const TIMER = 'a timer'

/** The methods of `Date` that use the local time zone. */
const LOCAL_TIME_NAMES = ['FullYear', 'Month', 'Date', 'Hours']
  .flatMap((field) => [`get${field}`, `set${field}`])
  .concat('getDay', 'getTimezoneOffset', 'toDateString')

/** The random functions exported by `node:crypto`. */
const CRYPTO_NAMES = ['randomBytes', 'randomInt', 'randomUUID', 'getRandomValues', 'randomFillSync'] as const

/** Returns the methods whose result depends on more than their arguments. */
function sources(): readonly Source[] {
  const later: Source['elsewhere'] = (call) => (call() as number) + OTHER.skewMs
  const localized = (owner: object, name: string, at = 0): Source => ({
    owner,
    name,
    what: `${LOCALE} (${name})`,
    isRead: (args) => args[at] === undefined,
    elsewhere: (call, args) => call(...Object.assign(args, { [at]: OTHER.locale })),
  })
  return [
    { owner: Date, name: 'now', what: `${WALL_CLOCK} (Date.now)`, elsewhere: later },
    { owner: performance, name: 'now', what: `${CLOCK} (performance.now)`, elsewhere: later },
    { owner: process, name: 'hrtime', what: `${CLOCK} (process.hrtime)` },
    { owner: process, name: 'uptime', what: `${CLOCK} (process.uptime)` },
    { owner: process.hrtime, name: 'bigint', what: `${CLOCK} (process.hrtime.bigint)` },
    { owner: Math, name: 'random', what: `${CHANCE} (Math.random)` },
    { owner: crypto, name: 'randomUUID', what: `${CHANCE} (crypto.randomUUID)` },
    { owner: crypto, name: 'getRandomValues', what: `${CHANCE} (crypto.getRandomValues)` },
    ...CRYPTO_NAMES.map((name) => ({ owner: nodeCrypto, name, what: `${CHANCE} (${name} of node:crypto)` })),
    ...LOCAL_TIME_NAMES.map((name) => ({ owner: Date.prototype, name, what: `${TIME_ZONE} (${name})` })),
    ...['toLocaleString', 'toLocaleDateString', 'toLocaleTimeString'].map((name) => localized(Date.prototype, name)),
    localized(Number.prototype, 'toLocaleString'),
    localized(String.prototype, 'localeCompare', 1),
    { owner: os, name: 'hostname', what: `${HOST} (os.hostname)`, elsewhere: () => OTHER.hostname },
    ...['setTimeout', 'setInterval'].map((name) => ({ owner: globalThis, name, what: `${TIMER} (${name})` })),
  ]
}

/** Returns whether a source is a clock or random. A correct state machine may use the others, for example to log. */
export function isForbidden(source: string): boolean {
  return [WALL_CLOCK, CLOCK, CHANCE].some((kind) => source.startsWith(kind))
}

/** Returns what to do instead of using these sources. */
export function adviceFor(used: Iterable<string>): string {
  const adviceOf = (source: string): string => {
    if (source.startsWith(CHANCE)) return 'draw them before you propose, and put them into the command'
    if (source.startsWith(HOST)) return 'put it into the command'
    if (source.startsWith(TIME_ZONE)) return 'use the UTC methods'
    return source.startsWith(LOCALE) ? 'name a locale and time zone, or compare with `<`' : 'use `context.timestamp`'
  }
  return [...new Set(Array.from(used, adviceOf))].join(', and ')
}

interface Reading {
  readonly found: Set<string>
  readonly isElsewhere: boolean
}

/** Tracks, per async context, which clocks and random functions the monitored code has called. */
const readings = new AsyncLocalStorage<Reading>()

/** Functions that restore the original clock and random functions; empty while those aren't patched. */
let restorers: readonly (() => void)[] = []
let watchCount = 0
/** The number of calls that need the other time zone, and the process's own. */
const zone = { userCount: 0, own: process.env.TZ }

/**
 * Runs `body`, waits for its result, and adds a description of each source that it read to `found`.
 * @param isElsewhere - whether `body` sees the clocks and settings of another machine
 */
export async function detectImpurity<T>(
  found: Set<string>,
  body: () => T | Promise<T>,
  isElsewhere = false,
): Promise<T> {
  return withPatchedSources(async () => readings.run({ found, isElsewhere }, body))
}

/** Runs `body` in another time zone. That applies to the whole process, because nothing less is consistent. */
export async function inOtherTimeZone<T>(body: () => Promise<T>): Promise<T> {
  if (zone.userCount++ === 0) zone.own = process.env.TZ
  process.env.TZ = OTHER.timeZone
  try {
    return await body()
  } finally {
    zone.userCount -= 1
    if (zone.userCount === 0 && zone.own === undefined) delete process.env.TZ
    else if (zone.userCount === 0) process.env.TZ = zone.own
  }
}

/**
 * Keeps the global clock and random functions patched until `body` settles, so that `detectImpurity` calls inside it
 * don't each have to patch them.
 */
export async function withPatchedSources<T>(body: () => Promise<T>): Promise<T> {
  if (watchCount++ === 0) {
    restorers = [replaceDate(), ...sources().map(replaceMethod)]
    syncBuiltinESMExports()
  }
  try {
    return await body()
  } finally {
    if (--watchCount === 0) {
      for (const restore of restorers.toReversed()) restore()
      // Disable the AsyncLocalStorage when it isn't needed, because it slows down every promise in the process.
      readings.disable()
      syncBuiltinESMExports()
    }
  }
}

/** Records that the monitored code used a source, and returns whether it must see another machine's. */
function recordUse(what: string): boolean {
  const reading = readings.getStore()
  reading?.found.add(what)
  return reading?.isElsewhere === true
}

function replaceMethod({ owner, name, what, elsewhere, isRead }: Source): () => void {
  // A proxy keeps the function's properties, such as process.hrtime.bigint.
  const watched = new Proxy((owner as Record<string, Callable>)[name] as Callable, {
    apply: (original, self, args: unknown[]) =>
      isRead?.(args) !== false && recordUse(what) && elsewhere !== undefined
        ? elsewhere(original.bind(self), args)
        : original.apply(self, args),
  })
  return replace(owner, name, watched)
}

/** `new Date(0)` and `Date.UTC(…)` are pure; `new Date()` and `Date()` are not. */
function replaceDate(): () => void {
  const Original = Date
  const now = (call: string): number =>
    new Original().getTime() + (recordUse(`${WALL_CLOCK} (${call})`) ? OTHER.skewMs : 0)
  const watched = new Proxy(Date, {
    construct: (target, args, newTarget): object => {
      if (args.length > 0) return Reflect.construct(target, args, newTarget) as object
      return Reflect.construct(target, [now('new Date()')], newTarget) as object
    },
    apply: (): unknown => String(new Original(now('Date()'))),
  })
  return replace(globalThis, 'Date', watched)
}

/** Replaces a property and returns a function that restores it. A no-op on a frozen object. */
function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name)
  const isDone = Reflect.defineProperty(owner, name, { configurable: true, writable: true, value })
  return () => {
    if (!isDone) return
    if (before === undefined) Reflect.deleteProperty(owner, name)
    else Reflect.defineProperty(owner, name, before)
  }
}
