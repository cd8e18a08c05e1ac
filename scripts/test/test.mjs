// `npm test`: runs all tests except the slow and the long ones, and prints one line per group. With a path, `-t NAME` or
// `--project`, it runs all matching tests, including slow and long ones, with Vitest's normal output. Accepts every
// option of `vitest run`.
import { fileURLToPath } from 'node:url'
import { parseCLI } from 'vitest/node'

const args = process.argv.slice(2)
const { filter, options } = parseCLI(['vitest', 'run', ...args])
const isChosen = filter.length > 0 || options.testNamePattern !== undefined || options.project !== undefined
// `--changed` follows the imports of the sources.
if (options.changed === undefined) process.env.TEST_COMPILED ??= '1'
process.argv.splice(2, args.length, 'run', ...(isChosen ? [] : defaults()), ...args)
await import('../../node_modules/vitest/vitest.mjs')

function defaults() {
  const reporters = [fileURLToPath(new URL('test-reporter.mjs', import.meta.url))]
  // Vitest adds this reporter automatically only if no reporter is specified.
  if (process.env.GITHUB_ACTIONS === 'true') reporters.push('github-actions')
  return [
    '--project=!long*',
    ...(options.tagsFilter === undefined ? ['--tagsFilter=!slow'] : []),
    ...(options.reporter === undefined ? reporters.map((name) => `--reporter=${name}`) : []),
  ]
}
