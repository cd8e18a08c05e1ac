// Locates the bundled Atlas KV programs in a git clone. Like those in the package, they start in less than half the
// time. The unbundled files are kept, and are used if anything was compiled after the bundles were built.
import { existsSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

const at = (path) => fileURLToPath(new URL(`../../../${path}`, import.meta.url))

/**
 * Bundle directory under `dist`. It is at the same depth as the bundled files, because they refer to other files by
 * relative path.
 */
export const FOLDER = 'joined'
/**
 * Marker file whose mtime is the time bundling started. It is compared with the mtime of the compiler's build info
 * files.
 */
export const MARK = at('examples/atlas-kv/dist/.joined')
const BUILDS = ['dist/core/.tsbuildinfo', 'dist/.src.tsbuildinfo', 'examples/atlas-kv/dist/.tsbuildinfo'].map(at)
/** Some packages are bundled too. npm writes this file at the end of each install. */
const INSTALL = at('node_modules/.package-lock.json')

const timeOf = (file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0

const isCompiled = () => BUILDS.every((file) => timeOf(file) > 0)

/** Whether the bundles match the current compiled output. */
export const areJoined = () => {
  const joinedAt = timeOf(MARK)
  return isCompiled() && [...BUILDS, INSTALL].every((file) => timeOf(file) <= joinedAt)
}

/** Whether Atlas KV is compiled but its bundles are missing or stale. */
export const canBeJoined = () => isCompiled() && !areJoined()

/** Returns the URL of a bundled program, or null if the unbundled files must be used. */
export function joinedProgram(name) {
  const file = join(dirname(MARK), FOLDER, `${name}.js`)
  return areJoined() && existsSync(file) ? pathToFileURL(file) : null
}
