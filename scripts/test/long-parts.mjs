// Splits the long tests into parts, and runs as many of them as the time allows.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Enough for the slowest part to take well under 15 minutes on two slow cores. */
export const PART_COUNT = 8

/** Returns the files of `.ci/every-commit.txt`, and all other long test files in `PART_COUNT` parts. */
export function longTestsOf(root) {
  const all = ['test', 'examples']
    .flatMap((folder) => filesIn(root, folder))
    .filter((file) => file.endsWith('.long.test.ts'))
    .sort()
  const everyCommit = readFileSync(join(root, '.ci/every-commit.txt'), 'utf8').split(/\s+/).filter(Boolean)
  const stale = everyCommit.filter((file) => !all.includes(file))
  if (stale.length > 0) throw new Error(`.ci/every-commit.txt lists what is no long test file: ${stale.join(', ')}`)
  const rest = all.filter((file) => !everyCommit.includes(file))
  // Slow files tend to share a folder, so neighbours go to different parts.
  const parts = Array.from({ length: PART_COUNT }, (_, part) => rest.filter((_, at) => at % PART_COUNT === part))
  return { everyCommit, parts }
}

/** Doesn't enter node_modules: in an installed example it links back to the root, and `recursive` would follow that. */
function filesIn(root, folder) {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules')
    .flatMap((entry) => (entry.isDirectory() ? filesIn(root, `${folder}/${entry.name}`) : `${folder}/${entry.name}`))
}

/**
 * Runs the parts in a cycle from the one that `commit` selects, for as long as `mayStart` allows. A failure stops no
 * other part. Returns the parts' numbers, from 1, by outcome.
 */
export function runParts(parts, { commit, mayStart, run }) {
  const first = Number.parseInt(commit.slice(0, 7), 16)
  const outcomes = { passed: [], failed: [], notReached: [] }
  for (const step of parts.keys()) {
    const number = ((first + step) % parts.length) + 1
    if (!mayStart()) outcomes.notReached.push(number)
    else outcomes[run(number) ? 'passed' : 'failed'].push(number)
  }
  return outcomes
}
