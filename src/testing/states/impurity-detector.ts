// Detects whether code reads a clock, random numbers or a setting of its machine, and can mimic another machine. While
// it runs, the global sources are replaced by equivalent ones that report their use. Other concurrent code, such as a
// test runner, isn't reported, and sees only the other time zone. A source that was saved in a variable earlier, as in
// `const now = Date.now`, isn't detected. The same replacements give a transaction its simulated clock and randomness.
import { AsyncLocalStorage } from 'node:async_hooks'
import nodeCrypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import {
  type Simulate,
  simulatedBytes,
  simulatedFraction,
  simulatedInteger,
  type SimulatedSources,
  simulatedTime,
  simulatedUuid,
} from './simulated-sources.js'

/** Maps the description of each source that was read to its caller. The user's code takes precedence over a dependency. */
export type Reads = Map<string, string>

type Callable = (this: unknown, ...args: unknown[]) => unknown

interface Source {
  readonly owner: object
  readonly name: string
  readonly what: string
  /** Returns what the function would on another machine. @defaultValue the same as here */
  readonly elsewhere?: (call: (...args: unknown[]) => unknown, args: unknown[], skewMs: number) => unknown
  /** Returns what a transaction gets. @defaultValue the real value */
  readonly simulate?: Simulate
  /** Whether a call with these arguments reads the source. @defaultValue every call does */
  readonly isRead?: (args: unknown[]) => boolean
}

/** How far the other machine's clock is ahead: about 400 days, so that every field of a date differs. */
export const SKEW_MS = 34_567_890_123

/** The settings of the other machine. */
const OTHER = { timeZone: 'Pacific/Chatham', locale: 'sv', hostname: 'other-host' } as const

/** Matches the first frame of a stack trace that has a position in a file, and isn't part of Node.js. */
const CALLER_FRAME = /^\s+at (?!node:|.*\(node:)(.+:\d+\)?)$/m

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
const CRYPTO_FUNCTIONS: Readonly<Record<string, Simulate>> = {
  randomBytes: simulatedBytes,
  randomInt: simulatedInteger,
  randomUUID: simulatedUuid,
  getRandomValues: simulatedBytes,
  randomFillSync: simulatedBytes,
}

/** Returns the methods whose result depends on more than their arguments. */
function sources(): readonly Source[] {
  const later: Source['elsewhere'] = (call, _, skewMs) => (call() as number) + skewMs
  const localized = (owner: object, name: string, at = 0): Source => ({
    owner,
    name,
    what: `${LOCALE} (${name})`,
    isRead: (args) => args[at] === undefined,
    elsewhere: (call, args) => call(...Object.assign(args, { [at]: OTHER.locale })),
  })
  return [
    { owner: Date, name: 'now', what: `${WALL_CLOCK} (Date.now)`, elsewhere: later, simulate: simulatedTime },
    { owner: performance, name: 'now', what: `${CLOCK} (performance.now)`, elsewhere: later, simulate: simulatedTime },
    { owner: process, name: 'hrtime', what: `${CLOCK} (process.hrtime)` },
    { owner: process, name: 'uptime', what: `${CLOCK} (process.uptime)` },
    { owner: process.hrtime, name: 'bigint', what: `${CLOCK} (process.hrtime.bigint)` },
    { owner: Math, name: 'random', what: `${CHANCE} (Math.random)`, simulate: simulatedFraction },
    { owner: crypto, name: 'randomUUID', what: `${CHANCE} (crypto.randomUUID)`, simulate: simulatedUuid },
    { owner: crypto, name: 'getRandomValues', what: `${CHANCE} (crypto.getRandomValues)`, simulate: simulatedBytes },
    ...Object.entries(CRYPTO_FUNCTIONS).map(([name, simulate]) => {
      return { owner: nodeCrypto, name, what: `${CHANCE} (${name} of node:crypto)`, simulate }
    }),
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

export function isDependency(caller: string): boolean {
  return /[\\/]node_modules[\\/]/.test(caller)
}

export function describeCallers(callers: Iterable<string>): string {
  return `The call came from ${[...callers].join(' and ')}`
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
  readonly found: Reads | null
  readonly skewMs: number
}

/** Tracks, per async context, which clocks and random functions the monitored code has called. */
const readings = new AsyncLocalStorage<Reading>()

/** Functions that restore the original clock and random functions; empty while those aren't patched. */
let restorers: readonly (() => void)[] = []
let watchCount = 0
/** The sources of the transaction that is running; null if there is none. */
let simulated: SimulatedSources | null = null
/** The number of calls that need the other time zone, and the process's own. */
const zone = { userCount: 0, own: process.env.TZ }

/**
 * Runs `body`, waits for its result, and adds each source that it read to `found`.
 * @param found - null if the reads aren't needed, which saves a stack trace for each
 * @param skewMs - unless 0, `body` sees the settings of another machine, whose clocks are this far ahead
 */
export async function detectImpurity<T>(found: Reads | null, body: () => T | Promise<T>, skewMs = 0): Promise<T> {
  return withPatchedSources(async () => readings.run({ found, skewMs }, body))
}

/** Runs a transaction with these sources in place of the real ones. That has an effect only within `withPatchedSources`. */
export function withSimulatedSources<T>(given: SimulatedSources, body: () => T): T {
  simulated = given
  try {
    return body()
  } finally {
    simulated = null
  }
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

/**
 * Records that the monitored code used a source, and returns the skew of the machine that it must see.
 * @param trap - the function that the monitored code called
 */
function recordUse(what: string, trap: CallableFunction): number {
  const { found, skewMs = 0 } = readings.getStore() ?? {}
  const caller = found?.get(what)
  if (caller === undefined || isDependency(caller)) found?.set(what, callerOf(trap))
  return skewMs
}

/** Cuts the stack trace at `trap`, because a path can't identify our own frames once the library is installed or bundled. */
function callerOf(trap: CallableFunction): string {
  const trace = new Error()
  Error.captureStackTrace(trace, trap)
  return CALLER_FRAME.exec(String(trace.stack))?.[1] ?? 'unknown code'
}

function replaceMethod({ owner, name, what, elsewhere, simulate, isRead }: Source): () => void {
  const apply = (original: Callable, self: unknown, args: unknown[]): unknown => {
    if (simulated !== null && simulate !== undefined) return simulate(simulated, original.apply(self, args), args)
    const skewMs = isRead?.(args) === false ? 0 : recordUse(what, apply)
    return skewMs > 0 && elsewhere ? elsewhere(original.bind(self), args, skewMs) : original.apply(self, args)
  }
  // A proxy keeps the function's properties, such as process.hrtime.bigint.
  return replace(owner, name, new Proxy((owner as Record<string, Callable>)[name] as Callable, { apply }))
}

/** `new Date(0)` and `Date.UTC(…)` are pure; `new Date()` and `Date()` are not. */
function replaceDate(): () => void {
  const Original = Date
  const now = (call: string, trap: CallableFunction): number =>
    simulated?.nowMs ?? new Original().getTime() + recordUse(`${WALL_CLOCK} (${call})`, trap)
  const construct = (target: DateConstructor, args: unknown[], newTarget: NewableFunction): object =>
    Reflect.construct(target, args.length > 0 ? args : [now('new Date()', construct)], newTarget) as object
  const apply = (): string => String(new Original(now('Date()', apply)))
  return replace(globalThis, 'Date', new Proxy(Date, { construct, apply }))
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
