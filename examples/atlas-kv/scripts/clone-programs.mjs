// The Atlas KV programs in a clone, bundled like those in the package: they start in less than half the time. The compiled files are kept,
// and run instead if anything was compiled after the bundling.
import { existsSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

const at = (path) => fileURLToPath(new URL(`../../../${path}`, import.meta.url))

/** Under `dist`, at the same depth as the files being bundled, because those refer to other files by relative path. */
export const FOLDER = 'joined'
/** Its timestamp is the start of the bundling. It is compared with that of the file the compiler writes at the end of a build. */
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

/** Atlas KV is compiled, and its programs are missing or stale. */
export const canBeJoined = () => isCompiled() && !areJoined()

/** The URL of a bundled program; null if it has to run from its compiled files. */
export function joinedProgram(name) {
  const file = join(dirname(MARK), FOLDER, `${name}.js`)
  return areJoined() && existsSync(file) ? pathToFileURL(file) : null
}
