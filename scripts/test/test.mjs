// `npm test`: runs the tests of one size, and prints one line per group. `--size=quick|standard|full` or TEST_SIZE chooses
// the size, which test/README.md describes. It is `quick`, or `standard` if an argument selects tests. With a path,
// `-t NAME` or `--project`, all matching files run, with Vitest's normal output. Accepts every option of `vitest run`.
import { fileURLToPath } from 'node:url'
import { parseCLI } from 'vitest/node'
import { fullSizeOnlyFiles } from './full-size-only.mjs'
import { slowFiles } from './slow-files.mjs'

const SIZE_OPTION = /^--size(?:=|$)/

const { size: givenSize, args } = takeSize(process.argv.slice(2))
const { filter, options } = parseCLI(['vitest', 'run', ...args])
const isChosen = filter.length > 0 || options.testNamePattern !== undefined || options.project !== undefined
const size = givenSize || (isChosen || options.tagsFilter !== undefined ? 'standard' : 'quick')
process.env.TEST_SIZE = size
// `--changed` follows the imports of the sources.
if (options.changed === undefined) process.env.TEST_COMPILED ??= '1'
const skipsSlow = size === 'quick' && options.tagsFilter === undefined
const tags = skipsSlow ? ['--tagsFilter=!slow'] : []
process.argv.splice(
  2,
  Number.POSITIVE_INFINITY,
  'run',
  ...tags,
  ...(isChosen ? [] : [...files(), ...reporters()]),
  ...args,
)
await import('../../node_modules/vitest/vitest.mjs')

/** Separates the size from Vitest's arguments. The last `--size` counts, so that a user can override that of a script. */
function takeSize(words) {
  const others = []
  let size = process.env.TEST_SIZE
  for (let at = 0; at < words.length; at++) {
    if (!SIZE_OPTION.test(words[at])) others.push(words[at])
    else size = words[at] === '--size' ? (words[++at] ?? 'missing') : words[at].replace(SIZE_OPTION, '')
  }
  return { size, args: others }
}

/** Returns the arguments that leave out the files which this size doesn't run. */
function files() {
  if (skipsSlow) return ['--project=!long*', ...slowFiles().map(exclusionOf)]
  if (!givenSize || size === 'quick') return ['--project=!long*']
  return size === 'standard' ? fullSizeOnlyFiles().map(exclusionOf) : []
}

function exclusionOf(file) {
  return `--exclude=${file}`
}

function reporters() {
  if (options.reporter !== undefined) return []
  const names = [fileURLToPath(new URL('test-reporter.mjs', import.meta.url))]
  // Vitest adds this reporter automatically only if no reporter is specified.
  if (process.env.GITHUB_ACTIONS === 'true') names.push('github-actions')
  return names.map((name) => `--reporter=${name}`)
}
