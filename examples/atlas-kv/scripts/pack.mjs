// `npm run pack:atlas [-- DIRECTORY]`: packs Atlas KV into one file that `npm install -g` can install anywhere, without this clone or a
// registry. The file contains all dependencies, including the library, at the lockfile's versions. Needs a built dist.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { cp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join, relative, resolve, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { FOLDER } from './clone-programs.mjs'
import { packDocs } from './packed-docs.mjs'
import { pack } from '../../../scripts/release/packed-library.mjs'
import { bundlePrograms, PROGRAMS } from './packed-programs.mjs'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const source = join(root, 'examples/atlas-kv')
const LIBRARY = 'helios-raft'
/** Files that only a debugger, the next build or Jest reads. Programs that embed Atlas need the types. */
const EXCLUDED_FILES = /\.(map|tsbuildinfo|joined)$|dist[\\/]commonjs$/

const manifestIn = (directory) => JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'))

/** Resolves a package's directory from `from` as Node would. Returns null if the package isn't installed. */
function installed(name, from) {
  for (let at = from; ; at = dirname(at)) {
    const candidate = join(at, 'node_modules', name)
    if (existsSync(join(candidate, 'package.json'))) return candidate
    if (at === dirname(at)) return null
  }
}

/** Copies the files that users need at run time from one of this repository's packages. */
async function copyWorkspacePackage(from, to, folders) {
  const filter = (path) => !EXCLUDED_FILES.test(path)
  for (const name of ['package.json', 'LICENSE', 'README.md', ...folders]) {
    const path = join(from, name)
    if (existsSync(path)) await cp(path, join(to, name), { recursive: true, filter })
  }
}

/** Copies a package's transitive dependencies to the same relative paths under `stage`. */
async function copyDependencies(from, stage, done = new Set()) {
  const { dependencies = {}, optionalDependencies = {} } = manifestIn(from)
  for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
    const found = name === LIBRARY ? root : installed(name, from)
    if (found === null && name in optionalDependencies) continue
    if (found === null) throw new Error(`${name} is not installed: run npm ci`)
    if (done.has(found)) continue
    done.add(found)
    if (found === root) {
      await copyWorkspacePackage(root, join(stage, 'node_modules', LIBRARY), ['dist'])
    } else {
      // npm may install a package in the root or in Atlas KV's own folder. The stage has one node_modules for both.
      const base = found.startsWith(`${source}${sep}`) ? source : root
      const filter = (path) => !isNested(found, path)
      await cp(found, join(stage, relative(base, found)), { recursive: true, filter, force: false, errorOnExist: true })
    }
    await copyDependencies(found, stage, done)
  }
}

/**
 * Whether `path` is in the package's nested node_modules. Nested packages are copied only when something depends on
 * them.
 */
const isNested = (found, path) => relative(found, path).split(sep)[0] === 'node_modules'

/** Atlas KV imports one module of the library by its path in the clone, which doesn't exist in the package. */
async function copyCredentialText(stage) {
  for (const name of ['credential-text.js', 'credential-text.d.ts']) {
    await cp(join(root, 'dist/transports/tcp/security', name), join(stage, 'dist/config', name))
  }
}

const target = resolve(process.argv[2] ?? source)
const stage = mkdtempSync(join(tmpdir(), 'atlas-kv-pack-'))
try {
  const { devDependencies: _, private: __, scripts: ___, ...manifest } = manifestIn(source)
  await copyWorkspacePackage(source, stage, manifest.files)
  await bundlePrograms({ from: join(source, 'dist'), to: join(stage, 'dist') })
  for (const name of PROGRAMS) writeFileSync(join(stage, 'dist', `${name}.js`), `import './${FOLDER}/${name}.js'\n`)
  await copyCredentialText(stage)
  await packDocs({ root, source, stage })
  // Alerts link to their doc pages by repository path, which differs in the package.
  for (const name of ['alerts.yml', 'alerts.test.yml']) {
    const file = join(stage, 'deploy/monitoring', name)
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('examples/atlas-kv/docs/', 'docs/'))
  }
  await copyDependencies(source, stage)
  const dependencies = { ...manifest.dependencies, [LIBRARY]: manifestIn(root).version }
  const files = [...manifest.files, 'docs']
  const packed = { ...manifest, files, dependencies, bundleDependencies: Object.keys(dependencies) }
  writeFileSync(join(stage, 'package.json'), `${JSON.stringify(packed, null, 2)}\n`)
  mkdirSync(target, { recursive: true })
  console.log(pack(stage, target).tarball)
} finally {
  await rm(stage, { recursive: true, force: true })
}
