// `npm run bullmq [-- RELEASE...]`: installs each BullMQ release into a temporary folder, and runs our BullMQ backend's
// tests against it. It also checks that the backend implements every method of the release's backend interface, and
// that the release's Lua scripts match the last reviewed ones. Without arguments, it tests the releases in the table in
// scripts/compat/README.md plus the latest, and rewrites that table. Exits with 1 if any cell is `no`. `--reviewed
// RELEASE` first records that release's scripts as reviewed. Needs a built dist.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { consoleLogger, MemoryNetwork, memoryStorage } from 'helios-raft'
import { bullmqBackend } from 'helios-raft/bullmq'
import { openCluster } from 'helios-raft/cluster'
import { commandLine } from '../build/programs.mjs'
import { changedScripts, recordReview, versionOf } from './bullmq-scripts.mjs'
import { putIntoPage, tableOf } from './runtimes/table.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const RELEASES = ['6.2.0', '6.7.12', devDependencies.bullmq, 'latest']
const INTERFACE = 'dist/esm/interfaces/queue-backend.d.ts'
const COLUMNS = [
  { name: 'the backend has all its methods' },
  { name: 'no unreviewed change in its Lua scripts' },
  { name: 'the tests of the backend pass' },
]
// Drop this project's npm_* variables, so that they don't affect npm in another project.
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('npm_')))

/** Returns BullMQ's folder. The test that moves jobs out of Redis needs ioredis installed next to it. */
function install(release, folder) {
  writeFileSync(join(folder, 'package.json'), '{ "private": true }\n')
  const args = [
    'install',
    '--no-audit',
    '--no-fund',
    '--ignore-scripts',
    '--loglevel=error',
    `bullmq@${release}`,
    'ioredis@5',
  ]
  execFileSync(...commandLine('npm', args), {
    cwd: folder,
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  return join(folder, 'node_modules/bullmq')
}

/** Resolves with a description of the required methods that the backend lacks, or null if it has them all. */
async function missingMethods(bullmq) {
  const types = readFileSync(join(bullmq, INTERFACE), 'utf8')
  const [declaration = ''] = /^export interface IQueueBackend\b[^]*?^\}/m.exec(types) ?? []
  const methods = new Set(declaration.match(/(?<=^ {4})\w+(?=[(<])/gm))
  if (methods.size === 0) return 'IQueueBackend was not found in its types'
  const transport = new MemoryNetwork().transport('a')
  const cluster = await openCluster({
    id: 'a',
    storage: memoryStorage(),
    transport,
    node: { logger: consoleLogger('error') },
  })
  const backend = bullmqBackend(cluster)('any', {})
  // Test with `in`, because the backend returns a throwing stub for any unknown property.
  const missing = [...methods].filter((name) => !(name in backend))
  await cluster.close()
  return missing.length === 0 ? null : `missing: ${missing.join(', ')}`
}

/** Runs the tests that import BullMQ. Returns null if all pass. */
function failedTests(bullmq) {
  const files = readdirSync(join(root, 'test'), { recursive: true })
    .map((name) => join('test', name))
    .filter((path) => path.endsWith('.test.ts') && readFileSync(join(root, path), 'utf8').includes(" from 'bullmq'"))
  const args = ['node_modules/vitest/vitest.mjs', 'run', ...files]
  const options = { cwd: root, env: { ...env, BULLMQ_FOLDER: bullmq }, stdio: ['ignore', process.stderr, 'inherit'] }
  return spawnSync(process.execPath, args, options).status === 0 ? null : 'tests failed'
}

async function resultOf(release) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'helios-raft-bullmq-')))
  try {
    console.error(`installing bullmq@${release} ...`)
    const bullmq = install(release, folder)
    const title = `BullMQ ${versionOf(bullmq)}`
    // A release without backend support would run the tests against any Redis listening on the default port.
    if (!existsSync(join(bullmq, INTERFACE))) return { title, problems: COLUMNS.map(() => `it has no ${INTERFACE}`) }
    if (isReviewed) recordReview(bullmq)
    return { title, problems: [await missingMethods(bullmq), changedScripts(bullmq), failedTests(bullmq)] }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

const isReviewed = process.argv[2] === '--reviewed'
const wanted = process.argv.slice(isReviewed ? 3 : 2)
if ((isReviewed && wanted.length !== 1) || !wanted.every((release) => /^\w[\w.-]*$/.test(release))) {
  console.error('usage: npm run bullmq [-- RELEASE... | -- --reviewed RELEASE], such as latest or 6.2.0')
  process.exit(wanted.includes('--help') ? 0 : 2)
}
const results = new Map()
for (const release of wanted.length > 0 ? wanted : RELEASES) {
  const result = await resultOf(release)
  results.set(result.title, result)
}
const table = tableOf(COLUMNS, [...results.values()])
console.log(table)
if ([...results.values()].some(({ problems }) => problems.some((problem) => problem !== null))) process.exitCode = 1
if (wanted.length === 0) putIntoPage(table, { script: 'bullmq', isCheck: false })
