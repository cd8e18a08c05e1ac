// `npm run docs:check`: verifies the documentation against the code. Code samples must run, links must resolve,
// generated pages must be up to date, and figures and commands must be reproducible. Prints one line per check, with the
// file and line of each failure, and exits with 1 if any check fails.
import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { runChecks } from '../lint/run-checks.mjs'
import { fullSizeOnlyFiles } from '../test/full-size-only.mjs'
import { blocksNotRun, blocksOf } from './docs-check/blocks.mjs'
import { docsTestsIn } from './docs-check/tests.mjs'
import { GENERATED_PAGES } from './generated-pages.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))

/** Runs the documentation tests of the standard size. Resolves with the exit code and the output. */
function runTests(notes) {
  const fullSizeOnly = fullSizeOnlyFiles()
  const tests = docsTestsIn(root).filter((file) => !fullSizeOnly.includes(file))
  const args = [join(root, 'node_modules/vitest/vitest.mjs'), 'run', ...tests]
  const env = { ...process.env, DOCS_CHECK_NOTES: notes, NO_COLOR: '1' }
  const child = spawn(process.execPath, args, { cwd: root, env, stdio: ['ignore', 'pipe', 'pipe'] })
  let printed = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (printed += chunk))
  return new Promise((resolve) => child.once('close', (code) => resolve({ code, printed })))
}

function report(kind, count, faults) {
  const shown = count.toLocaleString('en-US')
  console.log(faults.length === 0 ? `✓ ${kind}: ${shown}` : `✗ ${kind}: ${faults.length} of ${shown} do not`)
  for (const fault of faults) console.log(`    ${fault}`)
}

if (process.argv.length > 2) {
  console.error('usage: npm run docs:check (it has no options)')
  process.exit(process.argv[2] === '--help' ? 0 : 2)
}
const arePagesCurrent = await runChecks(GENERATED_PAGES)
console.error('running the programs of the documentation; this takes some minutes ...')
const directory = mkdtempSync(join(tmpdir(), 'helios-docs-check-'))
try {
  const file = join(directory, 'notes')
  const { code, printed } = await runTests(file)
  const notes = readFileSync(file, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line))
  const idle = blocksNotRun(root, notes).map(({ page, line }) => `${page}:${line} is run by no test`)
  report('code blocks run', blocksOf(root).length, idle)
  for (const kind of new Set(notes.flatMap((note) => note.kind ?? []))) {
    const own = notes.filter((note) => note.kind === kind)
    const count = own.reduce((sum, note) => sum + note.count, 0)
    report(
      kind,
      count,
      own.flatMap(({ faults }) => faults),
    )
  }
  if (code !== 0) console.log(`\n${printed.slice(Math.max(0, printed.search(/^.*Failed (?:Tests|Suites)/m)))}`)
  process.exitCode = arePagesCurrent && code === 0 && idle.length === 0 ? 0 : 1
} finally {
  rmSync(directory, { recursive: true, force: true })
}
