// The server starts under a low limit of open files.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { has } from '../../../../test/support/facilities.js'

const ATLAS = new URL('../../', import.meta.url)
/** What `bin/helios-atlasd.js` does when the program isn't bundled. */
const IN_PARTS = `
  const { PARTS, runProgram } = await import('${new URL('bin/run.js', ATLAS)}')
  await runProgram(new URL('${new URL('dist/main.js', ATLAS)}'), PARTS)`

it.runIf(has('unixShell')).each([
  ['from its bin script', [fileURLToPath(new URL('bin/helios-atlasd.js', ATLAS))]],
  ['unbundled', ['--input-type=module', '--eval', IN_PARTS, 'helios-atlasd']],
])('the Atlas KV server program (%s) loads with a limit of only 90 open files', async (_, program) => {
  const limited = ['-c', 'ulimit -n 90; exec "$@"', 'sh', process.execPath, ...program, '--version']
  const { stdout } = await promisify(execFile)('sh', limited)
  expect(stdout).toMatch(/^helios-atlasd \d/)
})
