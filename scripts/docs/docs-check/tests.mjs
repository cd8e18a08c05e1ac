// Finds the tests of the documentation, so that a new one needs no entry in a list.
import { globSync, readFileSync } from 'node:fs'
import { join, sep } from 'node:path'

const IN_DOCS_FOLDER = /^test\/(?:unit|integration)\/docs\//
/** The helpers that extract samples and read pages are in those folders. */
const IMPORTS_DOCS_HELPER = /from '\.[^']*\/docs\/[^']+'/
const NAMES_PAGE = /\.md\b/

/** Returns the paths of the test files in the two `docs` folders, and of others that use their helpers on a page. */
export function docsTestsIn(root) {
  return globSync(['test/**/*.test.ts', 'examples/*/test/**/*.test.ts'], { cwd: root, exclude: ['**/node_modules'] })
    .map((file) => file.replaceAll(sep, '/'))
    .filter((file) => IN_DOCS_FOLDER.test(file) || readsPage(readFileSync(join(root, file), 'utf8')))
    .sort()
}

function readsPage(source) {
  return IMPORTS_DOCS_HELPER.test(source) && NAMES_PAGE.test(source)
}
