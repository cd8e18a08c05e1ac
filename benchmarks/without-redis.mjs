// Compares sessions, rate limits and Socket.IO on this library with the usual packages on Redis. See README.md for
// usage. Each round restarts every system, in rotating order, with the same application (web/app.mjs) and clients
// (web/load.mjs). The table shows the medians over the rounds of both the results and the per-round ratios.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { cpus, tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { inDirectory, kill, median, memberAddresses, program, SYSTEMS, shown } from './queues/systems.mjs'
import { figuresOf } from './web/load.mjs'

const PACKAGES = ['redis@6.4.0', 'connect-redis@11.0.0', 'rate-limit-redis@6.0.1', '@socket.io/redis-adapter@8.3.0']
const APP = new URL('./web/app.mjs', import.meta.url)
const OURS = 'helios-raft'

const rounds = Number(process.argv[2] ?? 3)
if (!Number.isInteger(rounds) || rounds < 1 || process.argv.length > 3) {
  console.error('usage: node benchmarks/without-redis.mjs [ROUNDS], 3 by default')
  process.exit(process.argv[2] === '--help' ? 0 : 2)
}

function redisVersion() {
  try {
    return /(?<=v=)\S+/.exec(execFileSync('redis-server', ['--version'], { encoding: 'utf8' }))[0]
  } catch {
    console.error('redis-server is not on the PATH: install it, as by `apt install redis-server`')
    return process.exit(2)
  }
}

/**
 * Installs the packages and returns the URL of a module that exports them in order. Only a module in the install folder
 * can resolve them.
 */
function install() {
  const folder = mkdtempSync(join(tmpdir(), 'helios-without-redis-'))
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
  console.error(`installing ${PACKAGES.join(', ')}`)
  writeFileSync(join(folder, 'package.json'), '{}')
  const flags = ['--no-audit', '--no-fund', '--silent']
  execFileSync('npm', ['install', ...flags, ...PACKAGES], { cwd: folder, stdio: 'inherit' })
  const imports = PACKAGES.map((name) => `await import('${name.slice(0, name.lastIndexOf('@'))}')`)
  writeFileSync(join(folder, 'index.mjs'), `export default [${imports.join(', ')}]`)
  return pathToFileURL(join(folder, 'index.mjs')).href
}

async function onCluster(directory) {
  const members = await memberAddresses(3)
  return Object.keys(members).map((id) => ({ cluster: { id, members, directory } }))
}

async function onRedis({ server }, directory) {
  const { store, start } = await server(directory)
  await start()
  return Array.from({ length: 3 }, () => ({ redis: store.redis, packages }))
}

/** For each system, a function that returns the settings of its three processes. */
const SETUPS = {
  [OURS]: onCluster,
  'Redis, `everysec`': (directory) => onRedis(SYSTEMS.everysec, directory),
  'Redis, `always`': (directory) => onRedis(SYSTEMS.redis, directory),
}

async function portOf(child) {
  const [port, signal] = await Promise.race([once(child, 'message'), once(child, 'exit')])
  if (child.exitCode !== null || child.signalCode !== null) throw new Error(`a process ended with ${port ?? signal}`)
  return port
}

async function measure(name, directory) {
  const children = (await SETUPS[name](directory)).map((settings) => program(APP, settings))
  const figures = await figuresOf(await Promise.all(children.map(portOf)))
  // Kill the applications before Redis, or their clients would log connection errors.
  await Promise.all(children.map(kill))
  return figures
}

const conditions = [
  `${cpus().length} × ${cpus()[0].model}`,
  `Node.js ${process.versions.node}`,
  `Redis ${redisVersion()}`,
]
const packages = install()
const names = Object.keys(SETUPS)
const results = []
for (let round = 0; round < rounds; round++) {
  const result = {}
  // Rotate the order, because the first system in a round gets the coldest clients.
  for (const name of names.map((_, at) => names[(at + round) % names.length])) {
    console.error(`round ${round + 1} of ${rounds}: ${name}`)
    result[name] = await inDirectory((directory) => measure(name, directory))
  }
  results.push(result)
}

function cell(name, row) {
  const figure = shown(median(results.map((each) => each[name][row])))
  if (name === OURS) return figure
  return `${figure} (ours: ${median(results.map((each) => each[OURS][row] / each[name][row])).toFixed(2)} ×)`
}
console.log(`${[...conditions, ...PACKAGES].join(', ')}\n`)
console.log(`| | ${names.join(' | ')} |\n|---|${'---:|'.repeat(names.length)}`)
for (const row of Object.keys(results[0][OURS])) {
  console.log(`| ${row} | ${names.map((name) => cell(name, row)).join(' | ')} |`)
}
