// Demonstrates that a role has one holder at a time: packs the package, installs it in an empty folder, runs the
// manual's app.mjs in three processes, kills the one that runs the job, and waits for another to take over. Exits with
// 1 if two ever ran the job concurrently, or none took over. With --deploy, each process in turn is stopped with SIGTERM
// while it runs the job, and restarted. With --hang, the disk of the process that runs the job hangs instead: see
// takeover-hang.mjs. Needs a built dist, and registry access for the dependencies.
import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { commandLine } from '../build/programs.mjs'
import { packLibrary } from '../release/packed-library.mjs'
import { measureHang } from './takeover-hang.mjs'

if (process.argv.length === 3 && process.argv[2] === '--hang') {
  await measureHang()
  process.exit(0)
}

const isDeployment = process.argv[2] === '--deploy'
if (process.argv.length > (isDeployment ? 3 : 2)) {
  console.log(
    'usage: npm run takeover [-- --deploy | --hang]: kills the process that holds a role, and waits for the next.\n' +
      '--deploy stops it by SIGTERM instead and starts it again, three times.\n' +
      "--hang measures how long a role is unattended after its holder's disk hangs",
  )
  process.exit(process.argv[2] === '--help' ? 0 : 2)
}

const root = fileURLToPath(new URL('../..', import.meta.url))
const TIMEOUT_MS = 90_000
/** How long a process runs the job before it is stopped. */
const WORK_MS = 3_000
/** A readiness probe, because a rollout stops the next process only when all are ready. */
const PROBE = `while (!cluster.health().ready) await sleep(50)\nconsole.log('is ready')\n`
const page = readFileSync(join(root, 'docs/reference/cluster.md'), 'utf8')
const sampleOf = (name) => new RegExp(`\`\`\`js\\n(// ${name}\\n[^]*?)\`\`\``).exec(page)[1]
const folder = mkdtempSync(join(tmpdir(), 'helios-raft-takeover-'))
// Drop this project's npm_* variables, so that they don't affect npm in another project.
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('npm_')))

function npm(args, cwd) {
  return execFileSync(...commandLine('npm', args), { cwd, env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] })
}

/** Echoes the processes' output, and records when each ran the job and which are ready or have exited. */
function watch(child) {
  const seen = { works: [], ready: new Set(), ended: new Set() }
  createInterface({ input: child.stdout }).on('line', (line) => {
    console.log(line)
    const [, ended] = /(\w+) ended by SIG/.exec(line) ?? []
    if (ended !== undefined) seen.ended.add(ended)
    const [, ready] = /^(\w+) \| is ready$/.exec(line) ?? []
    if (ready !== undefined) seen.ready.add(ready)
    const [, id, at] = /^(\w+) \| (\S+) this one sends the mail/.exec(line) ?? []
    if (id !== undefined) seen.works.push({ id, at })
  })
  return seen
}

async function until(find, failure) {
  for (const end = Date.now() + TIMEOUT_MS; Date.now() < end; await sleep(20)) {
    const found = find()
    if (found) return found
  }
  throw new Error(`${failure} within ${TIMEOUT_MS / 1000} s`)
}

/**
 * Stops the process that runs the job and waits for a takeover. The gap is measured from its last run after a kill, and
 * from the signal in a deployment.
 */
async function takeOver(child, { works, ready, ended }) {
  if (isDeployment) await until(() => ready.size === 3, 'not all were ready')
  const { id } = await until(() => works.at(-1), 'nobody began')
  const from = works.length
  await sleep(WORK_MS)
  const endedAt = new Date().toISOString()
  child.stdin.write(`${isDeployment ? 'stop' : 'kill'} ${id}\n`)
  const next = await until(() => works.slice(from).find((work) => work.id !== id), 'nobody took over')
  await until(() => ended.delete(id), `${id} did not end`)
  const lastAt = works.findLast((work) => work.id === id).at
  if (next.at <= lastAt || next.at < endedAt) throw new Error('both were at work at once')
  ready.delete(id)
  if (isDeployment) child.stdin.write(`start ${id}\n`)
  return {
    text: `${id} worked until ${lastAt} (${isDeployment ? 'stopped' : 'killed'} at ${endedAt}), ${next.id} from ${next.at} on`,
    pauseMs: Date.parse(next.at) - Date.parse(isDeployment ? endedAt : lastAt),
  }
}

try {
  const { tarball } = await packLibrary(folder)
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  npm(['install', '--no-audit', '--no-fund', tarball], folder)
  writeFileSync(join(folder, 'cluster-options.mjs'), sampleOf('cluster-options.mjs'))
  writeFileSync(join(folder, 'app.mjs'), sampleOf('app.mjs') + (isDeployment ? PROBE : ''))
  console.log(`The manual's app.mjs, in ${folder}: npx helios-raft try app.mjs`)
  const child = spawn(...commandLine('npx', ['helios-raft', 'try', 'app.mjs']), {
    cwd: folder,
    env,
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const ended = new Promise((resolve) => child.once('close', resolve))
  const seen = watch(child)
  const changes = []
  try {
    while (changes.length < (isDeployment ? 3 : 1)) changes.push(await takeOver(child, seen))
  } finally {
    child.stdin.end('quit\n')
    await ended
  }
  console.log(`\n${changes.map(({ text }) => text).join('\n')}`)
  const pauses = changes.map(({ pauseMs }) => `${(pauseMs / 1000).toFixed(isDeployment ? 3 : 1)} s`)
  console.log(`overlap: none; ${pauses.join(', ')} without anybody`)
} finally {
  rmSync(folder, { recursive: true, force: true })
}
