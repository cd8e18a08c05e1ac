// Locates the project's TypeScript compiler: the native one, which is four times as fast. The `typescript` package is
// an older JavaScript version, kept because the API reference generator and other scripts parse the sources with it.
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync, unlinkSync, writeFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

const at = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url))
const timeOf = (file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0

/** Path of the compiler's script, to be run with Node. */
export const COMPILER = fileURLToPath(new URL('../../node_modules/typescript-native/bin/tsc', import.meta.url))

/** Subfolder of `dist` for the output of scripts/build/commonjs.mjs. */
export const COMMONJS = 'commonjs'
/**
 * Marker file whose mtime is the start of the last CommonJS build. Named like the compiler's build info files, so that
 * the same ignore rules apply.
 */
export const COMMONJS_MARK = at(`dist/${COMMONJS}/.tsbuildinfo`)

const BUILD_ID_FILE = 'dist/base/process-wide.js'
const BUILD_ID = /^const BUILD_ID = '\w+'/m

/** Returns whether the library has been recompiled since the last CommonJS build. */
export const isCommonJsStale = () =>
  ['dist/core/.tsbuildinfo', 'dist/.src.tsbuildinfo', BUILD_ID_FILE].some(
    (file) => timeOf(at(file)) > timeOf(COMMONJS_MARK),
  )

/**
 * Removes the library's compiled files whose source is gone, which the compiler leaves in `dist` and npm would pack.
 * Call it only after a build: until then the compiler takes them for up to date, should their source come back.
 */
export function removeLeftOvers() {
  if (!existsSync(at('dist'))) return
  for (const file of readdirSync(at('dist'), { recursive: true })) {
    const [, name] = /^(.+)\.(?:js|d\.ts)(?:\.map)?$/.exec(file) ?? []
    if (name === undefined || name.startsWith(COMMONJS + sep)) continue
    if (!existsSync(join(at('src'), `${name}.ts`))) unlinkSync(join(at('dist'), file))
  }
}

/**
 * Writes a digest of the sources into the compiled library. Two copies in one process share their internals only if
 * their digests are equal: see `buildWide` in src/base/process-wide.ts. Call it after each build.
 */
export function writeBuildId() {
  const file = at(BUILD_ID_FILE)
  // Without an id, any two builds in one process would share their internals.
  if (!existsSync(file)) {
    throw new Error(`${file} is missing: if its source has moved, correct BUILD_ID_FILE in scripts/build/compiler.mjs`)
  }
  const code = readFileSync(file, 'utf8')
  if (!BUILD_ID.test(code)) throw new Error(`${file} declares no BUILD_ID: restore it in src/base/process-wide.ts`)
  const stamped = code.replace(BUILD_ID, `const BUILD_ID = '${digestOfSources()}'`)
  if (stamped !== code) writeFileSync(file, stamped)
}

function digestOfSources() {
  const paths = readdirSync(at('src'), { recursive: true }).map((path) => path.replaceAll(sep, '/'))
  const hash = createHash('sha256')
  for (const path of paths.filter((each) => each.endsWith('.ts')).sort()) {
    hash.update(`${path}\0${readFileSync(join(at('src'), path), 'utf8')}\0`)
  }
  return hash.digest('hex').slice(0, 16)
}
