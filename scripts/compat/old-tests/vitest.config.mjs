// Vitest's configuration for old-tests.mjs, which starts it in a copy of the previous release's tests.
import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { dirname, join, relative, resolve, sep } from 'node:path'
import { EXCLUSIONS } from './exclusions.mjs'

const checkout = process.cwd()
const excludedTitles = EXCLUSIONS.flatMap(({ titles }) => titles)

/** Tests of that release import an entry point by the path of its source, which the copy doesn't have. */
const buildForSources = {
  name: 'build-for-sources',
  enforce: 'pre',
  resolveId(specifier, importer) {
    if (!specifier.startsWith('.') || importer === undefined) return null
    const [folder, ...rest] = relative(checkout, resolve(dirname(importer), specifier)).split(sep)
    return folder === 'src' ? this.resolve(join(checkout, 'dist', ...rest)) : null
  },
}

export default {
  root: checkout,
  plugins: [buildForSources],
  // The tests' own tsconfig.json refers to projects that the copy doesn't have.
  oxc: { tsconfig: false },
  test: {
    include: JSON.parse(readFileSync('selected.json', 'utf8')),
    testNamePattern: `^${excludedTitles.map((title) => `(?!.*${RegExp.escape(title)})`).join('')}`,
    // Slow tests run too, so their tag needs no definition.
    strictTags: false,
    // The timeouts, workers and setup files are those of that release.
    testTimeout: 90_000,
    hookTimeout: 90_000,
    maxWorkers: Math.max(2, Math.floor(availableParallelism() / 2)),
    setupFiles: ['test/support/same-inputs.ts', 'test/support/shared-process.ts'],
    // Node.js loads the build without Vitest's transform, as it does for users.
    server: { deps: { external: [/\/old-tests-\w+\/dist\//] } },
  },
}
