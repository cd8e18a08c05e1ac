// `node scripts/compat/newest-npm.mjs`: follows the README's way to install, with the newest npm and Node.js, in a path
// with a space and an accent. It runs `npm run pack:library` in a copy of the sources with nothing installed, installs
// the tarball into a project, and runs a node there. The tarball must have the same contents as one that is packed
// here, which `npm run package:check` inspects. Needs git, the registry and a built dist.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { cp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, delimiter, dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packLibrary, unpack } from '../release/packed-library.mjs'
import { binaryOf, newestVersionOf } from './runtimes/binaries.mjs'
import { nodeOf } from './runtimes/list.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const NPM = { package: 'npm', version: '*', binary: /^npm\/bin\/npm-cli\.js$/ }
const TIMEOUT_MS = 600_000

async function installNewest(program) {
  const version = await newestVersionOf(program)
  return { version, path: await binaryOf({ ...program, version }) }
}

async function copySources(clone) {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
  const paths = execFileSync('git', args, { cwd: root, encoding: 'utf8' }).split('\0')
  for (const path of paths) {
    if (path !== '' && existsSync(join(root, path))) await cp(join(root, path), join(clone, path))
  }
}

/** Maps the relative path of each file in a folder to its bytes. */
function contentsOf(folder) {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
  return new Map(files.map((file) => [relative(folder, file), readFileSync(file)]))
}

function differingPaths({ actual, expected }) {
  const isSame = (path) => actual.has(path) && expected.get(path)?.equals(actual.get(path))
  return [...new Set([...actual.keys(), ...expected.keys()])].filter((path) => !isSame(path))
}

const node = await installNewest(nodeOf('*'))
const npm = await installNewest(NPM)
const folder = mkdtempSync(join(tmpdir(), 'helios-raft My Projécts-'))
const env = { ...process.env, PATH: dirname(node.path) + delimiter + process.env.PATH, TMPDIR: folder }
const runNode = (args, cwd) => execFileSync(node.path, args, { cwd, env, stdio: 'inherit', timeout: TIMEOUT_MS })
try {
  const reference = await packLibrary(folder)
  const clone = join(folder, 'clone')
  await copySources(clone)
  runNode([npm.path, 'run', 'pack:library'], clone)

  const project = join(folder, 'project')
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{ "private": true }\n')
  runNode([npm.path, 'install', '--no-audit', '--no-fund', join(clone, basename(reference.tarball))], project)
  const actual = contentsOf(join(project, 'node_modules/helios-raft'))
  const expected = contentsOf(unpack(reference.tarball, folder))
  assert.deepEqual(differingPaths({ actual, expected }), [])

  // LevelDB is native code, and npm 12 runs no install scripts.
  await cp(join(root, 'scripts/compat/runtimes/programs'), project, { recursive: true })
  runNode(['durable.mjs', 'level', join(project, 'data'), '0'], project)
  console.log(`npm ${npm.version} on Node.js ${node.version} packs the same ${actual.size} files, and a node runs`)
} finally {
  await rm(folder, { recursive: true, force: true })
}
