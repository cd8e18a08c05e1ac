// `npm run mutation`: mutation testing, which measures how many small code changes the tests detect. The first run
// installs StrykerJS into test/mutation, so that it doesn't slow down a normal install.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { commandLine } from '../build/programs.mjs'
import { AREAS } from '../../test/mutation/areas.mjs'
import { changedLines } from '../../test/mutation/choice.mjs'
import { chosenMutants, isCaught, isUndecided, scoreLines, survivorLines } from '../../test/mutation/score.mjs'

const USAGE = `usage: npm run mutation -- [--area NAME] [--since COMMIT] [--sample PERCENT] [--seed S] [--concurrency N] [--force] [--smoke]
  --area NAME       core (src/core, the default) or state (src/cluster/state)
  --since COMMIT    only mutants that begin on a line that has changed since COMMIT
  --sample PERCENT  only a random part of the mutants (default 100)
  --seed S          draws another sample (default 1)
  --concurrency N   how many processes test mutants (default 2)
  --force           test all mutants again; otherwise the results for unchanged code and tests are kept
  --smoke           only checks that mutation testing works: runs all tests of the area, but mutates one small file`

const root = fileURLToPath(new URL('../..', import.meta.url))
const folder = join(root, 'test', 'mutation')
const stryker = join(folder, 'node_modules', '@stryker-mutator', 'core', 'bin', 'stryker.js')

function refuse(why) {
  console.error(`${why}\n${USAGE}`)
  process.exit(2)
}

function readOptions() {
  const text = (value) => ({ type: 'string', default: value })
  const flag = { type: 'boolean' }
  const flags = { force: flag, smoke: flag, help: flag, since: { type: 'string' } }
  const options = { ...flags, area: text('core'), sample: text('100'), seed: text('1'), concurrency: text('2') }
  try {
    return parseArgs({ options }).values
  } catch (error) {
    return refuse(error.message)
  }
}

function linesSince(commit) {
  const diff = ['diff', '--unified=0', '--no-color', '--no-ext-diff', '--dst-prefix=b/', '--end-of-options', commit]
  const git = spawnSync('git', [...diff, '--', 'src'], { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 28 })
  if (git.status !== 0) refuse(`--since ${commit}: ${git.error?.message ?? git.stderr.trim()}`)
  return changedLines(git.stdout)
}

/** Removes the mutants without a verdict from the incremental report, so that the next run tests them. */
function dropUndecided(file) {
  if (!existsSync(file)) return
  const report = JSON.parse(readFileSync(file, 'utf8'))
  for (const each of Object.values(report.files)) {
    each.mutants = each.mutants.filter((mutant) => !isUndecided(mutant))
  }
  writeFileSync(file, JSON.stringify(report))
}

function run(command, args, cwd) {
  const { status, error } = spawnSync(command, args, { cwd, stdio: 'inherit' })
  if (error !== undefined) console.error(`${command} can't be run: ${error.message}`)
  if (status !== 0) process.exit(status ?? 1)
}

const { area, since, sample, seed, concurrency, force = false, smoke = false, help } = readOptions()
if (help) {
  console.log(USAGE)
  process.exit(0)
}
const percent = Number(sample)
if (!Object.hasOwn(AREAS, area)) refuse(`unknown --area '${area}': use ${Object.keys(AREAS).join(' or ')}`)
if (!(percent > 0 && percent <= 100)) refuse(`--sample must be above 0 and at most 100, not '${sample}'`)
if (!/^[1-9]\d*$/.test(concurrency)) refuse(`--concurrency must be a whole number from 1, not '${concurrency}'`)
const choice = { lines: since === undefined ? undefined : linesSince(since), percent, seed }

const reports = join(folder, 'reports', smoke ? `${area}-smoke` : area)
const config = {
  mutate: smoke ? [AREAS[area].smoke] : AREAS[area].mutate,
  testRunner: 'loaded-once',
  plugins: ['./test/mutation/runner.mjs'],
  loadedOnce: { area, choice },
  coverageAnalysis: 'perTest',
  concurrency: Number(concurrency),
  // These limits use the wall clock, and only end a run that hangs. The runner detects endless loops.
  timeoutMS: 120_000,
  timeoutFactor: 5,
  dryRunTimeoutMinutes: 30,
  cleanTempDir: 'always',
  ignorePatterns: ['**', '!package.json', '!src/**', '!test/{support,unit,paper,scenarios,golden,tools/src}/**'],
  ignoreStatic: true,
  incremental: !smoke,
  incrementalFile: join(reports, 'incremental.json'),
  force,
  reporters: ['json', 'progress-append-only'],
  jsonReporter: { fileName: join(reports, 'mutation.json') },
  warnings: { unknownOptions: false },
}

if (!existsSync(stryker)) {
  console.error('installing StrykerJS ...')
  run(...commandLine('npm', ['ci', '--no-audit', '--no-fund', '--loglevel=error']), folder)
}
mkdirSync(reports, { recursive: true })
dropUndecided(config.incrementalFile)
writeFileSync(join(reports, 'config.json'), JSON.stringify(config))
// The number of random inputs affects the score, so it must not depend on the caller's environment.
process.env.TEST_SIZE = smoke ? 'quick' : 'standard'
run(process.execPath, [stryker, 'run', join(reports, 'config.json')], root)

const mutants = chosenMutants(JSON.parse(readFileSync(config.jsonReporter.fileName, 'utf8')), choice)
writeFileSync(join(reports, 'survivors.txt'), `${survivorLines(mutants).join('\n')}\n`)
console.log(`The survivors are in ${join(reports, 'survivors.txt')}\n\n${scoreLines(mutants).join('\n')}`)

// With --since, there may be no mutants. Otherwise, a run that catches none is broken.
if (since === undefined && !mutants.some(isCaught)) {
  console.error(`no mutant of ${config.mutate[0]} was caught: use a larger --sample, or check test/mutation/areas.mjs`)
  process.exit(1)
}
