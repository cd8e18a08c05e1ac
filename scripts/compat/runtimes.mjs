// `npm run runtimes [-- --check | NAME...]`: packs the package and Atlas KV, installs them into an empty folder, and
// tests each feature on each version of Node.js, Bun and Deno. Writes the results table to scripts/compat/README.md.
// With `--check` it only compares the results with that table, and exits with 1 if they differ. With names, such as
// Deno or "Node.js 26", it runs only those runtimes and prints the table. Needs a built dist.
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { commandLine } from '../build/programs.mjs'
import { packLibrary } from '../release/packed-library.mjs'
import { binaryOf } from './runtimes/binaries.mjs'
import { FEATURES, RUNTIMES } from './runtimes/list.mjs'
import { putIntoPage, tableOf } from './runtimes/table.mjs'
import { problemOf } from './runtimes/trials.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const { devDependencies, peerDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
// Drop this project's npm_* variables, so that they don't affect npm in another project.
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('npm_')))

function run(program, args, cwd) {
  return execFileSync(program, args, { cwd, env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })
}

/** Fills an empty folder with the packages, the test programs, and certificates from two authorities. */
async function prepareFolder(folder) {
  const { tarball } = await packLibrary(folder)
  const atlas = run(process.execPath, [join(root, 'examples/atlas-kv/scripts/pack.mjs'), folder], root).trim()
  writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }\n')
  const peers = Object.keys(peerDependencies).map((name) => `${name}@${devDependencies[name]}`)
  const options = ['--no-audit', '--no-fund', '--ignore-scripts', '--loglevel=error']
  run(...commandLine('npm', ['install', ...options, tarball, atlas, ...peers]), folder)
  cpSync(join(root, 'scripts/compat/runtimes/programs'), folder, { recursive: true })
  const certificates = join(root, 'examples/certificates/bin/helios-certs.js')
  run(process.execPath, [certificates, '--nodes', 'a,b,c', '--out', 'certificates'], folder)
  run(process.execPath, [certificates, '--nodes', 'stranger', '--out', 'others'], folder)
  for (const end of ['key', 'crt']) {
    cpSync(join(folder, `others/stranger.${end}`), join(folder, `certificates/stranger.${end}`))
  }
}

const isCheck = process.argv[2] === '--check'
const wanted = process.argv.slice(isCheck ? 3 : 2)
const chosen = RUNTIMES.filter(
  ({ name, version }) => wanted.length === 0 || wanted.some((each) => `${name} ${version}`.startsWith(each)),
)
if (chosen.length === 0) {
  console.error(
    `no runtime is called ${wanted.join(' or ')}: ${RUNTIMES.map(({ name, version }) => `${name} ${version}`).join(', ')}`,
  )
  process.exit(2)
}
const folder = mkdtempSync(join(tmpdir(), 'helios-raft-runtimes-'))
try {
  await prepareFolder(folder)
  const results = []
  for (const runtime of chosen) {
    const program = [await binaryOf(runtime), ...(runtime.args ?? [])]
    const problems = []
    for (const feature of FEATURES) {
      problems.push(await problemOf(feature, program, folder))
      console.error(`${runtime.name} ${runtime.version}, ${feature.name}: ${problems.at(-1) ?? 'works'}`)
    }
    results.push({ title: `${runtime.name} ${runtime.version}`, problems })
  }
  const table = tableOf(FEATURES, results)
  console.log(table)
  if (isCheck || chosen.length === RUNTIMES.length) putIntoPage(table, { script: 'runtimes', isCheck })
} finally {
  rmSync(folder, { recursive: true, force: true })
}
