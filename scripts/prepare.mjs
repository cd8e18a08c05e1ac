// The `prepare` script: compiles src into dist if dist is missing or stale. Package managers run it in a checkout
// (after install and before pack), and when a project installs this package from git or links its folder. It never runs
// for a package from the registry or a tarball. It installs nothing, because `npm ci` would run it again.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { COMPILER, isCommonJsStale } from './build/compiler.mjs'
import { markInstalled } from './build/installed.mjs'

const root = fileURLToPath(new URL('..', import.meta.url))
const { npm_command: command, npm_config_local_prefix: project, HELIOS_RAFT_BUILDS_LATER: buildsLater } = process.env
const isProjectOfNpm = project !== undefined && relative(root, project) === ''
const isLinkedByNpm = project !== undefined && !isProjectOfNpm

/**
 * Compiles without type checking: a package manager that ignores our lockfile may install other type versions, which
 * must not break the install.
 */
function compile() {
  const status = run([COMPILER, '-b', 'src', '--noCheck'])
  return status === 0 && isCommonJsStale() ? run([join(root, 'scripts/build/commonjs.mjs')]) : status
}

function run(args) {
  const { status, error } = spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' })
  if (error) throw error
  return status ?? 1
}

if (existsSync(COMPILER)) {
  if (isProjectOfNpm && ['ci', 'install'].includes(command)) markInstalled()
  // scripts/ensure.mjs compiles after its install, and checks the types.
  if (buildsLater === undefined) process.exitCode = compile()
} else if (isLinkedByNpm && !existsSync(join(root, 'dist/index.js'))) {
  console.error(`helios-raft is not built in ${root}\nRun 'npm ci' in that folder, then install it again.`)
  process.exitCode = 1
}
