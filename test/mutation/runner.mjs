// The test runner that judges mutants, a plugin of StrykerJS. It loads code and tests once and then only switches mutants:
// vitest loads everything again for each, which took most of the time. The tests that kill most come first, the first failure
// ends a mutant, and a loop that never ends is stopped within this process.
import { globSync } from 'node:fs'
import { basename, join, resolve, sep } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Script } from 'node:vm'
import { AREAS } from './areas.mjs'
import { isChosen } from './choice.mjs'
import * as mutants from './mutants.mjs'
import { loadSourcesOf } from './sources.mjs'

/**
 * A test that runs more expressions of the area than that judges only the file that it is named after: `X.test.ts` the mutants of
 * `X.ts`. Each survivor would have to wait for some 25 such tests, which take longer than the 900 others.
 */
const LONG_TEST = 4_000_000

/** Without a mutant every test ends long before. */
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

  /** Mutants are switched on only after loading, so there is nothing to reload. Stryker would start a new process for it. */
  capabilities() {
    return { reloadEnvironment: true }
  }

  async init() {
    const folder = process.cwd()
    loadSourcesOf(folder)
    const { load, tests } = await import('vitest')
    mutants.count()
    await import(pathToFileURL(resolve(folder, 'test/support/same-inputs.ts')))
    for (const file of globSync(this.#area.judges, { exclude: this.#area.leftOut }).sort()) {
      await load(pathToFileURL(join(folder, file)).href, file)
    }
    this.#tests = tests
    this.#static = mutants.counted()
  }

  /** Runs all tests without a mutant, and says which of them reach which mutant. */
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
    // Without the mutant it must pass again, or an earlier mutant has left something: then a new process judges this one.
    if (this.#judged++ > 0 && (await run(killer, MINUTE_MS)) !== undefined) {
      throw new Error('mutants left something behind')
    }
    if (mutants.isEndless() || failure.code === ENDLESS) return { status: 'timeout', reason: String(failure) }
    killer.kills = (killer.kills ?? 0) + 1
    return { status: 'killed', killedBy: [killer.id], failureMessage: String(failure), nrOfTests }
  }
}

/** How often the test ran the code of each mutant that it judges. */
function judgedBy({ fileName }, counted) {
  const runs = Object.entries(counted)
  if (runs.reduce((sum, [, times]) => sum + times, 0) <= LONG_TEST) return counted
  return Object.fromEntries(runs.filter(([id]) => mutants.places.get(id) === basename(fileName, '.test.ts')))
}

/** The first of the tests that fails. What takes twenty times as long as without a mutant, and 300 ms, never ends. */
async function judge(tests, activate) {
  activate()
  for (const [passed, test] of tests.entries()) {
    const before = process.cpuUsage()
    let failure = await run(test, 300 + 20 * (test.ms ?? 0))
    test.lastMs = msSince(before)
    if (failure?.code === ENDLESS && test.ms === undefined) {
      // Only the process of the dry run knows how long each test takes.
      mutants.deactivate()
      const alone = process.cpuUsage()
      await run(test, MINUTE_MS)
      test.ms = msSince(alone)
      activate()
      failure = await run(test, 300 + 20 * test.ms)
    }
    if (failure !== undefined) return { killer: test, failure, nrOfTests: passed + 1 }
  }
  return { nrOfTests: tests.length }
}

/** The time for which this process has used the processor since then. */
function msSince(before) {
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
}

/** How likely it kills the next mutant for the time it takes. */
const worth = ({ kills = 0, ms = 1, lastMs = ms }) => (kills + 0.2) / (lastMs + 0.2)

/** Why the test failed, `undefined` when it passed. It never ends when it uses the processor for longer than `patienceMs`. */
async function run(test, patienceMs, waitMs = patienceMs) {
  const before = process.cpuUsage()
  try {
    globalThis.__judge__ = test.body
    await call.runInThisContext({ timeout: Math.ceil(waitMs) })
    return undefined
  } catch (failure) {
    // Others kept the processor busy: that says nothing about the test.
    if (failure?.code === ENDLESS && msSince(before) < 0.9 * patienceMs) return run(test, patienceMs, 4 * waitMs)
    return failure ?? new Error('nothing was thrown')
  }
}

const factory = Object.assign((options) => new Runner(options.loadedOnce), { inject: ['options'] })

export const strykerPlugins = [{ kind: 'TestRunner', name: 'loaded-once', factory }]
