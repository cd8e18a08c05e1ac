// Which Atlas KV programs a clone runs: the bundled ones, unless something was compiled or installed after bundling.
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, utimesSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { beforeEach, describe, expect, it } from 'vitest'
import { tempDirectory } from '../../../../../test/support/temp-directory.js'

const source = fileURLToPath(new URL('../../../scripts/clone-programs.mjs', import.meta.url))
const BUILDS = ['dist/core/.tsbuildinfo', 'dist/.src.tsbuildinfo', 'examples/atlas-kv/dist/.tsbuildinfo'] as const
const MARK = 'examples/atlas-kv/dist/.joined'
const INSTALL = 'node_modules/.package-lock.json'
let tree = ''

beforeEach(() => {
  tree = tempDirectory('clone-programs-test-')
  cpSync(source, join(tree, 'examples/atlas-kv/scripts/clone-programs.mjs'))
})

function plant(file: string, seconds: number): void {
  mkdirSync(dirname(join(tree, file)), { recursive: true })
  writeFileSync(join(tree, file), '')
  utimesSync(join(tree, file), seconds, seconds)
}

function look(): unknown {
  const program = `
    const { areJoined, canBeJoined } = await import('./examples/atlas-kv/scripts/clone-programs.mjs')
    console.log(JSON.stringify({ areJoined: areJoined(), canBeJoined: canBeJoined() }))`
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], { cwd: tree })
  return JSON.parse(String(stdout))
}

describe('bundled Atlas KV programs in a clone', () => {
  it('a source checkout runs the bundled Atlas KV executables if the bundle is newer than the last compilation and the last npm install', {
    tags: 'slow',
  }, () => {
    for (const file of [...BUILDS, INSTALL]) plant(file, 1_000)
    plant(MARK, 1_001)
    expect(look()).toEqual({ areJoined: true, canBeJoined: false })
  })

  it.each([...BUILDS, INSTALL])(
    'in a source checkout, the bundled Atlas KV executables count as outdated after %s changes',
    { tags: 'slow' },
    (changed) => {
      for (const file of [...BUILDS, INSTALL]) plant(file, 1_000)
      plant(MARK, 1_001)
      plant(changed, 1_002)
      expect(look()).toEqual({ areJoined: false, canBeJoined: true })
    },
  )

  it.each(BUILDS)(
    'in a source checkout, the bundled Atlas KV executables are neither used nor rebuilt if the compiler output %s is missing',
    (missing) => {
      for (const file of BUILDS) if (file !== missing) plant(file, 1_000)
      plant(MARK, 1_001)
      expect(look()).toEqual({ areJoined: false, canBeJoined: false })
    },
  )
})
