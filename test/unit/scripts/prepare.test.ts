// Tests the script that package managers run to build the package from source. It runs in a temporary tree with a fake
// compiler that only records its arguments.
// @module-tag slow
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { beforeEach, describe, expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const scripts = fileURLToPath(new URL('../../../scripts', import.meta.url))
let tree = ''

beforeEach(() => {
  tree = realpathSync(tempDirectory('prepare-test-'))
  mkdirSync(join(tree, 'scripts'))
  for (const name of ['prepare.mjs', 'build/compiler.mjs', 'build/installed.mjs']) {
    cpSync(join(scripts, name), join(tree, 'scripts', name))
  }
  writeFileSync(join(tree, 'package-lock.json'), '{}')
})

function installFakeCompiler(): void {
  mkdirSync(join(tree, 'node_modules/typescript-native/bin'), { recursive: true })
  const program = "require('node:fs').writeFileSync('compiled', process.argv.slice(2).join(' '))"
  writeFileSync(join(tree, 'node_modules/typescript-native/bin/tsc'), program)
  // It compiles nothing, but a build needs the file that takes its id.
  for (const folder of ['src', 'dist/base']) mkdirSync(join(tree, folder), { recursive: true })
  writeFileSync(join(tree, 'dist/base/process-wide.js'), "const BUILD_ID = 'sources'")
  writeFileSync(join(tree, 'scripts/build/commonjs.mjs'), '')
}

/** Runs prepare.mjs. `project` is the folder in which npm was invoked. */
function prepare(project: string, more: Readonly<Record<string, string>> = {}) {
  const env = { PATH: process.env['PATH'], npm_config_local_prefix: project, ...more }
  const { status, stderr } = spawnSync(process.execPath, ['scripts/prepare.mjs'], { cwd: tree, env, encoding: 'utf8' })
  return { status, stderr }
}

const isInstallNoted = () => existsSync(join(tree, 'node_modules/.helios-lock'))

describe('prepare.mjs', () => {
  it('after npm ci in the repository, the npm postprepare script compiles only src and records that dependencies are installed', () => {
    installFakeCompiler()
    expect(prepare(tree)).toEqual({ status: 0, stderr: '' })
    expect(readFileSync(join(tree, 'compiled'), 'utf8')).toBe('-b src --noCheck')
    expect(isInstallNoted()).toBe(true)
  })

  it('the npm postprepare script skips compiling if the environment variable HELIOS_RAFT_BUILDS_LATER is set', () => {
    installFakeCompiler()
    expect(prepare(tree, { HELIOS_RAFT_BUILDS_LATER: 'yes' })).toEqual({ status: 0, stderr: '' })
    expect(existsSync(join(tree, 'compiled'))).toBe(false)
  })

  it('the npm postprepare script compiles but does not mark dependencies as installed during an install from another project', () => {
    installFakeCompiler()
    expect(prepare(tmpdir()).status).toBe(0)
    expect(existsSync(join(tree, 'compiled'))).toBe(true)
    expect(isInstallNoted()).toBe(false)
  })

  it('the npm postprepare script succeeds without a compiler if dev dependencies were omitted', () => {
    expect(prepare(tree)).toEqual({ status: 0, stderr: '' })
  })
})
