// `npm run loaders [-- --check | NAME...]`: packs the package and installs it into an empty folder with test runners,
// compilers and bundlers. Each tool then writes to a cluster, and to a `ReplicatedLevel` on `levelStorage`, from ES
// modules and from CommonJS. Writes the results table to scripts/compat/README.md. With `--check` it only compares the
// results with that table. With names, such as Jest, it runs only those tools and prints the table. Exits with 1 if any
// cell is `no`. Needs a built dist.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, sep } from 'node:path'
import { commandLine } from '../build/programs.mjs'
import { KINDS, LOADERS, titleOf, WRITTEN } from './loaders/list.mjs'
import { packLibrary } from '../release/packed-library.mjs'
import { putIntoPage, tableOf } from './runtimes/table.mjs'
import { reasonIn } from './runtimes/trials.mjs'

const TIMEOUT_MS = 300_000
const env = {
  // Drop this project's npm_* variables, so that they don't affect npm in another project.
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'))),
  NO_COLOR: '1',
  NEXT_TELEMETRY_DISABLED: '1',
}

async function install(folder, loaders) {
  const { tarball } = await packLibrary(folder)
  writeFileSync(join(folder, 'package.json'), '{ "private": true }\n')
  const packages = new Set(loaders.flatMap((loader) => loader.packages))
  const args = ['install', '--no-audit', '--no-fund', '--ignore-scripts', '--loglevel=error', tarball, ...packages]
  execFileSync(...commandLine('npm', args), {
    cwd: folder,
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
}

/** Returns null on success, otherwise a one-line reason. */
function problemOf(loader, kind, folder) {
  const cwd = mkdtempSync(join(folder, 'project-'))
  for (const [name, text] of Object.entries({ 'package.json': `{ "type": "${kind.type}" }`, ...loader.files(kind) })) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true })
    writeFileSync(join(cwd, name), text)
  }
  const installed = (word) =>
    existsSync(join(folder, 'node_modules', word)) ? join(folder, 'node_modules', word) : word
  for (const args of loader.commands(kind)) {
    const options = { cwd, env, encoding: 'utf8', timeout: TIMEOUT_MS }
    const { status, signal, stdout, stderr } = spawnSync(process.execPath, args.map(installed), options)
    if (status === 0) continue
    // Truncate long lines: Node.js prints the source line that threw, which can be an entire minified bundle.
    console.error(`${stdout}${stderr}`.replaceAll(/^(.{300}).+$/gm, '$1 ...'))
    return reasonIn(stderr + stdout, { code: status, signal }).replaceAll(folder + sep, '')
  }
  const read = existsSync(join(cwd, 'read')) ? readFileSync(join(cwd, 'read'), 'utf8') : 'nothing'
  return read === WRITTEN ? null : `it has read ${read}`
}

const isCheck = process.argv[2] === '--check'
const wanted = process.argv.slice(isCheck ? 3 : 2)
const chosen = LOADERS.filter(({ name }) => wanted.length === 0 || wanted.some((each) => name.includes(each)))
if (chosen.length === 0) {
  console.error(`no tool is called ${wanted.join(' or ')}: ${LOADERS.map(({ name }) => name).join('; ')}`)
  process.exit(2)
}
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'helios-raft-loaders-')))
try {
  console.error('packing and installing ...')
  await install(folder, chosen)
  const results = chosen.map((loader) => {
    const problems = KINDS.map((kind) => problemOf(loader, kind, folder))
    console.error(`${loader.name}: ${problems.map((problem) => problem ?? 'works').join(', ')}`)
    return { title: titleOf(loader), problems }
  })
  const table = tableOf(KINDS, results)
  console.log(table)
  if (results.some(({ problems }) => problems.some((problem) => problem !== null))) process.exitCode = 1
  if (isCheck || chosen.length === LOADERS.length) putIntoPage(table, { script: 'loaders', isCheck })
} finally {
  rmSync(folder, { recursive: true, force: true })
}
