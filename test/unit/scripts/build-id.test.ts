import { spawnSync } from 'node:child_process'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

it('the build fails if the file that takes the build id is missing', () => {
  const script = join(tempDirectory('build-id-'), 'scripts/build/compiler.mjs')
  cpSync(new URL('../../../scripts/build/compiler.mjs', import.meta.url), script)
  const program = `(await import(${JSON.stringify(pathToFileURL(script).href)})).writeBuildId()`
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' })
  expect([status, stderr]).toEqual([1, expect.stringContaining('correct BUILD_ID_FILE')])
})
