// Runs the previous release's tests that use only public entry points against the working tree's build.
// Usage: node scripts/compat/old-tests.mjs [--list] [PART_OF_A_PATH...]
import { spawnSync } from 'node:child_process'
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { extractRevision, hasRevision, PREVIOUS_RELEASE, ROOT } from '../../test/integration/upgrade/release.mjs'
import { faultsOf } from './old-tests/check-exclusions.mjs'
import { EXCLUSIONS } from './old-tests/exclusions.mjs'
import { publicTests } from './old-tests/public-tests.mjs'

const { values, positionals } = parseArgs({ allowPositionals: true, options: { list: { type: 'boolean' } } })
exitUnlessCloned()

// Inside the clone, the tests find its node_modules without a link. Node.js sometimes leaves a link unresolved, and then
// loads a dependency twice.
mkdirSync(join(ROOT, 'data'), { recursive: true })
const checkout = mkdtempSync(join(ROOT, 'data', 'old-tests-'))
try {
  extractRevision(PREVIOUS_RELEASE, { folder: checkout, paths: ['package.json', 'tsconfig.base.json', 'test'] })
  const files = selectTests()
  if (values.list) console.log(files.join('\n'))
  else if (!runTests(files)) {
    const advice = 'Keep the old behavior working, or add an upgrade step and name it in old-tests/exclusions.mjs.'
    console.error(`Tests of ${PREVIOUS_RELEASE} fail on today's build. ${advice}`)
    process.exitCode = 1
  }
} finally {
  rmSync(checkout, { recursive: true, force: true })
}

/** Ends the process if a shallow clone lacks the release: with a failure in CI, and with a logged skip elsewhere. */
function exitUnlessCloned() {
  if (hasRevision(PREVIOUS_RELEASE)) return
  const isCi = process.env.CI === 'true'
  const cause = `this clone lacks ${PREVIOUS_RELEASE}, so nothing was checked`
  console.error(`${isCi ? 'FAILED' : 'SKIPPED'}: ${cause}. Run \`git fetch --unshallow\`.`)
  process.exit(isCi ? 1 : 0)
}

function selectTests() {
  const candidates = publicTests(checkout)
  const faults = faultsOf(EXCLUSIONS, {
    changelog: readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8'),
    sources: new Map(candidates.map((file) => [file, readFileSync(join(checkout, file), 'utf8')])),
  })
  if (faults.length > 0) throw new Error(faults.join('\n'))
  const files = candidates.filter((file) => positionals.length === 0 || positionals.some((part) => file.includes(part)))
  if (files.length === 0) throw new Error(`No test of ${PREVIOUS_RELEASE} is selected. --list prints the choices.`)
  return files
}

function runTests(files) {
  // With these, the programs that tests start get today's build too, whether they import it by name or by path.
  copyFileSync(join(ROOT, 'package.json'), join(checkout, 'package.json'))
  cpSync(join(ROOT, 'dist'), join(checkout, 'dist'), { recursive: true })
  writeFileSync(join(checkout, 'selected.json'), JSON.stringify(files))
  console.log(`Running ${files.length} test files of ${PREVIOUS_RELEASE} on today's build`)
  for (const { step, file, titles } of EXCLUSIONS.filter(({ file }) => files.includes(file))) {
    console.log(`Excluding ${titles.length} of the tests in ${file}, for the upgrade step "${step}"`)
  }
  const vitest = join(ROOT, 'node_modules/vitest/vitest.mjs')
  const config = fileURLToPath(new URL('./old-tests/vitest.config.mjs', import.meta.url))
  return (
    spawnSync(process.execPath, [vitest, 'run', '--config', config], { cwd: checkout, stdio: 'inherit' }).status === 0
  )
}
