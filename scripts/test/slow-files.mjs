// Finds the test files that are slow as a whole. Vitest would transform and import each of them only to skip its tests.
import { globSync, readFileSync } from 'node:fs'
import { sep } from 'node:path'

const SLOW_FILE = /^\/\/ @module-tag slow$/m

/** Returns their paths, relative to the current folder, which is the project's root. */
export function slowFiles() {
  return globSync(['test/**/*.test.ts', 'examples/*/test/**/*.test.ts'], { exclude: ['**/node_modules'] })
    .filter((file) => SLOW_FILE.test(readFileSync(file, 'utf8')))
    .map((file) => file.replaceAll(sep, '/'))
}
