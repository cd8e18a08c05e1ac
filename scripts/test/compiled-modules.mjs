// Lets `npm test` run on the compiled modules, which Node loads natively. Vitest would transform each source file again,
// and turn every use of an import into a getter call, which slows down the simulations.
import { fileURLToPath } from 'node:url'
import { sep } from 'node:path'

const ROOT = fileURLToPath(new URL('../..', import.meta.url)).replaceAll(sep, '/')
/** The compiler projects whose sources the tests import. `npm test` builds them first. */
const PROJECT = '(?:test/tools/|examples/atlas-kv/)?'
const SOURCE = new RegExp(`^(${PROJECT})src/(.+)\\.ts$`)

/** Matches the compiled files, which Node must load without Vitest's transform. */
export const COMPILED = new RegExp(`^${ROOT.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')}${PROJECT}dist/`)

/** A Vite plugin that resolves each imported TypeScript source file to its compiled module. */
export const compiledForSources = {
  name: 'compiled-for-sources',
  enforce: 'pre',
  async resolveId(specifier, importer, options) {
    const resolved = await this.resolve(specifier, importer, { ...options, skipSelf: true })
    if (!resolved?.id.startsWith(ROOT)) return resolved
    const [, project, file] = SOURCE.exec(resolved.id.slice(ROOT.length)) ?? []
    return file === undefined ? resolved : `${ROOT}${project}dist/${file}.js`
  },
}
