// Turns a compiled copy of the repository into the published package, in place: bundles the modules, and deletes what
// no program, compiler or reader of the manual reaches. It deletes sources, so it must never run on a working clone.
import { readdirSync, readFileSync, unlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import ts from 'typescript'
import { bundleLibrary } from '../build/bundle-library.mjs'
import { linksIn } from '../docs/links.mjs'

const SOURCE_MAP_COMMENT = /^\/\/# sourceMappingURL=.*\n?/m
/** The folders whose Markdown pages are published, besides those that package.json lists by name. */
const PAGE_FOLDERS = ['docs', 'examples', 'src']

/** @param stage - a disposable directory with package.json, the pages, `src` and a built `dist` */
export async function slimPackage(stage) {
  const { exports, files } = JSON.parse(readFileSync(join(stage, 'package.json'), 'utf8'))
  const entriesOf = (condition) => Object.values(exports).flatMap((entry) => entry[condition] ?? [])
  const inStage = (path) => join(stage, path)
  const dist = inStage('dist')
  // The flight recorder's build id is a digest of the core's files, which the next steps change.
  const { coreBuild } = await import(pathToFileURL(join(dist, 'testing/flight/build.js')).href)
  writeFileSync(join(dist, 'core/build-id'), coreBuild())
  removeSourceMaps(dist)

  const listModules = () => filesIn(dist).filter((file) => file.endsWith('.js'))
  const importsByModule = new Map(listModules().map((file) => [file, importsOf(file, '.js')]))
  // Other modules may be loaded by their path, so only the bundled ones are candidates for removal.
  const bundled = new Set(await bundleLibrary(stage, importsByModule))
  const modules = listModules()
  const needed = [...entriesOf('default').map(inStage), ...modules.filter((file) => !bundled.has(file))]
  removeAllBut(modules, importedBy(needed, '.js'))

  // `exports` hides the other declarations from a user's compiler.
  const declarations = filesIn(dist).filter((file) => file.endsWith('.d.ts'))
  removeAllBut(declarations, importedBy(entriesOf('types').map(inStage), '.d.ts'))

  const sources = filesIn(inStage('src')).filter((file) => !file.endsWith('.md'))
  removeAllBut(sources, linkedFiles(stage, files))
}

/** Also removes the comments that name the maps, because Vite and webpack warn about a map that is missing. */
function removeSourceMaps(dist) {
  for (const file of filesIn(dist)) {
    if (file.endsWith('.map')) unlinkSync(file)
    else if (/\.(js|d\.ts)$/.test(file)) writeFileSync(file, readFileSync(file, 'utf8').replace(SOURCE_MAP_COMMENT, ''))
  }
}

function filesIn(folder) {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
}

function removeAllBut(files, kept) {
  for (const file of files) if (!kept.has(file)) unlinkSync(file)
}

/** Returns `roots` and all files that they import, directly or not, also with `import()`. */
function importedBy(roots, extension) {
  const found = new Set(roots)
  for (const file of found) {
    for (const imported of importsOf(file, extension)) found.add(imported)
  }
  return found
}

function importsOf(file, extension) {
  const { importedFiles, referencedFiles } = ts.preProcessFile(readFileSync(file, 'utf8'))
  const paths = [...importedFiles.filter(({ fileName }) => fileName.startsWith('.')), ...referencedFiles]
  return paths.map(({ fileName }) => join(dirname(file), fileName.replace(/\.js$/, extension)))
}

/** Returns the files that the published pages link to. `listed` is the field `files` of package.json. */
function linkedFiles(stage, listed) {
  const files = [
    ...['README.md', ...listed.filter((path) => !path.includes('*'))].map((path) => join(stage, path)),
    ...PAGE_FOLDERS.flatMap((folder) => filesIn(join(stage, folder))),
  ]
  const targetsOf = (page) => linksIn(readFileSync(page, 'utf8')).map((link) => join(dirname(page), link.split('#')[0]))
  return new Set(files.filter((file) => file.endsWith('.md')).flatMap(targetsOf))
}
