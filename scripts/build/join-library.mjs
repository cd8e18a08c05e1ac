// Joins the compiled modules of a package that is put together for its users: more than half of the time of an import went into finding,
// reading and linking hundreds of small files. Every module keeps its place and its exports, which now come from one of few joined files,
// so whatever else imports it gets the same classes.
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join, relative, sep } from 'node:path'
import { rolldown } from 'rolldown'

/** Below `dist`. */
export const JOINED = 'joined'
/** Tests don't need a fast start, and some of them read files next to their own. */
const KEPT = ['./testing']
const IMPORT = /^(?:import|export)\s(?:[\w$*{},\s]+\sfrom\s+)?['"](\.[^'"]+)['"]/gm
const NEIGHBOUR = /new URL\('(\.[^']*)', import\.meta\.url\)/g

/** What the bundler itself adds. */
const HELPERS = '@oxc-project/runtime/'

/** Whether a bundler finds it in node_modules. */
export const isPackage = (id) => /^[@a-z]/i.test(id) && !/^[a-z]:[\\/]/i.test(id) && !id.startsWith(HELPERS)

/** For the bundler. */
export function failOnWarning(level, log) {
  if (level !== 'debug' && level !== 'info') throw new Error(log.message)
}

/**
 * For the bundler, whose output is in `folder`: a file that a module names by `new URL('./file.js', import.meta.url)` is still found from
 * there. Other uses of `import.meta` would mean another place than they do in a clone, so they fail the build.
 */
export function movedTo(folder) {
  const handler = (code, file) => {
    if (code.replaceAll(NEIGHBOUR, '').replaceAll('createRequire(import.meta.url)', '').includes('import.meta'))
      throw new Error(`${file} is moved by the bundler: use import.meta only as new URL('./file.js', import.meta.url)`)
    const moved = code.replaceAll(NEIGHBOUR, (_, path) => {
      const target = relative(folder, join(dirname(file), path)).replaceAll(sep, '/')
      return `new URL('${target}${path.endsWith('/') ? '/' : ''}', import.meta.url)`
    })
    // No line has moved, so the source map still holds.
    return { code: moved, map: null }
  }
  return { name: 'moved', transform: { filter: { code: 'import.meta.' }, handler } }
}

/** The files that an entry loads at once, itself too. What it loads later, by `import()`, doesn't count. */
export function filesOf(entry) {
  const files = new Set([entry])
  for (const file of files)
    for (const [, path] of readFileSync(file, 'utf8').matchAll(IMPORT)) files.add(join(dirname(file), path))
  return files
}

/** @param stage - where the package lies, compiled and without other files */
export async function joinLibrary(stage) {
  const dist = join(stage, 'dist')
  const { exports } = JSON.parse(readFileSync(join(stage, 'package.json'), 'utf8'))
  const entries = Object.entries(exports).filter(([name, { default: file }]) => file && !KEPT.includes(name))
  /** By file: the entries that load it. Files with the same ones are joined, so that no entry loads what it doesn't need. */
  const users = new Map()
  for (const [at, [, { default: file }]] of entries.entries())
    for (const each of filesOf(join(stage, file))) users.set(each, `${users.get(each) ?? ''}-${at}`)
  const nameOf = (file) => relative(dist, file).replace(/\.js$/, '').replaceAll(sep, '/')
  const bundle = await rolldown({
    input: Object.fromEntries([...users.keys()].map((file) => [nameOf(file), file])),
    platform: 'node',
    external: isPackage,
    plugins: [{ name: 'maps-of-the-compiler', load: withItsMap }, movedTo(join(dist, JOINED))],
    onLog: failOnWarning,
  })
  await bundle.write({
    dir: dist,
    format: 'esm',
    // Names of functions and classes may be part of what the library says.
    keepNames: true,
    comments: false,
    sourcemap: true,
    entryFileNames: '[name].js',
    chunkFileNames: `${JOINED}/[name].js`,
    codeSplitting: {
      // A group takes what its files import, too, unless another one has it: those that more entries load come first.
      groups: [...new Set(users.values())]
        .sort((a, b) => b.split('-').length - a.split('-').length)
        .map((all, at) => ({ name: `part-${at + 1}`, test: (id) => users.get(id) === all, priority: -at })),
    },
  })
  await bundle.close()
  // What is joined has other maps now.
  for (const file of users.keys())
    if (!readFileSync(file, 'utf8').includes('sourceMappingURL=')) rmSync(`${file}.map`, { force: true })
}

/** So that a debugger still finds the TypeScript. */
function withItsMap(file) {
  const map = `${file}.map`
  if (!existsSync(map)) return null
  return { code: readFileSync(file, 'utf8'), map: JSON.parse(readFileSync(map, 'utf8')) }
}
