// Output and exit code of `npm test`, on small sample test trees.
import { spawnSync } from 'node:child_process'
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const PROGRAM = fileURLToPath(new URL('../../../scripts/test/test.mjs', import.meta.url))
const CONFIG = "export default { test: { name: 'quick', globals: true, isolate: false, tags: [{ name: 'slow' }] } }"
const PASSING = "test('passes', () => {})"
const WITH_SKIP = `${PASSING}; test.skip('needs a tool', () => {})`
const TEST_SIZE = fileURLToPath(new URL('../../support/test-size.ts', import.meta.url))
const WITH_SLOW = {
  'test/paper/a.test.js': `${PASSING}; test('is slow', { tags: 'slow' }, () => expect.fail('the slow test ran'))`,
}
// Vitest would take the tag for this file's own, if it stood here in one piece.
const MODULE_TAG = ['//', '@module-tag', 'slow'].join(' ')
const WITH_SLOW_FILE = {
  'test/paper/a.test.ts': PASSING,
  'test/paper/b.test.ts': `${MODULE_TAG}\nthrow new Error('the slow file was loaded')`,
}
const WITH_LISTED = {
  'test/full-size-only.txt': '# A comment.\ntest/paper/b.long.test.ts  takes a minute\n',
  'test/paper/b.long.test.ts': "test('is listed', () => expect.fail('the listed file ran'))",
}

function npmTest(
  files: Readonly<Record<string, string>>,
  ...args: string[]
): { status: number | null; printed: string } {
  const tree = realpathSync(tempDirectory('reporter-test-'))
  for (const [name, text] of Object.entries({ 'test/full-size-only.txt': '', ...files, 'vitest.config.mjs': CONFIG })) {
    mkdirSync(dirname(join(tree, name)), { recursive: true })
    writeFileSync(join(tree, name), text)
  }
  const env = {
    ...process.env,
    NO_COLOR: '1',
    FORCE_COLOR: undefined,
    GITHUB_ACTIONS: undefined,
    TEST_SIZE: undefined,
    UPDATE_DURATIONS: undefined,
  }
  const options = { cwd: tree, env, encoding: 'utf8' } as const
  const { status, stdout, stderr } = spawnSync(process.execPath, [PROGRAM, '--maxWorkers=1', ...args], options)
  return { status, printed: stdout + stderr }
}

describe('npm test', () => {
  it('npm test prints one line per group of test files, the reasons for skipped tests and the totals, but not the console output of passing tests', () => {
    const { status, printed } = npmTest({
      'examples/shop/test/unit/cart/a.test.js': PASSING,
      'test/integration/deploy/a.test.js': "console.log('skipped: no tool'); test.skip('needs a tool', () => {})",
      'test/unit/core/a.test.js': PASSING,
      'test/unit/core/log/b.test.js':
        "test('is loud', () => { console.log('noise'); console.error('noise'); process.emitWarning('noise') })",
    })
    const lines = printed.split('\n').map((line) => line.trim().replace(/ +/g, ' '))
    const timeless = lines.filter((line) => !/^(RUN|Start at|Duration|$)/.test(line))
    expect(timeless.map((line) => line.replace(/ [\d.]+ s\b/, '')).toSorted()).toEqual([
      'Test Files 3 passed | 1 skipped (4)',
      'Tests 3 passed | 1 skipped (4)',
      'skipped: no tool',
      '✓ integration 1 file 1 test 1 skipped',
      '✓ shop/unit 1 file 1 test',
      '✓ unit/core 2 files 2 tests',
    ])
    expect(status).toBe(0)
  })

  it('npm test leaves out slow tests, counts them, and ends with the commands that run them', () => {
    const { status, printed } = npmTest(WITH_SLOW)
    expect(printed).toMatch(/✓ paper .* 2 tests .* 1 slow\n/)
    expect(printed).toMatch(
      /Skipped as slow: 1 test and 0 whole files\. .*\n +npm test -- --tagsFilter=slow .*\n.*\n +npm run test:all .*\n$/,
    )
    expect(status).toBe(0)
  })

  it("npm test counts a file that is slow as a whole, and doesn't load it", () => {
    const { status, printed } = npmTest(WITH_SLOW_FILE)
    expect(printed).toContain('Skipped as slow: 0 tests and 1 whole file.')
    expect(status).toBe(0)
  })

  it.each(['--size=standard', '--tagsFilter=slow'])(
    'npm test -- %s loads a file that is slow as a whole',
    (argument) => {
      const { status, printed } = npmTest(WITH_SLOW_FILE, argument)
      expect(printed).toContain('Error: the slow file was loaded')
      expect(status).toBe(1)
    },
  )

  it.each(['test/paper', '-t=slow', '--project=!long*', '--tagsFilter=slow'])(
    'npm test -- %s runs slow tests',
    (argument) => {
      const { status, printed } = npmTest(WITH_SLOW, argument)
      expect(printed).toContain('AssertionError: the slow test ran')
      expect(printed).not.toContain('Skipped as slow')
      expect(status).toBe(1)
    },
  )

  it.each([
    [[], 20],
    [['test/paper'], 50],
    [['--project=!long*'], 50],
    [['--size=standard'], 50],
    [['--size', 'full'], 100],
    [['--size=full', '--size=quick', 'test/paper'], 20],
  ])('with the arguments %j, a randomized test tries %i of its 100 inputs', (args, count) => {
    const text = `import { bySize } from ${JSON.stringify(TEST_SIZE)}
      test('samples', () => expect(bySize({ quick: 20, standard: 50, full: 100 })).toBe(${count}))`
    const { status, printed } = npmTest({ 'test/paper/a.test.js': text }, ...args)
    expect(status, printed).toBe(0)
  })

  it('npm test at the standard size ends with the files that have skipped tests, and counts the files left to the full size', () => {
    const { status, printed } = npmTest({ ...WITH_LISTED, 'test/paper/a.test.js': WITH_SKIP }, '--size=standard')
    expect(printed).toMatch(
      /\nskipped: 1 test in test\/paper\/a\.test\.js\ntest files: 1 run, 1 of them with skipped tests; 1 left to the full size .*\n$/,
    )
    expect(status).toBe(0)
  })

  it.each(['--size=full', 'test/paper'])(
    'npm test -- %s runs the files that the standard size leaves out',
    (argument) => {
      const { status, printed } = npmTest(WITH_LISTED, argument)
      expect(printed).toContain('AssertionError: the listed file ran')
      expect(status).toBe(1)
    },
  )

  it.each([
    ['test/paper/renamed.long.test.ts  takes a minute', 'which is not a long test file'],
    ['test/paper/b.long.test.ts', 'gives no reason for test/paper/b.long.test.ts'],
  ])("npm test at the standard size refuses the line '%s' in the list of full-size files", (line, message) => {
    const { status, printed } = npmTest({ ...WITH_LISTED, 'test/full-size-only.txt': line }, '--size=standard')
    expect(printed).toContain(message)
    expect(status).toBe(1)
  })

  it.each([
    [
      'a failing test with its output',
      "test('adds', () => { console.log('said'); process.stderr.write('raw'); expect(1 + 1).toBe(3) })",
      [/✗ paper .* 1 failed/, /a\.test\.js > adds\nsaid/, /stderr of this run:\nraw/, /expected 2 to be 3/],
    ],
    ['a file that does not load', "import './missing.js'", [/✗ paper /, /FAIL .*a\.test\.js[^]*missing\.js/]],
    [
      'an unhandled error',
      "test('passes', () => new Promise((done) => { Promise.reject(new Error('astray')); setImmediate(done) }))",
      [/Unhandled Rejection[^]*Error: astray/, /Errors +1 error/],
    ],
  ])('npm test fails and reports %s', (_, text, shown) => {
    const { status, printed } = npmTest({ 'test/paper/a.test.js': text })
    for (const pattern of shown) expect(printed).toMatch(pattern)
    expect(status).toBe(1)
  })
})
