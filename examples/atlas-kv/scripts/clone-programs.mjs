// The programs of Atlas KV on a clone, joined like those of its package: they start in less than half of the time. The compiled files
// beside them stay, and run when something was compiled since the programs were joined.
import { existsSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'

const at = (path) => fileURLToPath(new URL(`../../../${path}`, import.meta.url))

/** Below `dist`, as deep as the files that the joined ones are made of, because they name others by where they lie. */
export const FOLDER = 'joined'
/** Its time is when the joining began. It is compared with that of what the compiler notes at the end of a build. */
export const MARK = at('examples/atlas-kv/dist/.joined')
const BUILDS = ['dist/core/.tsbuildinfo', 'dist/.src.tsbuildinfo', 'examples/atlas-kv/dist/.tsbuildinfo'].map(at)
/** Some packages are joined, too. npm writes this file at the end of each install. */
const INSTALL = at('node_modules/.package-lock.json')

const timeOf = (file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0

const isCompiled = () => BUILDS.every((file) => timeOf(file) > 0)

/** They are made of what is compiled now. */
export const areJoined = () => {
  const joinedAt = timeOf(MARK)
  return isCompiled() && [...BUILDS, INSTALL].every((file) => timeOf(file) <= joinedAt)
}

/** Atlas KV is compiled, and its programs are missing or stale. */
export const canBeJoined = () => isCompiled() && !areJoined()

/** The URL of a joined program; null if it has to run from its compiled files. */
export function joinedProgram(name) {
  const file = join(dirname(MARK), FOLDER, `${name}.js`)
  return areJoined() && existsSync(file) ? pathToFileURL(file) : null
}
