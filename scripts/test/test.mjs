// `npm test`: all tests but the long ones, which `npm run test:long` runs, with a line for each group. With a path or `-t NAME` it
// runs what fits, the long ones too, and prints as vitest does. Takes every option of `vitest run`.
import { fileURLToPath } from 'node:url'
import { parseCLI } from 'vitest/node'

const args = process.argv.slice(2)
const { filter, options } = parseCLI(['vitest', 'run', ...args])
const isChosen = filter.length > 0 || options.testNamePattern !== undefined || options.project !== undefined
process.argv.splice(2, args.length, 'run', ...(isChosen ? [] : defaults()), ...args)
await import('../../node_modules/vitest/vitest.mjs')

function defaults() {
  const reporters = [fileURLToPath(new URL('test-reporter.mjs', import.meta.url))]
  // Vitest adds this one only where no reporter is named.
  if (process.env.GITHUB_ACTIONS === 'true') reporters.push('github-actions')
  return ['--project=!long', ...(options.reporter === undefined ? reporters.map((name) => `--reporter=${name}`) : [])]
}
