// Compiles src into dist if dist is missing or stale, after `npm ci` or `npm install` in a checkout. That includes the
// temporary checkout from which npm installs a git dependency. It installs nothing, because `npm ci` would run it again.
// It is the `postprepare` script, because npm asks users to approve a `prepare` script even for a tarball, where it
// never runs (install-scripts.js in @npmcli/arborist).
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { basename, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { COMMONJS_MARK, COMPILER, isCommonJsStale, writeBuildId } from './build/compiler.mjs'
import { markInstalled } from './build/installed.mjs'

const root = fileURLToPath(new URL('..', import.meta.url))
const { npm_config_local_prefix: project, HELIOS_RAFT_BUILDS_LATER: buildsLater } = process.env
const isProjectOfNpm = project !== undefined && relative(root, project) === ''
/**
 * Whether this is the checkout that npm makes for a git dependency, and deletes after packing it. npm runs no `prepack`
 * there. Both signs are required, because a mistake would delete the sources of a clone.
 */
const isTemporaryCheckout = process.env._PACOTE_NO_PREPARE_ !== undefined && basename(root).startsWith('git-clone')

/**
 * Compiles without type checking: a package manager that ignores our lockfile may install other type versions, which
 * must not break the install.
 */
function compile() {
  const status = run([COMPILER, '-b', 'src', '--noCheck'])
  if (status !== 0) return status
  writeBuildId()
  return isCommonJsStale() ? run([join(root, 'scripts/build/commonjs.mjs')]) : 0
}

function run(args) {
  const { status, error } = spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' })
  if (error) throw error
  return status ?? 1
}

if (existsSync(COMPILER)) {
  if (isProjectOfNpm) markInstalled()
  // scripts/ensure.mjs compiles after its install, and checks the types.
  if (buildsLater === undefined) process.exitCode = compile()
  // Without the CommonJS build, this platform has no bundler, and the package stays as it was compiled.
  if (process.exitCode === 0 && isTemporaryCheckout && existsSync(COMMONJS_MARK)) {
    const { slimPackage } = await import('./release/slim-package.mjs')
    await slimPackage(root)
  }
}
