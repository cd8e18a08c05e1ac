// Runs the stores' golden tests with the project's Vitest configuration, in a copy of the checkout whose path has a
// space and an accent.
// @module-tag slow
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs'
import { cp, mkdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))
const COPIED = ['package.json', 'vitest.config.ts', 'test/golden', 'test/unit/stores/golden.test.ts']
const LINKED = ['node_modules', 'scripts', 'src', 'test/support', 'test/tools']
const MISSING = 'test/golden/level-schema-1.txt'
const CHANGED = 'test/golden/snapshot-file-1.txt'

it('a missing or changed golden file fails, and nothing is written, in a path with a space and an accent', async () => {
  const checkout = await checkoutWithBadGoldenFiles()
  expect(runTests(checkout)).toMatch(/Snapshots +2 failed/)
  expect(existsSync(join(checkout, MISSING))).toBe(false)
  expect(readdirSync(dirname(checkout))).toEqual([basename(checkout)])
})

it('vitest -u writes a missing or changed golden file in a path with a space and an accent', async () => {
  const checkout = await checkoutWithBadGoldenFiles()
  runTests(checkout, '-u')
  for (const file of [MISSING, CHANGED]) {
    expect(readFileSync(join(checkout, file), 'utf8')).toBe(readFileSync(join(ROOT, file), 'utf8'))
  }
})

async function checkoutWithBadGoldenFiles(): Promise<string> {
  const checkout = join(tempDirectory(), 'My café')
  await mkdir(join(checkout, 'examples/atlas-kv/test'), { recursive: true })
  for (const path of COPIED) await cp(join(ROOT, path), join(checkout, path), { recursive: true })
  for (const path of LINKED) symlinkSync(join(ROOT, path), join(checkout, path), 'junction')
  unlinkSync(join(checkout, MISSING))
  writeFileSync(join(checkout, CHANGED), 'changed\n')
  return checkout
}

function runTests(checkout: string, ...flags: readonly string[]): string {
  // Inherit little, because Vitest writes no snapshots by default where it detects CI.
  const env = { NO_COLOR: '1', TMPDIR: tempDirectory() }
  const args = [join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run', '--project=quick', '--no-cache', ...flags]
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: checkout, env, encoding: 'utf8' })
  return stdout + stderr
}
