// Runs the long tests for `.ci/run`: those of every commit, one part of the others, or all parts that the time allows.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { longTestsOf, PART_COUNT, runParts } from './long-parts.mjs'

const USAGE = `usage: node scripts/test/long-tests.mjs every-commit | part NUMBER | parts [SECONDS]
  every-commit     the files of .ci/every-commit.txt
  part NUMBER      one part of the other files, from 1 to ${PART_COUNT}
  parts [SECONDS]  all parts, beginning with one that the commit selects. None starts after SECONDS`
const PART_MINUTES = 15

const root = fileURLToPath(new URL('../..', import.meta.url))
const { everyCommit, parts } = longTestsOf(root)

function passes(files) {
  // Vitest selects by substring, and some of the library's relative paths also occur in those of Atlas KV.
  const args = ['scripts/ensure.mjs', 'node', 'scripts/test/test.mjs', ...files.map((file) => join(root, file))]
  return spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' }).status === 0
}

function partPasses(number) {
  const name = `part ${number} of ${PART_COUNT}`
  const files = parts[number - 1]
  const beganAt = performance.now()
  console.log(`\n--- ${name}: ${files.length} files`)
  const hasPassed = passes(files)
  const seconds = Math.round((performance.now() - beganAt) / 1_000)
  console.log(`--- ${name} ${hasPassed ? 'passed' : 'FAILED'} in ${seconds} s`)
  if (seconds > PART_MINUTES * 60) {
    console.log(`That is above ${PART_MINUTES} minutes: on an idle machine, raise PART_COUNT in long-parts.mjs`)
  }
  return hasPassed
}

function partsPass(seconds) {
  const commit = spawnSync('git', ['rev-parse', '--verify', '--quiet', 'HEAD'], { cwd: root, encoding: 'utf8' }).stdout
  const mayStart = () => performance.now() < seconds * 1_000
  const { failed, notReached } = runParts(parts, { commit: commit || '0', mayStart, run: partPasses })
  const countOf = (lists) => lists.flat().length
  const total = countOf(parts)
  const missed = countOf(notReached.map((number) => parts[number - 1]))
  console.log(
    `\n${total - missed} of the ${total} long test files in parts ran, after ${everyCommit.length} of every commit`,
  )
  for (const number of failed) console.log(`failed: node scripts/test/long-tests.mjs part ${number}`)
  for (const number of notReached) {
    console.log(`not reached in time: node scripts/test/long-tests.mjs part ${number}`)
    for (const file of parts[number - 1]) console.log(`    ${file}`)
  }
  return failed.length === 0
}

const [command, argument = 'Infinity'] = process.argv.slice(2)
const number = Number(argument)
if (command === 'every-commit') process.exit(passes(everyCommit) ? 0 : 1)
if (command === 'part' && parts[number - 1] !== undefined) process.exit(partPasses(number) ? 0 : 1)
if (command === 'parts' && !Number.isNaN(number)) process.exitCode = partsPass(number) ? 0 : 1
else {
  console.error(USAGE)
  process.exitCode = 2
}
