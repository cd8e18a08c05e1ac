// Finds the test files of a checkout that use the library only through its public entry points. Other tests may fail
// after any refactoring, so their failure would say nothing about users' programs.
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join, posix, sep } from 'node:path'

const TYPE_IMPORT = /^(?:import|export) type [^']*? from '[^']+'/gm
/** Matches imports, and also the paths of programs that a test starts and of files that it reads. */
const RELATIVE_PATH = /['`](\.\.?\/[^'`\s]*|[\w/-]+\.mjs)['`]/g
const PACKAGE_IMPORT = /from 'helios-raft(?:\/[\w-]+)?'$/m
/** The code in these folders reads the docs, or checks the fields of the core's state, which are no stable API. */
const PRIVATE_FOLDERS = ['test/unit/docs/', 'test/unit/core/']

/** Returns the files that reach an entry point, and nothing else outside `test/`, also through their helpers. */
export function publicTests(checkout) {
  const entryPoints = entryPointsOf(checkout)
  return readdirSync(join(checkout, 'test'), { recursive: true })
    .map((file) => `test/${file.replaceAll(sep, '/')}`)
    .filter((file) => file.endsWith('.test.ts'))
    .filter((file) => {
      const outside = [...dependenciesOutsideTests(checkout, file)]
      return outside.length > 0 && outside.every((path) => entryPoints.has(path))
    })
    .sort()
}

function entryPointsOf(checkout) {
  const { exports } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'))
  const built = Object.values(exports).flatMap((entry) => entry.default?.replace('./', '') ?? [])
  return new Set(['helios-raft', ...built, ...built.map((path) => path.replace('dist/', 'src/'))])
}

function dependenciesOutsideTests(checkout, testFile) {
  const outside = new Set()
  const modules = new Set([testFile])
  for (const module of modules) {
    if (PRIVATE_FOLDERS.some((folder) => module.startsWith(folder))) outside.add(module)
    const text = readFileSync(join(checkout, module), 'utf8').replace(TYPE_IMPORT, '')
    if (PACKAGE_IMPORT.test(text)) outside.add('helios-raft')
    for (const [, relative] of text.matchAll(RELATIVE_PATH)) {
      const path = posix.join(posix.dirname(module), relative)
      // Compiled test tooling counts as outside, because it is built against the library's internals.
      if (/^(src|dist|docs|examples|scripts|benchmarks|playground)\/|\/dist\//.test(path)) outside.add(path)
      else for (const helper of modulesAt(checkout, path)) modules.add(helper)
    }
  }
  return outside
}

function modulesAt(checkout, path) {
  if (!/^test\/.*\.[cm]?[jt]s$/.test(path)) return []
  const isFile = (each) => statSync(join(checkout, each), { throwIfNoEntry: false })?.isFile()
  return [path, path.replace(/\.js$/, '.ts')].filter(isFile)
}
