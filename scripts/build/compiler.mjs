// The TypeScript compiler of this project. It is the native one, which takes a quarter of the time. The `typescript` package next to
// it is an older version in JavaScript, because the linter and the pages of the reference read the sources through that.
import { statSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const at = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url))
const timeOf = (file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0

/** For Node to run. */
export const COMPILER = fileURLToPath(new URL('../../node_modules/typescript-native/bin/tsc', import.meta.url))

/** Below `dist`: what scripts/build/commonjs.mjs makes of the compiled library. */
export const COMMONJS = 'commonjs'
/** Its time is when that began. Named like the notes of the compiler, so that whatever leaves those out does the same with it. */
export const COMMONJS_MARK = at(`dist/${COMMONJS}/.tsbuildinfo`)

/** The library was compiled since its CommonJS was made. */
export const isCommonJsStale = () =>
  ['dist/core/.tsbuildinfo', 'dist/.src.tsbuildinfo'].some((file) => timeOf(at(file)) > timeOf(COMMONJS_MARK))
