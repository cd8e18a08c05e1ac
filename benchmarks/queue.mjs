// `cluster.queue` beside BullMQ on Redis: `node benchmarks/queue.mjs [ROUNDS]` on a built package, on Linux with `redis-server`. BullMQ is
// installed into a temporary folder. In each round every system is started anew, in another order, and measured by the same program
// (queue-load.mjs). The table has the medians of the rounds, and the ratio to Redis with `appendfsync always` within each round.
import { execFileSync, fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { cpus, tmpdir } from 'node:os'
import { join } from 'node:path'

const PACKAGES = ['bullmq@6.7.12', 'ioredis@5']
const LOAD = new URL('./queue-load.mjs', import.meta.url)
const BASE = 'Redis, always'

const rounds = Number(process.argv[2] ?? 3)
if (!Number.isInteger(rounds) || rounds < 1) {
  console.error('usage: node benchmarks/queue.mjs [ROUNDS], 3 by default')
  process.exit(process.argv[2] === '--help' ? 0 : 2)
}
const folder = mkdtempSync(join(tmpdir(), 'helios-queue-bench-'))
const children = new Set()
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL')
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130))

function followed(child) {
  children.add(child)
  child.once('exit', () => children.delete(child))
  return child
}

const program = (settings) => followed(fork(LOAD, [JSON.stringify(settings)], { execArgv: ['--expose-gc'] }))

async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'))
  await Promise.all(servers.map((server) => once(server, 'listening')))
  const ports = servers.map((server) => server.address().port)
  await Promise.all(servers.map((server) => once(server.close(), 'close')))
  return ports
}

/** The program is the first member. Of three it is a follower, as two of them are. */
async function cluster(count, directory) {
  const ports = await freePorts(count)
  const members = Object.fromEntries(ports.map((port, at) => ['abc'[at], `127.0.0.1:${port}`]))
  const [own, ...ids] = Object.keys(members)
  const others = ids.map((id) => program({ cluster: { id, members, directory } }).pid)
  return program({ cluster: { id: own, members, directory }, others })
}

async function redis(appendfsync, dir) {
  const [port] = await freePorts(1)
  const options = { port, bind: '127.0.0.1', dir, save: '', appendonly: 'yes', appendfsync }
  const server = followed(
    spawn(
      'redis-server',
      Object.entries(options).flatMap(([name, value]) => [`--${name}`, `${value}`]),
    ),
  )
  await new Promise((resolve, reject) => {
    server.stdout.on('data', (text) => String(text).includes('Ready to accept') && resolve())
    server.once('error', () =>
      reject(new Error('redis-server was not found: install it, as by `apt install redis-server`')),
    )
  })
  return program({ redis: { port, folder }, others: [server.pid] })
}

const SYSTEMS = {
  'one process': (directory) => cluster(1, directory),
  'three processes': (directory) => cluster(3, directory),
  [BASE]: (directory) => redis('always', directory),
  'Redis, everysec': (directory) => redis('everysec', directory),
}

async function measure(name, directory) {
  mkdirSync(directory)
  const child = await SYSTEMS[name](directory)
  const [figures] = await Promise.race([once(child, 'message'), once(child, 'exit')])
  if (typeof figures !== 'object' || figures === null) throw new Error(`the program ended while it measured ${name}`)
  await Promise.all([...children].map((each) => (each.kill('SIGKILL'), once(each, 'exit'))))
  rmSync(directory, { recursive: true })
  return figures
}

console.error(`installing ${PACKAGES.join(' and ')}`)
writeFileSync(join(folder, 'package.json'), '{}')
execFileSync('npm', ['install', '--no-audit', '--no-fund', '--silent', ...PACKAGES], { cwd: folder, stdio: 'inherit' })
const names = Object.keys(SYSTEMS)
const results = []
for (let round = 0; round < rounds; round++) {
  const result = {}
  for (const name of round % 2 === 0 ? names : names.toReversed()) {
    console.error(`round ${round + 1} of ${rounds}: ${name}`)
    result[name] = await measure(name, join(folder, 'data'))
  }
  results.push(result)
}

const median = (of) => results.map(of).sort((one, other) => one - other)[rounds >> 1]
const shown = (value) => value.toLocaleString('en-US', { maximumSignificantDigits: 3 })
const [redisVersion] = /(?<=v=)\S+/.exec(execFileSync('redis-server', ['--version'], { encoding: 'utf8' }))
console.log(
  `${cpus().length} × ${cpus()[0].model}, Node.js ${process.versions.node}, Redis ${redisVersion}, ${PACKAGES[0]}\n`,
)
console.log(`| | ${names.join(' | ')} |\n|---|${'---:|'.repeat(names.length)}`)
for (const row of Object.keys(results[0][BASE])) {
  const cells = names.map((name) => {
    const ratio = name === BASE ? '' : ` (${median((each) => each[name][row] / each[BASE][row]).toFixed(2)} ×)`
    return `${shown(median((each) => each[name][row]))}${ratio}`
  })
  console.log(`| ${row} | ${cells.join(' | ')} |`)
}
