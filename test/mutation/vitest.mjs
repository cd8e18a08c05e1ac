// A substitute for the parts of Vitest that the tests use, built on Vitest's own `expect`. Vitest reloads all modules for each run;
// here the tests are loaded once, and running a test is a function call.
import { readFileSync } from 'node:fs'
import { format } from 'node:util'
import { ASYMMETRIC_MATCHERS_OBJECT, chai, JestAsymmetricMatchers, JestChaiExpect } from '@vitest/expect'

chai.use(JestChaiExpect)
chai.use(JestAsymmetricMatchers)
chai.Assertion.addMethod('toMatchFileSnapshot', function (path) {
  this.equal(readFileSync(path, 'utf8'))
})
export const expect = Object.assign((...about) => chai.expect(...about), chai.expect)
Object.assign(expect, globalThis[ASYMMETRIC_MATCHERS_OBJECT])

/** All tests by their id: `{ id, name, fileName, startPosition, body }`. */
export const tests = new Map()
const groups = []
let file
/** The `beforeEach` hooks for the tests that are declared from now on. */
let preparations = []

/** Finds the function among the arguments after a title. Options, such as tags, and a timeout are ignored. */
const bodyOf = (args) => args.find((argument) => typeof argument === 'function')

const argumentsOf = (testCase) => (Array.isArray(testCase) ? testCase : [testCase])

/** Loads the tests of a file. */
export async function load(url, fileName) {
  file = fileName
  preparations = []
  await import(url)
}

export function describe(name, ...rest) {
  const body = bodyOf(rest)
  const outer = preparations
  groups.push(name)
  body()
  groups.pop()
  preparations = outer
}
describe.each =
  (cases) =>
  (title, ...rest) => {
    const body = bodyOf(rest)
    for (const [number, one] of cases.entries()) describe(`${title} #${number}`, () => body(...argumentsOf(one)))
  }

/** `prepare` must be synchronous, and declared before its tests. */
export function beforeEach(prepare) {
  preparations = [...preparations, prepare]
}

let cleanups = []

export function onTestFinished(cleanup) {
  cleanups.push(cleanup)
}

/** Runs the last test's `onTestFinished` hooks. The runner calls this, because an interrupted test skips its `finally` blocks. */
export async function finishTest() {
  const due = cleanups.reverse()
  cleanups = []
  for (const cleanup of due) await cleanup()
}

export function it(title, ...rest) {
  const check = bodyOf(rest)
  const own = preparations
  const body = () => {
    for (const prepare of own) prepare()
    return check()
  }
  const id = String(tests.size)
  const name = [file, ...groups, title].join(' > ')
  tests.set(id, { id, name, fileName: file, startPosition: whereCalled(), body })
}
it.each =
  (cases) =>
  (title, ...rest) => {
    const body = bodyOf(rest)
    // Run only the first seed of a randomized test: each seed is slow, and further seeds kill few additional mutants.
    const judging = title.includes('seed') ? cases.slice(0, 1) : cases
    for (const [number, one] of judging.entries()) {
      const values = argumentsOf(one)
      it(`${format(title, ...values)} #${number}`, () => body(...values))
    }
  }

export const test = Object.assign((...args) => it(...args), { each: it.each })

/** Returns the position of the test's declaration, which Stryker uses to detect the tests that changed since the last run. */
function whereCalled() {
  const line = new Error().stack.split('\n').find((line) => line.includes(file))
  const [, row, column] = /:(\d+):(\d+)\)?$/.exec(line)
  return { line: Number(row), column: Number(column) }
}
