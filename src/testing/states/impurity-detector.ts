// Detects whether code reads a clock or draws random numbers, and can skew its clocks to mimic another machine. While
// it runs, the global sources are replaced by equivalent ones that report their use. Other concurrent code, such as a
// test runner, is neither reported nor affected. A source that was saved in a variable earlier, as in
// `const now = Date.now`, isn't detected.
import { AsyncLocalStorage } from 'node:async_hooks'
import * as nodeCrypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'

type Callable = (this: unknown, ...args: unknown[]) => unknown

interface Source {
  readonly owner: object
  readonly name: string
  readonly what: string
  /** Whether the patched function returns a time in ms, to which the simulated clock offset must be added. */
  readonly givesMs?: boolean
}

const WALL_CLOCK = 'the wall clock'
const CLOCK = 'a clock'
const CHANCE = 'random numbers'

/** The random functions exported by `node:crypto`. */
const CRYPTO_NAMES = ['randomBytes', 'randomInt', 'randomUUID', 'getRandomValues', 'randomFillSync'] as const

/** Returns the methods whose result depends on more than their arguments. */
function sources(): readonly Source[] {
  const ofNode = (nodeCrypto as unknown as { default: object }).default
  return [
    { owner: Date, name: 'now', what: `${WALL_CLOCK} (Date.now)`, givesMs: true },
    { owner: performance, name: 'now', what: `${CLOCK} (performance.now)`, givesMs: true },
    { owner: process, name: 'hrtime', what: `${CLOCK} (process.hrtime)` },
    { owner: process, name: 'uptime', what: `${CLOCK} (process.uptime)` },
    { owner: process.hrtime, name: 'bigint', what: `${CLOCK} (process.hrtime.bigint)` },
    { owner: Math, name: 'random', what: `${CHANCE} (Math.random)` },
    { owner: crypto, name: 'randomUUID', what: `${CHANCE} (crypto.randomUUID)` },
    { owner: crypto, name: 'getRandomValues', what: `${CHANCE} (crypto.getRandomValues)` },
    ...CRYPTO_NAMES.map((name) => ({ owner: ofNode, name, what: `${CHANCE} (${name} of node:crypto)` })),
  ]
}

interface Reading {
  readonly found: Set<string>
  readonly skewMs: number
}

/** Tracks, per async context, which clocks and random functions the monitored code has called. */
const readings = new AsyncLocalStorage<Reading>()

/** Functions that restore the original clock and random functions; empty while those aren't patched. */
let restorers: readonly (() => void)[] = []
let watchCount = 0

/**
 * Runs `body`, waits for its result, and adds a description of each source that it read to `found`.
 * @param skewMs - how far the clocks that `body` sees are ahead of this machine's
 */
export async function detectImpurity<T>(found: Set<string>, body: () => T | Promise<T>, skewMs = 0): Promise<T> {
  return withPatchedSources(async () => readings.run({ found, skewMs }, body))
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

/** Records that the monitored code called a clock or random function, and returns the clock offset to apply, in ms. */
function recordUse(what: string): number {
  const reading = readings.getStore()
  reading?.found.add(what)
  return reading?.skewMs ?? 0
}

function replaceMethod({ owner, name, what, givesMs = false }: Source): () => void {
  const original = (owner as Record<string, Callable>)[name] as Callable
  const watched = function (this: unknown, ...args: unknown[]): unknown {
    const skewMs = recordUse(what)
    const given = original.apply(this, args)
    return givesMs ? (given as number) + skewMs : given
  }
  // Copy the function's properties, such as process.hrtime.bigint.
  return replace(owner, name, Object.assign(watched, original))
}

/** `new Date(0)` and `Date.UTC(…)` are pure; `new Date()` and `Date()` are not. */
function replaceDate(): () => void {
  const Original = Date
  const watched = new Proxy(Date, {
    construct: (target, args, newTarget): object => {
      if (args.length > 0) return Reflect.construct(target, args, newTarget) as object
      const skewMs = recordUse(`${WALL_CLOCK} (new Date())`)
      return Reflect.construct(target, skewMs === 0 ? [] : [new Original().getTime() + skewMs], newTarget) as object
    },
    apply: (): unknown => String(new Original(new Original().getTime() + recordUse(`${WALL_CLOCK} (Date())`))),
  })
  return replace(globalThis, 'Date', watched)
}

/** Replaces a property and returns a function that restores it. A no-op on a frozen object. */
function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name)
  const isDone = Reflect.defineProperty(owner, name, { configurable: true, writable: true, enumerable: false, value })
  return () => {
    if (!isDone) return
    if (before === undefined) Reflect.deleteProperty(owner, name)
    else Reflect.defineProperty(owner, name, before)
  }
}
