// A test runner plugin for StrykerJS. It loads the code and the tests once, and then only switches mutants, whereas Vitest would
// spend most of its time reloading them. The most effective tests run first, the first failure kills a mutant, and an endless loop
// is interrupted without restarting the process.
import { globSync } from 'node:fs'
import { basename, join, resolve, sep } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Script } from 'node:vm'
import { AREAS } from './areas.mjs'
import { isChosen } from './choice.mjs'
import * as mutants from './mutants.mjs'
import { ENDLESS_LOOP } from './score.mjs'
import { loadSourcesOf } from './sources.mjs'
import { finishTest, load, tests as loadedTests } from './vitest.mjs'

/**
 * A test that executes more mutable expressions than this runs only against its own file's mutants: `X.test.ts` against those of
 * `X.ts`. Otherwise each surviving mutant would run about 25 such tests, which take longer than the other 900 together.
 */
const LONG_TEST = 4_000_000

/** Time limit for a test without an active mutant. Every test needs far less. */
const MINUTE_MS = 60_000

const ENDLESS = 'ERR_SCRIPT_EXECUTION_TIMEOUT'

const call = new Script('globalThis.__judge__()')

class Runner {
  #tests = new Map()
  #static = {}
  #judged = 0
  #area
  #choice

  constructor({ area, choice }) {
    this.#area = AREAS[area]
    this.#choice = choice
  }

  /** Claims to reload, so that Stryker doesn't restart the process. Mutants are activated after loading, so no reload is needed. */
  capabilities() {
    return { reloadEnvironment: true }
  }

  async init() {
    const folder = process.cwd()
    loadSourcesOf(folder)
    mutants.count()
    await import(pathToFileURL(resolve(folder, 'test/support/same-inputs.ts')))
    const stale = [...this.#area.judges, ...this.#area.leftOut].find((pattern) => globSync(pattern).length === 0)
    if (stale !== undefined) throw new Error(`no test file matches '${stale}': update test/mutation/areas.mjs`)
    for (const file of globSync(this.#area.judges, { exclude: this.#area.leftOut }).sort()) {
      await load(pathToFileURL(join(folder, file)).href, file)
    }
    this.#tests = loadedTests
    this.#static = mutants.counted()
  }

  /** Runs all tests without a mutant, and reports which tests cover which mutant. */
  async dryRun() {
    const perTest = {}
    const tests = []
    for (const test of this.#tests.values()) {
      mutants.count()
      const before = process.cpuUsage()
      const failure = await run(test, MINUTE_MS)
      test.ms = msSince(before)
      perTest[test.id] = judgedBy(test, mutants.counted())
      const { id, name, fileName, startPosition } = test
      const told = { id, name, fileName, startPosition, timeSpentMs: Math.ceil(test.ms) }
      tests.push(
        failure === undefined ? { ...told, status: 0 } : { ...told, status: 1, failureMessage: String(failure) },
      )
    }
    return { status: 'complete', tests, mutantCoverage: { static: this.#static, perTest } }
  }

  async mutantRun({ activeMutant, testFilter, hitLimit }) {
    const { id, fileName, location } = activeMutant
    const file = fileName.replaceAll(sep, '/').replace(/^.*\/src\//, 'src/')
    // Stryker has no status for "skipped". The score leaves these mutants out by the same rule.
    if (!isChosen(this.#choice, { id, file, line: location.start.line + 1 })) {
      return { status: 'error', errorMessage: 'not chosen' }
    }
    const tests = (testFilter ?? [...this.#tests.keys()]).map((id) => this.#tests.get(id))
    tests.sort((a, b) => worth(b) - worth(a))
    const activate = () => mutants.activate(activeMutant.id, hitLimit)
    const { killer, failure, nrOfTests } = await judge(tests, activate)
    mutants.deactivate()
    if (killer === undefined) return { status: 'survived', nrOfTests }
    // The test must pass without the mutant. If not, an earlier mutant corrupted shared state, and Stryker retries in a new process.
    if (this.#judged++ > 0 && (await run(killer, MINUTE_MS)) !== undefined) {
      throw new Error('an earlier mutant corrupted shared state')
    }
    if (mutants.isEndless() || failure.code === ENDLESS) return { status: 'timeout', reason: ENDLESS_LOOP }
    killer.kills = (killer.kills ?? 0) + 1
    return { status: 'killed', killedBy: [killer.id], failureMessage: String(failure), nrOfTests }
  }
}

/** Returns the execution counts of the mutants that this test should run against. */
function judgedBy({ fileName }, counted) {
  const runs = Object.entries(counted)
  if (runs.reduce((sum, [, times]) => sum + times, 0) <= LONG_TEST) return counted
  return Object.fromEntries(runs.filter(([id]) => mutants.places.get(id) === basename(fileName, '.test.ts')))
}

/** Runs the tests until one fails. A test counts as endless if it twice needs over twenty times its normal CPU time. */
async function judge(tests, activate) {
  activate()
  for (const [passed, test] of tests.entries()) {
    const before = process.cpuUsage()
    let failure = await run(test, 300 + 20 * (test.ms ?? 0))
    test.lastMs = msSince(before)
    if (failure?.code === ENDLESS) {
      // Garbage collection or a slower CPU may be the cause, and only the process of the dry run knows how long each test takes.
      mutants.deactivate()
      const alone = process.cpuUsage()
      await run(test, MINUTE_MS)
      test.ms = msSince(alone)
      activate()
      failure = await run(test, 1_000 + 20 * test.ms)
    }
    if (failure !== undefined) return { killer: test, failure, nrOfTests: passed + 1 }
  }
  return { nrOfTests: tests.length }
}

/** Returns the CPU time that this process has used since `before`, in milliseconds. */
function msSince(before) {
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
}

/** A test's priority: the mutants that it has killed, relative to its duration. */
const worth = ({ kills = 0, ms = 1, lastMs = ms }) => (kills + 0.2) / (lastMs + 0.2)

/** Returns the test's error, or `undefined` if it passed. The test times out after `cpuLimitMs` of CPU time. */
async function run(test, cpuLimitMs, waitMs = cpuLimitMs) {
  const before = process.cpuUsage()
  const failure = await runOnce(test, waitMs)
  // The timeout was caused by other processes using the CPU, so try again with more time.
  if (failure?.code === ENDLESS && msSince(before) < 0.9 * cpuLimitMs) return run(test, cpuLimitMs, 4 * waitMs)
  return failure
}

async function runOnce(test, waitMs) {
  try {
    globalThis.__judge__ = test.body
    await call.runInThisContext({ timeout: Math.ceil(waitMs) })
    return undefined
  } catch (failure) {
    return failure ?? new Error('nothing was thrown')
  } finally {
    await finishTest()
  }
}

const factory = Object.assign((options) => new Runner(options.loadedOnce), { inject: ['options'] })

export const strykerPlugins = [{ kind: 'TestRunner', name: 'loaded-once', factory }]
