// Builds a CommonJS copy of the compiled library, for loaders that can't `require` ES modules, such as Jest. All
// other loaders get the ES modules for `require` too. scripts/ensure.mjs and scripts/prepare.mjs run this after the
// compiler.
import { readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { basename, join, posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import { COMMONJS, COMMONJS_MARK } from './compiler.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const folder = join(root, 'dist', COMMONJS)
const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const entries = Object.values(exports).filter((entry) => entry.require !== undefined)

/** Re-exports the ESM type declarations, so that a class has the same type in both module systems. */
function declarationsOf(entry) {
  const from = posix.relative(posix.dirname(entry.require.types), entry.default)
  return `// @ts-ignore -- With "module": "node16" the compiler objects to an ES module here. Only its types are used.\nexport * from '${from}'\n`
}

async function build({ rolldown }, { failOnWarning, isPackage, movedTo }) {
  // Take the timestamp first, because files compiled after this point may be missing from the bundle.
  const began = new Date()
  await rm(folder, { recursive: true, force: true })
  const bundle = await rolldown({
    input: Object.fromEntries(
      entries.map((each) => [basename(each.require.default, '.cjs'), join(root, each.default)]),
    ),
    platform: 'node',
    external: isPackage,
    plugins: [movedTo(folder)],
    onLog: failOnWarning,
  })
  const names = { entryFileNames: '[name].cjs', chunkFileNames: 'part-[name].cjs' }
  // Jest refuses `import()` in CommonJS, so LevelDB is loaded with `require`.
  const format = { format: 'cjs', esModule: true, dynamicImportInCjs: false }
  await bundle.write({ dir: folder, ...format, keepNames: true, comments: false, ...names })
  await bundle.close()
  for (const entry of entries) writeFileSync(join(root, entry.require.types), declarationsOf(entry))
  writeFileSync(COMMONJS_MARK, '')
  utimesSync(COMMONJS_MARK, began, began)
}

// The bundler has no binary for some platforms. The ES modules still work there.
const bundler = await import('rolldown').catch((error) => {
  console.error(
    `Jest can't load this build of helios-raft, because the CommonJS bundle couldn't be built: ${error.message}`,
  )
})
if (bundler !== undefined) await build(bundler, await import('./bundle-library.mjs'))
