// The framework of the published conformance suites: named cases that run under any test runner or standalone, plus a
// few assertions, so that a suite needs no test library. It is independent of what is tested.
import { checkFunction } from '../../base/option-checks.js'
import { isRaftError, type RaftErrorCode, textOf } from '../../base/errors.js'
import { isBytes } from '../../base/values.js'

/** vitest's or node:test's `test`. */
export type Run = (name: string, body: () => Promise<void>) => unknown

/** How a suite creates, restarts and removes the stores that it tests. One factory object serves one case. */
export interface StoreFactory<S> {
  /** Creates a new, empty store. The suite calls `open` if the interface has one. */
  create(): Promise<S>
  /**
   * Returns a store with the data that the previous one left, as after a restart: either a new object on the same
   * storage, or the same object again. The suite has already closed the previous store, or called `crash`.
   */
  reopen(): Promise<S>
  /**
   * Abandons the current store without closing it, as a power loss would, and drops any data that was not durable. The
   * suite never touches that store again. If omitted, only clean restarts are tested.
   */
  crash?(): Promise<void>
  /** Deletes the store's data after the test case, even if the case failed. */
  destroy?(): Promise<void>
}

/** One rule of a contract. `name` describes the behaviour in one sentence. */
export interface ConformanceCase<Subject> {
  readonly name: string
  readonly body: (subject: Subject) => Promise<void>
}

/**
 * Validates a suite's arguments first, so that a wrong call isn't mistaken for a contract violation.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function checkSuite(factory: unknown, run: unknown): void {
  checkFunction('factory', factory, 'a function that makes what is tested')
  if (run !== undefined) checkFunction('run', run, 'test of vitest or node:test, or nothing')
}

/**
 * Runs each conformance case on a fresh fixture. If a test runner's `run` function is given, the cases are registered
 * with it; otherwise they run sequentially until the first failure.
 */
export async function runCases<Subject>(options: {
  readonly title: string
  readonly cases: readonly ConformanceCase<Subject>[]
  /** Creates the fixture for one test case, and a cleanup function that runs afterwards even if the case fails. */
  readonly prepare: () => { readonly subject: Subject; readonly finish: () => Promise<void> }
  readonly run: Run | undefined
  /** Whether a runner reports only the first failure. That suits cases that are ordered by the clarity of their messages. */
  readonly skipsAfterFailure?: boolean
}): Promise<void> {
  const { title, cases, prepare, run, skipsAfterFailure = false } = options
  const attempts: Attempt[] = []
  for (const { name, body } of cases) {
    const test = async () => {
      const { subject, finish } = prepare()
      try {
        await body(subject)
      } finally {
        await finish()
      }
    }
    if (run !== undefined) {
      // Don't await `run`: vitest returns undefined, and node:test returns a promise that settles only when the whole
      // test file is done.
      run(`${title}: ${name}`, skipsAfterFailure ? skippable(name, test, attempts) : test)
      continue
    }
    await test().catch((error: unknown) => {
      const reason = textOf(error)
      throw new Error(`${title}: ${name}: ${reason}`, { cause: error })
    })
  }
}

/** The latest run of a case. A retry replaces it, so that a case that passes in the end holds no other back. */
interface Attempt {
  readonly name: string
  hasFailed: boolean
  ended?: Promise<unknown>
}

/** The part of a runner's test context that skips the running test. It throws in vitest and Mocha, but not in node:test. */
type Skipper = { readonly skip?: () => void } | undefined

/**
 * Adds a case to `attempts`, and returns a test that is skipped if an earlier case in that list has failed. Later cases
 * don't count, so that a shuffled run still shows the clearest message. If the runner can't skip, as in Jest, the case
 * runs, because it would otherwise count as passed.
 */
function skippable(name: string, test: () => Promise<void>, attempts: Attempt[]): () => Promise<void> {
  const earlier = [...attempts]
  const attempt: Attempt = { name, hasFailed: false }
  attempts.push(attempt)
  const firstFailed = (): Attempt | undefined => earlier.find(({ hasFailed }) => hasFailed)
  return async function (this: Skipper) {
    // Declare no parameter: Jest and Mocha would take it for a callback, and vitest for fixtures.
    const context = [arguments[0] as Skipper, this].find((each) => typeof each?.skip === 'function')
    if (context !== undefined && firstFailed() !== undefined) return context.skip?.()
    attempt.hasFailed = false
    const running = test()
    attempt.ended = running.catch(() => (attempt.hasFailed = true))
    await running.catch(async (error: unknown) => {
      // In a concurrent run, an earlier case may still be shrinking its counterexample.
      for (const { ended } of earlier) await ended
      const first = firstFailed()
      if (first === undefined) throw error
      if (context === undefined) throw new Error(`fix the failure of '${first.name}' first`)
      context.skip?.()
    })
  }
}

/** Throws unless `condition` holds. `message` says what was expected and what was found. */
export function expectThat(condition: boolean, message: string): void {
  if (!condition) throw new Error(message)
}

/** Throws unless both are structurally equal. An undefined property counts as a missing one. */
export function expectEqual(actual: unknown, expected: unknown, what: string): void {
  const found = print(actual)
  const wanted = print(expected)
  expectThat(found === wanted, `${what}: expected ${wanted}, found ${found}`)
}

/** Throws unless the promise rejects with a RaftError of one of these codes. */
export async function expectRejection(
  promise: Promise<unknown>,
  what: string,
  ...codes: readonly RaftErrorCode[]
): Promise<void> {
  const wanted = codes.join(' or ')
  let value: unknown
  try {
    value = await promise
  } catch (error) {
    const found = isRaftError(error) ? error.code : `'${String(error)}'`
    expectThat(isRaftError(error, ...codes), `${what}: expected a rejection with ${wanted}, it was ${found}`)
    return
  }
  throw new Error(`${what}: expected a rejection with ${wanted}, it resolved with ${print(value)}`)
}

/** Maximum number of characters of a value printed in an error message. */
const MAX_PRINTED = 2000

function print(value: unknown): string {
  const text = canonical(value)
  return text.length <= MAX_PRINTED ? text : `${text.slice(0, MAX_PRINTED)}… (${text.length} characters, ${hash(text)})`
}

/** Returns the same text for equal values, regardless of key order. */
export function canonical(value: unknown): string {
  if (isBytes(value)) return `bytes(${Array.from(value, (byte) => byte.toString(16).padStart(2, '0')).join('')})`
  if (Array.isArray(value)) return `[${value.map(canonical).join(', ')}]`
  if (typeof value !== 'object' || value === null) {
    return Object.is(value, -0) ? '-0' : (JSON.stringify(value) ?? 'undefined')
  }
  const fields = Object.entries(value).filter(([, field]) => field !== undefined)
  const sorted = fields.sort(([a], [b]) => (a < b ? -1 : 1))
  return `{${sorted.map(([name, field]) => `${name}: ${canonical(field)}`).join(', ')}}`
}

/** Returns a short hash of the text, so that two values truncated in an error message can still be told apart. */
function hash(text: string): string {
  let mixed = 0x811c9dc5
  for (let at = 0; at < text.length; at++) mixed = Math.imul(mixed ^ text.charCodeAt(at), 0x01000193) >>> 0
  return mixed.toString(16)
}
