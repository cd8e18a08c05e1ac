// Defines the systems that the queue benchmarks compare, and starts their servers on free loopback ports, in a
// temporary folder. Kills every process that it started. The measuring is done elsewhere.
import { execFileSync, fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { cpus, tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { freePorts } from '../../scripts/compat/free-ports.mjs'
import { familyOf } from './processes.mjs'

const PACKAGES = ['bullmq@6.7.12', 'ioredis@5', 'pg@8']
const NOBODY = 65_534

export const SYSTEMS = {
  queue1: { title: '`cluster.queue`, one process', members: 1 },
  queue3: { title: '`cluster.queue`, three', members: 3 },
  bullmq1: { title: 'BullMQ on this, one process', members: 1, bullmq: true },
  bullmq3: { title: 'BullMQ on this, three', members: 3, bullmq: true },
  redis: { title: 'BullMQ on Redis, `always`', server: (directory) => redis('always', directory), bullmq: true },
  everysec: { title: 'BullMQ on Redis, `everysec`', server: (directory) => redis('everysec', directory), bullmq: true },
  postgres: { title: 'BullMQ on PostgreSQL', server: postgres, bullmq: true },
}

const folder = mkdtempSync(join(tmpdir(), 'helios-queue-bench-'))
const children = new Set()
const versions = new Set()
process.on('exit', () => {
  for (const child of children) killFamily(child)
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(130))

/** Installs BullMQ and its drivers, and returns the folder. A `kept` folder is reused across runs. */
export function installBullmq(kept) {
  const packages = kept === undefined ? folder : resolve(kept)
  if (!PACKAGES.every((name) => existsSync(join(packages, 'node_modules', name.split('@')[0])))) {
    console.error(`installing ${PACKAGES.join(', ')}`)
    mkdirSync(packages, { recursive: true })
    if (!existsSync(join(packages, 'package.json'))) writeFileSync(join(packages, 'package.json'), '{}')
    execFileSync('npm', ['install', '--no-audit', '--no-fund', '--silent', ...PACKAGES], {
      cwd: packages,
      stdio: 'inherit',
    })
  }
  versions.add(PACKAGES[0])
  return packages
}

/** Calls `use` with an empty directory, then kills all processes that were started. */
export async function inDirectory(use) {
  const directory = join(folder, 'data')
  mkdirSync(directory)
  const result = await use(directory)
  await Promise.all([...children].map(kill))
  rmSync(directory, { recursive: true, maxRetries: 5 })
  return result
}

export const program = (url, settings) => track(fork(url, [JSON.stringify(settings)], { execArgv: ['--expose-gc'] }))

/** Sends SIGKILL to the process and its children. */
export async function kill(child) {
  if (!children.has(child)) return
  killFamily(child)
  await once(child, 'exit')
}

export async function memberAddresses(count) {
  return Object.fromEntries((await freePorts(count)).map((port, at) => ['abc'[at], `127.0.0.1:${port}`]))
}

const conditions = () =>
  [`${cpus().length} × ${cpus()[0].model}`, `Node.js ${process.versions.node}`, ...versions].join(', ')
export const median = (values) => values.toSorted((one, other) => one - other)[values.length >> 1]
export const shown = (value) => value.toLocaleString('en-US', { maximumSignificantDigits: 3 })

export function printTable(names, rows) {
  console.log(`${conditions()}\n`)
  console.log(`| | ${names.map((name) => SYSTEMS[name].title).join(' | ')} |\n|---|${'---:|'.repeat(names.length)}`)
  for (const cells of rows) console.log(`| ${cells.join(' | ')} |`)
}

async function redis(appendfsync, dir) {
  const [port] = await freePorts(1)
  versions.add(`Redis ${/(?<=v=)\S+/.exec(output('redis-server', ['--version']))}`)
  const options = { port, bind: '127.0.0.1', dir, save: '', appendonly: 'yes', appendfsync }
  const flags = Object.entries(options).flatMap(([name, value]) => [`--${name}`, `${value}`])
  return { store: { redis: { host: '127.0.0.1', port } }, start: () => serve('redis-server', flags) }
}

/** Sets up PostgreSQL with its default settings, which flush every commit. */
async function postgres(parent) {
  const directory = join(parent, 'postgres')
  mkdirSync(directory)
  const [port] = await freePorts(1)
  versions.add(`PostgreSQL ${/\d\S+/.exec(output('postgres', ['--version']))}`)
  // PostgreSQL refuses to run as root.
  const user = process.getuid() === 0 ? { uid: NOBODY, gid: NOBODY, cwd: directory } : {}
  if (user.uid !== undefined) {
    for (const above of [folder, parent]) chmodSync(above, 0o711)
    chownSync(directory, NOBODY, NOBODY)
  }
  output('initdb', ['-D', directory, '-U', 'bench', '--auth=trust', '--no-sync'], user)
  const flags = ['-D', directory, '-h', '127.0.0.1', '-p', `${port}`, '-k', '']
  return {
    store: { postgres: { host: '127.0.0.1', port, user: 'bench', database: 'postgres', migrate: true } },
    start: () => serve('postgres', flags, user),
  }
}

function output(command, flags, options) {
  try {
    return execFileSync(command, flags, { ...options, encoding: 'utf8' })
  } catch (error) {
    if (error.code !== 'ENOENT') throw error
    throw new Error(`${command} is not on the PATH: install it, or leave its system out with --systems`, {
      cause: error,
    })
  }
}

function serve(command, flags, options) {
  const server = track(spawn(command, flags, options))
  let captured = ''
  return new Promise((ready, reject) => {
    const onData = (text) => {
      captured = `${captured}${text}`.slice(-2_000)
      if (/ready to accept/i.test(captured)) ready(server)
    }
    server.stdout.on('data', onData)
    server.stderr.on('data', onData)
    server.once('exit', () => reject(new Error(`${command} ended before it was ready:\n${captured}`)))
  })
}

function track(child) {
  children.add(child)
  child.once('exit', () => children.delete(child))
  return child
}

/**
 * PostgreSQL forks a process per connection, so the parent is stopped first to prevent new forks, then killed along
 * with its children.
 */
function killFamily(child) {
  child.kill('SIGSTOP')
  for (const pid of familyOf(child.pid)) {
    try {
      process.kill(pid, 'SIGKILL')
    } catch (error) {
      if (error.code !== 'ESRCH') throw error
    }
  }
}
