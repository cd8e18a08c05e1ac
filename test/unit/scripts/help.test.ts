// Asking a README command for help must not start minutes of work or print a stack trace.
// @module-tag slow
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'

const ROOT = fileURLToPath(new URL('../../../', import.meta.url))

it.each([
  ['takeover', 'scripts/takeover/takeover.mjs'],
  ['upgrade-test', 'test/integration/upgrade/main.mjs'],
])('npm run %s prints its usage for --help, and rejects an unknown option', (name, program) => {
  const run = (argument: string) => spawnSync(process.execPath, [program, argument], { cwd: ROOT, encoding: 'utf8' })
  const help = run('--help')
  expect([help.status, help.stderr]).toEqual([0, ''])
  expect(help.stdout).toContain(`usage: npm run ${name}`)
  const refused = run('--unknown')
  expect(refused.status).toBe(2)
  expect(refused.stdout + refused.stderr).toContain(`usage: npm run ${name}`)
})
