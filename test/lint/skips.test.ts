// A test may be skipped only through `has()`, which fails in CI if the facility is missing, or for a reason listed here.
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { pathsBelow } from '../support/paths.js'

const ROOT = new URL('../../', import.meta.url)
/** These files quote skips. */
const EXEMPT = [
  'test/lint/skips.test.ts',
  'test/lint/test-titles.test.ts',
  'test/unit/scripts/test-reporter.long.test.ts',
]
/** Matches a skip's line from its start. */
const SKIP = /(?:\.(?:runIf|skipIf|skip|todo)\b|(?<![.\w])skip\((?!\) \{)).*/g
const THROUGH_HAS = /^(?:\.runIf\(has\('\w+'\)(?: && has\('\w+'\))*\)|skip\(!has\(\w+\)\))/

/** The skips that don't depend on what the machine lacks, by the text with which they begin. */
const OTHER_SKIPS = [
  // The size of the run, and the settings of `.ci/run --long` and `npm run bullmq`.
  '.runIf(bySize(',
  '.runIf(isEnabled(',
  ".runIf(has('redisServer') && !isOtherRelease)",
  // has() decides the list.
  'skip(LEFT_OUT.includes(what))',
  // The behaviour doesn't exist in some Node.js releases.
  'skip(probe.rows("SELECT 1 FROM pragma_module_list',
]

it('every test that needs something of the machine is skipped only through has()', { tags: 'slow' }, () => {
  const files = ['test', 'examples/atlas-kv/test']
    .flatMap((folder) => pathsBelow(new URL(folder, ROOT)).map((path) => `${folder}/${path}`))
    .filter((file) => /(?:\.test|-tests)\.ts$/.test(file) && !EXEMPT.includes(file))
  const faults = files.flatMap((file) =>
    unguardedSkipsIn(readFileSync(new URL(file, ROOT), 'utf8')).map((skip) => `${file}: ${skip}`),
  )
  expect(files).not.toEqual([])
  expect(faults, "add the probe to test/support/facilities.ts, and write runIf(has('NAME'))").toEqual([])
})

it.each([
  "it.skipIf(process.platform === 'win32')('a', () => {})",
  "describe.runIf(canMount)('a', () => {})",
  "it.runIf(has('linux') && existsSync(PROGRAM))('a', () => {})",
  "it.skip('a', () => {})",
  "if (status !== 0) skip('needs unshare')",
])('the check of skips reports %s', (source) => {
  expect(unguardedSkipsIn(source)).toHaveLength(1)
})

function unguardedSkipsIn(source: string): readonly string[] {
  const skips = source.match(SKIP) ?? []
  return skips.filter((skip) => !THROUGH_HAS.test(skip) && !OTHER_SKIPS.some((start) => skip.startsWith(start)))
}
