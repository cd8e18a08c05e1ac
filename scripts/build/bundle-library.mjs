// Bundles the compiled modules of the published package, because resolving, reading and linking hundreds of small files
// takes more than half of the import time. A module that unbundled code imports keeps its path and re-exports from one
// of a few bundles, so all importers get the same classes.
import { readFileSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { rolldown } from 'rolldown'

/** Subfolder of `dist` for the bundles. */
export const JOINED = 'joined'
/**
 * Entry points that stay unbundled. Tests don't need a fast start, and some read files relative to their own module.
 */
const UNBUNDLED = ['./testing']
const IMPORT = /^(?:import|export)\s(?:[\w$*{},\s]+\sfrom\s+)?['"](\.[^'"]+)['"]/gm
const RELATIVE_URL = /new URL\('(\.[^']*)', import\.meta\.url\)/g

/** Prefix of the runtime helpers that the bundler injects. */
const HELPERS = '@oxc-project/runtime/'

/** Returns whether an import id refers to a package in node_modules. */
export const isPackage = (id) => /^[@a-z]/i.test(id) && !/^[a-z]:[\\/]/i.test(id) && !id.startsWith(HELPERS)

/** A bundler log handler that turns warnings into errors. */
export function failOnWarning(level, log) {
  if (level !== 'debug' && level !== 'info') throw new Error(log.message)
}

/**
 * Returns a bundler plugin that rewrites `new URL('./file.js', import.meta.url)` so that it still resolves from the
 * output `folder`. Other uses of `import.meta` would change meaning after bundling, so they fail the build.
 */
export function movedTo(folder) {
  function handler(code, file) {
    if (code.replaceAll(RELATIVE_URL, '').replaceAll('createRequire(import.meta.url)', '').includes('import.meta')) {
      throw new Error(`${file} is moved by the bundler: use import.meta only as new URL('./file.js', import.meta.url)`)
    }
    const expressions = startsOfNew(this.parse(code))
    const moved = code.replaceAll(RELATIVE_URL, (text, path, start) => {
      // The same text also occurs in messages, as advice to users.
      if (!expressions.includes(start)) return text
      const target = relative(folder, join(dirname(file), path)).replaceAll(sep, '/')
      return `new URL('${target}${path.endsWith('/') ? '/' : ''}', import.meta.url)`
    })
    // Line numbers are unchanged, so the source map is still valid.
    return { code: moved, map: null }
  }
  return { name: 'moved', transform: { filter: { code: 'import.meta.' }, handler } }
}

/** Returns the offsets of all `new` expressions in a syntax tree. */
function startsOfNew(node) {
  if (typeof node !== 'object' || node === null) return []
  return [...(node.type === 'NewExpression' ? [node.start] : []), ...Object.values(node).flatMap(startsOfNew)]
}

/** Returns an entry point and its transitive static imports. Dynamic `import()` is not followed. */
function filesOf(entry) {
  const files = new Set([entry])
  for (const file of files) {
    for (const [, path] of readFileSync(file, 'utf8').matchAll(IMPORT)) files.add(join(dirname(file), path))
  }
  return files
}

/**
 * Resolves with the paths of the modules that it has bundled.
 * @param stage - a disposable directory with package.json and a built `dist`
 * @param importsByModule - the files that each module of `dist` imports directly
 */
export async function bundleLibrary(stage, importsByModule) {
  const dist = join(stage, 'dist')
  const { exports } = JSON.parse(readFileSync(join(stage, 'package.json'), 'utf8'))
  const entries = Object.entries(exports).filter(([name, { default: file }]) => file && !UNBUNDLED.includes(name))
  /**
   * Maps each file to the entry points that load it. Files with the same set are bundled together, so that no entry
   * point loads unneeded code.
   */
  const users = new Map()
  for (const [at, [, { default: file }]] of entries.entries()) {
    for (const each of filesOf(join(stage, file))) users.set(each, `${users.get(each) ?? ''}-${at}`)
  }
  const nameOf = (file) => relative(dist, file).replace(/\.js$/, '').replaceAll(sep, '/')
  const modulesOf = (all) => [...users.keys()].filter((file) => users.get(file) === all).map(nameOf)
  // The bundles export only what these modules do, and leave out the code that nothing uses.
  const inputs = [
    ...entries.map(([, { default: file }]) => join(stage, file)),
    ...[...importsByModule].flatMap(([file, imports]) => (users.has(file) ? [] : imports)),
  ].filter((file) => users.has(file))
  const bundle = await rolldown({
    // A comment above each module in a bundle gives its path from here.
    cwd: stage,
    input: Object.fromEntries(inputs.map((file) => [nameOf(file), file])),
    platform: 'node',
    external: isPackage,
    plugins: [movedTo(join(dist, JOINED))],
    onLog: failOnWarning,
  })
  await bundle.write({
    dir: dist,
    format: 'esm',
    // Function and class names may appear in the library's messages.
    keepNames: true,
    comments: false,
    entryFileNames: '[name].js',
    chunkFileNames: `${JOINED}/[name].js`,
    codeSplitting: {
      // A group also captures its files' imports unless another group has claimed them, so the most widely shared
      // groups get priority.
      groups: [...new Set(users.values())]
        .sort((a, b) => b.split('-').length - a.split('-').length)
        .map((all, at) => ({
          name: `${mainFolderOf(modulesOf(all))}-${at + 1}`,
          test: (id) => users.get(id) === all,
          priority: -at,
        })),
    },
  })
  await bundle.close()
  return [...users.keys()]
}

/** Returns the top folder that holds most of the modules. It names their bundle, which is what a stack trace shows. */
function mainFolderOf(names) {
  const folders = names.map((name) => name.split('/')[0])
  const countOf = (folder) => folders.filter((each) => each === folder).length
  return [...new Set(folders)].sort((a, b) => countOf(b) - countOf(a))[0]
}
