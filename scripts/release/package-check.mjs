// Checks the package as users will install it: packs it into a temporary directory, inspects its contents, and runs
// publint on its package.json and attw on its types. Exits with 1 on any problem. Needs a built dist.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import { publint } from 'publint'
import { formatMessage } from 'publint/utils'
import { commandLine } from '../build/programs.mjs'
import { COMMONJS } from '../build/compiler.mjs'
import { JOINED } from '../build/bundle-library.mjs'
import { isAlive, linksIn } from '../docs/links.mjs'
import { packLibrary, unpack } from './packed-library.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const DEPENDENCIES_MAX = 4
/** Our types extend theirs, so they need ranges, which let an application share its copy. All others are pinned. */
const SHARED_DEPENDENCIES = ['abstract-level', 'eventemitter3']
const PINNED = /^\d+\.\d+\.\d+$/
/** A caret range, after any single versions that precede an excluded one. */
const RANGE = /^(\d+\.\d+\.\d+ \|\| )*\^\d+\.\d+\.\d+$/
/** What npm counts as install scripts of a package that doesn't come from a registry. */
const INSTALL_SCRIPTS = ['preinstall', 'install', 'postinstall', 'prepare']
/** Allowlist of the package's files. Anything else was included by mistake. */
const WANTED = [
  /^(package\.json|LICENSE|[A-Z]+\.md)$/,
  /^docs\/.+\.(md|svg|webp)$/,
  /^examples\/README\.md$/,
  /^examples\/[\w-]+\/(README\.md|src\/[\w.-]+\.ts|[\w-]+\.mjs)$/,
  /^examples\/atlas-kv\/(docs\/.+\.md|deploy\/.+\.(cfg|json|ya?ml))$/,
  /^examples\/guides\/.+\.(mjs|yaml)$/,
  /^dist\/.+\.(js|d\.ts)$/,
  /^dist\/core\/build-id$/,
  /^dist\/commonjs\/[\w-]+\.(cjs|d\.cts)$/,
  /^src\/.+\.(ts|md)$/,
]
const UNWANTED = [/^(dist|src)\/.*\.(test|spec)\./, /tsbuildinfo/, /(^|\/)(test|node_modules|coverage|data)\//]
const NEEDED = ['package.json', 'README.md', 'LICENSE', 'CHANGELOG.md', 'UPGRADING.md']
const ALERTS = 'examples/atlas-kv/deploy/monitoring/alerts.yml'

function run(command, args) {
  const result = spawnSync(...commandLine(command, args), { cwd: root, encoding: 'utf8', maxBuffer: 64 * 1024 * 1024 })
  if (result.error) throw result.error
  return result
}

function problemsOfContents(contents, paths) {
  const held = new Set(paths)
  const isWanted = (path) => WANTED.some((pattern) => pattern.test(path)) && !UNWANTED.some((bad) => bad.test(path))
  const hasSource = (path) => existsSync(join(root, path.replace(/^dist\//, 'src/').replace(/(\.d\.ts|\.js)$/, '.ts')))
  const isGenerated = (path) => [JOINED, COMMONJS].includes(path.split('/')[1]) || path === 'dist/core/build-id'
  const read = (path) => readFileSync(join(contents, path), 'utf8')
  return [
    ...paths.filter((path) => !isWanted(path)).map((path) => `${path} has no business in the package`),
    ...NEEDED.filter((path) => !held.has(path)).map((path) => `${path} is missing`),
    ...paths
      .filter((path) => path.startsWith('dist/') && !isGenerated(path) && !hasSource(path))
      .map((path) => `${path} is left over from a source that is gone: delete dist and build again`),
    ...paths
      .filter((path) => read(path).includes(root.replace(/[\\/]$/, '')))
      .map((path) => `${path} mentions the directory that it was built in`),
    ...paths
      .filter((path) => path.startsWith('dist/') && read(path).includes('//# sourceMappingURL='))
      .map((path) => `${path} names a source map, and the package has none`),
  ]
}

/** Checks that no packaged file imports a file that was left out. */
function problemsOfImports(contents, paths) {
  const held = new Set(paths)
  return paths.flatMap((path) => {
    if (!/^dist\/.+\.(js|d\.c?ts)$/.test(path)) return []
    const imports = readFileSync(join(contents, path), 'utf8').matchAll(
      /\b(?:from |import[ (])['"](\.[^'"\n]+\.js)['"]/g,
    )
    const extension = path.endsWith('.js') ? '.js' : '.d.ts'
    return [...imports]
      .map(([, target]) => posix.join(posix.dirname(path), target).replace(/\.js$/, extension))
      .filter((target) => !held.has(target))
      .map((target) => `${path} imports ${target}, which is not in the package`)
  })
}

/** Checks that the links of the packaged pages, and the pages that the alerts name, resolve within the package. */
function problemsOfLinks(contents, paths) {
  const read = (path) => readFileSync(join(contents, path), 'utf8')
  const links = [
    ...paths
      .filter((path) => path.endsWith('.md'))
      .flatMap((page) => linksIn(read(page)).map((link) => [page, link, page])),
    ...Array.from(read(ALERTS).matchAll(/^ +page: (\S+)$/gm), ([, link]) => [ALERTS, link, 'README.md']),
  ]
  return links
    .filter(([, link, page]) => !isAlive(contents, { page, link }))
    .map(
      ([file, link]) =>
        `${file} links to ${link}, which is not in the package: add it to files in package.json, or write that it is in a clone`,
    )
}

function problemsOfManifest(manifest) {
  const names = Object.keys(manifest.dependencies ?? {})
  const isShared = (name) => SHARED_DEPENDENCIES.includes(name)
  const loose = names.filter((name) => !isShared(name) && !PINNED.test(manifest.dependencies[name]))
  const unshared = names.filter((name) => isShared(name) && !RANGE.test(manifest.dependencies[name]))
  const tooMany = names.length > DEPENDENCIES_MAX ? [`${names.length} dependencies, at most ${DEPENDENCIES_MAX}`] : []
  const hooks = INSTALL_SCRIPTS.filter((name) => manifest.scripts?.[name])
  return [
    ...tooMany,
    ...loose.map((name) => `dependency ${name} is not pinned: ${manifest.dependencies[name]}`),
    ...unshared.map((name) => `dependency ${name} needs a range such as ^1.2.3: ${manifest.dependencies[name]}`),
    ...hooks.map((name) => `npm would ask users to approve the script '${name}'`),
  ]
}

async function problemsByPublint(tarball) {
  const { buffer } = new Uint8Array(readFileSync(tarball))
  const { messages, pkg } = await publint({ pack: { tarball: buffer }, strict: true, level: 'warning' })
  return messages.map((message) => `publint: ${formatMessage(message, pkg, { color: false })}`)
}

function problemsByAttw(tarball) {
  const args = [tarball, '--no-color', '--no-emoji', '--format', 'ascii']
  const { status, stdout, stderr } = run('attw', args)
  return status === 0 ? [] : [`attw ended with ${status}:\n${stdout}${stderr}`]
}

const directory = mkdtempSync(join(tmpdir(), 'helios-raft-package-'))
try {
  const { tarball, paths, sizeBytes } = await packLibrary(directory)
  const contents = unpack(tarball, directory)
  const manifest = JSON.parse(readFileSync(join(contents, 'package.json'), 'utf8'))
  const problems = [
    ...problemsOfContents(contents, paths),
    ...problemsOfImports(contents, paths),
    ...problemsOfLinks(contents, paths),
    ...problemsOfManifest(manifest),
    ...(await problemsByPublint(tarball)),
    ...problemsByAttw(tarball),
  ]
  for (const problem of problems) console.error(problem)
  console.log(`package: files=${paths.length} sizeBytes=${sizeBytes} problems=${problems.length}`)
  process.exitCode = problems.length === 0 ? 0 : 1
} finally {
  rmSync(directory, { recursive: true, force: true })
}
