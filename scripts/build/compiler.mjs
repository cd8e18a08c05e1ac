// Locates the project's TypeScript compiler: the native one, which is four times as fast. The `typescript` package is
// an older JavaScript version, kept because the linter and the API reference generator parse the sources with it.
import { statSync } from 'node:fs'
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

/** Returns whether the library has been recompiled since the last CommonJS build. */
export const isCommonJsStale = () =>
  ['dist/core/.tsbuildinfo', 'dist/.src.tsbuildinfo'].some((file) => timeOf(at(file)) > timeOf(COMMONJS_MARK))
