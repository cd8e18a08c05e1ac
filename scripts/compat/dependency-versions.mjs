// `node scripts/compat/dependency-versions.mjs`: installs the package beside the oldest and the newest versions that its
// ranges allow, then compiles and runs an application that shares them. It also replaces `level` with older versions,
// which a bundle may find in an application. Needs the registry and a built dist.
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { commandLine } from '../build/programs.mjs'
import { packLibrary } from '../release/packed-library.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const COMPILER = join(root, 'node_modules/typescript-native/bin/tsc')
const TIMEOUT_MS = 300_000
// Drop this project's npm_* variables, so that they don't affect npm in another project.
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('npm_')))
const manifestIn = (folder) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))

/** Returns the folder of a new project with the package, and with these fields in its package.json. */
function install(fields) {
  const project = mkdtempSync(join(folder, 'project-'))
  cpSync(join(root, 'test/package/fixture'), project, { recursive: true })
  writeFileSync(join(project, 'package.json'), JSON.stringify({ ...manifestIn(project), ...fields }))
  const args = ['install', '--no-audit', '--no-fund', '--ignore-scripts', '--loglevel=error', tarball]
  execFileSync(...commandLine('npm', args), { cwd: project, env, stdio: ['ignore', 'ignore', 'inherit'] })
  return project
}

function compile(project, ...flags) {
  for (const config of ['tsconfig.json', 'tsconfig.dependencies.json']) {
    const args = [COMPILER, '--project', config, '--typeRoots', join(root, 'node_modules/@types'), ...flags]
    execFileSync(process.execPath, args, { cwd: project, stdio: 'inherit' })
  }
}

const run = (project, args) =>
  spawnSync(process.execPath, args, { cwd: project, encoding: 'utf8', timeout: TIMEOUT_MS })
const runLevelStorage = (project) => run(project, ['out/durable.js', 'level', 'data-log'])
const runLevelState = (project) => run(project, ['out/shared-copies.js'])

function assertPrints({ status, stdout, stderr }, expected) {
  assert.equal(status, 0, stderr)
  assert.deepEqual(JSON.parse(stdout.trim().split('\n').at(-1)), expected)
}

function assertRefused({ status, stderr }, message) {
  assert.equal(status, 1, stderr)
  assert.match(stderr, message)
}

/** @param versionIn - returns the version or range that the application asks for, given the package's range */
function checkRanges(versionIn) {
  const ranges = Object.entries(manifestIn(root).dependencies).filter(([, range]) => range.includes('^'))
  const project = install({ dependencies: Object.fromEntries(ranges.map(([name, range]) => [name, versionIn(range)])) })
  compile(project)
  for (const count of ['1', '2']) {
    assertPrints(runLevelState(project), { entries: [['!stock!!counts!bolts', count]], isShared: true })
  }
  const installed = ranges.map(([name]) => `${name} ${manifestIn(join(project, 'node_modules', name)).version}`)
  console.log(`${installed.join(' and ')}: an application shares their classes and types`)
}

function installWithLevel(version) {
  const project = install({ overrides: { level: version } })
  compile(project, '--noCheck')
  return project
}

function checkLevel9() {
  const project = installWithLevel('9.0.0')
  for (const before of [0, 1]) assertPrints(runLevelStorage(project), { before, after: before + 1 })
  assertRefused(runLevelState(project), /LevelState needs version 10 or later of the package level/)
  console.log('level 9: levelStorage works, and LevelState is refused')
}

function checkLevel8() {
  const project = installWithLevel('8.0.1')
  assertRefused(runLevelStorage(project), /levelStorage needs version 9 or later of the package level/)
  console.log('level 8: levelStorage is refused')
}

const folder = mkdtempSync(join(tmpdir(), 'helios-raft-dependencies-'))
process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
const { tarball } = await packLibrary(folder)
checkRanges((range) => /[\d.]+/.exec(range)[0])
checkRanges((range) => range)
checkLevel9()
checkLevel8()
