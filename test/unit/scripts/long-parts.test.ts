// How `.ci/run` splits the long tests into parts, and which of them it runs.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { longTestsOf, PART_COUNT, runParts } from '../../../scripts/test/long-parts.mjs'
import { tempDirectory } from '../../support/temp-directory.js'

const LONG = [
  'examples/kv/test/one.long.test.ts',
  ...Array.from({ length: 3 * PART_COUNT }, (_, at) => `test/unit/${at}.long.test.ts`),
]

function repository(everyCommit: string): string {
  const root = tempDirectory('helios-parts-')
  for (const file of [
    ...LONG,
    'test/quick.test.ts',
    'examples/kv/node_modules/x/y.long.test.ts',
    '.ci/every-commit.txt',
  ]) {
    mkdirSync(dirname(join(root, file)), { recursive: true })
    writeFileSync(join(root, file), everyCommit)
  }
  return root
}

test('every long test file runs either on every commit or in exactly one part, and the parts are equally large', () => {
  const { everyCommit, parts } = longTestsOf(repository('test/unit/7.long.test.ts\r\n'))
  expect(everyCommit).toEqual(['test/unit/7.long.test.ts'])
  expect([...everyCommit, ...parts.flat()].sort()).toEqual(LONG.toSorted())
  expect(parts.map((files) => files.length)).toEqual(Array(PART_COUNT).fill(3))
})

test("the search for long test files doesn't follow the links of installed examples back to the root", () => {
  const root = repository('')
  for (const example of ['kv', 'lock']) {
    mkdirSync(join(root, 'examples', example, 'node_modules'), { recursive: true })
    symlinkSync(root, join(root, 'examples', example, 'node_modules/helios-raft'), 'junction')
  }
  expect(longTestsOf(root).parts.flat().sort()).toEqual(LONG.toSorted())
})

test('a name in every-commit.txt that is no long test file is refused', () => {
  expect(() => longTestsOf(repository('test/moved.long.test.ts\n'))).toThrow(
    'no long test file: test/moved.long.test.ts',
  )
})

test('all parts run in a cycle from the one that the commit selects, even after one has failed', () => {
  const outcomes = runParts(['a', 'b', 'c', 'd'], {
    commit: '000000aff',
    mayStart: () => true,
    run: (part) => part !== 4,
  })
  expect(outcomes).toEqual({ passed: [3, 1, 2], failed: [4], notReached: [] })
})

test('no part starts once the time is up, and the remaining parts are reported as not reached', () => {
  const started: number[] = []
  const run = (part: number) => started.push(part) > 0
  const outcomes = runParts(['a', 'b', 'c', 'd'], { commit: '0000001', mayStart: () => started.length < 2, run })
  expect(started).toEqual([2, 3])
  expect(outcomes).toEqual({ passed: [2, 3], failed: [], notReached: [4, 1] })
})
