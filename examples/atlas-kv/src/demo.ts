// `npm run demo`, in two parts. The first shows the embedded library: a job runs in one of three processes and fails
// over when that process is killed. The second shows Atlas KV: it writes, reads on each node, kills and restarts the
// leader, and checks that all nodes agree. Any failure is reported, and no process is left running.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { booleanFlag, parseFlags, wantsHelp } from './config/flags.js'
import { STORE_FLAG, storeOf } from './config/store.js'
import { errorText } from './log/error-text.js'
import { oneLine } from './log/one-line.js'
import { retryWhileInUse } from './node/files.js'
import { exitWith } from './server/program.js'
import { DemoApps } from './tools/demo-apps.js'
import { DemoCluster } from './tools/demo-cluster.js'
import { freeNodes, QUICK_START } from './tools/local-cluster.js'
import { clientLines, secure, SECURE_FLAG } from './tools/local-security.js'
import { formatTable } from './tools/table.js'

const NAME = 'demo'
const VALUE = 'Hello from helios-raft'
/** Timeout for the whole demo. */
const DEADLINE_MS = 90_000
/** Number of acknowledged writes before the leader is killed, and again afterwards. */
const WRITES = 20

async function showLibrary(apps: DemoApps): Promise<void> {
  print("# The library: three processes call openCluster() and cluster.lead('mailer', job)")
  await apps.start()
  print((await apps.nextMail()).line)
  const last = await apps.nextMail()
  print(last.line)
  const killedAt = performance.now()
  await apps.kill(last.id)
  print(`${last.id} killed with SIGKILL`)
  const next = await apps.nextMail()
  const seconds = ((performance.now() - killedAt) / 1_000).toFixed(1)
  if (next.number <= last.number) throw new Error(`mail ${next.number} was sent after mail ${last.number}`)
  print(next.line)
  print(`Takeover: the job moved to ${next.id} in ${seconds} s (aliveMs: ${apps.aliveMs}, default 10000)`)
  await apps.end()
  print('# Atlas KV: a Redis-compatible server built on the library')
}

async function run(cluster: DemoCluster, apps: DemoApps | null): Promise<void> {
  if (apps !== null) await Promise.race([showLibrary(apps), apps.failure])
  print(`starting ${cluster.nodes.map(({ id }) => id).join(', ')} with data in ${cluster.directory}`)
  for (const { id } of cluster.nodes) cluster.start(id)
  const leader = await cluster.agreedLeader()
  print(`${leader} is the leader`)
  const survivor = cluster.nodes.find(({ id }) => id !== leader)?.id ?? ''
  expect(await cluster.call(survivor, 'SET', 'greeting', VALUE), 'OK', `SET on ${survivor}`)
  for (const { id } of cluster.nodes) {
    expect(await cluster.call(id, 'GET', 'greeting'), VALUE, `GET on ${id}`)
    print(`GET greeting on ${id}: ${VALUE}`)
  }
  await failOver(cluster, leader, survivor)
  print(`restarting ${leader}`)
  cluster.start(leader)
  await cluster.agreedLeader()
  const rows = await cluster.settled()
  print(formatTable(['node', 'state', 'term', 'commit', 'applied', 'leader'], rows))
  print('All commit indices match - cluster is consistent!')
}

/** Writes sequentially through a follower while the leader is killed. */
async function failOver(cluster: DemoCluster, leader: string, survivor: string): Promise<void> {
  let acknowledged = 0
  let unknown = 0
  let lastAcknowledgedAt = 0
  let gapMs = 0
  let killed = false
  while (acknowledged < 2 * WRITES) {
    if (acknowledged >= WRITES && !killed) {
      killed = true
      await cluster.kill(leader)
      print(`${leader} killed with SIGKILL`)
    }
    const reply = await cluster.call(survivor, 'INCR', 'writes')
    const now = performance.now()
    if (typeof reply === 'number') {
      if (killed && acknowledged === WRITES) gapMs = Math.round(now - lastAcknowledgedAt)
      acknowledged += 1
      lastAcknowledgedAt = now
    } else if (reply instanceof Error && /^(TIMEOUT|UNKNOWN) /.test(reply.message)) {
      unknown += 1
    } else if (!(reply instanceof Error && /^(CLUSTERDOWN|BUSY) /.test(reply.message))) {
      throw new Error(`INCR on ${survivor} was answered with ${String(reply)}`)
    }
  }
  const count = Number(await cluster.call(survivor, 'GET', 'writes'))
  if (!(count >= acknowledged && count <= acknowledged + unknown)) {
    throw new Error(`${acknowledged} writes were acknowledged and ${unknown} unknown, but ${count} are there`)
  }
  print(`Failover: writes were away for ${gapMs} ms`)
}

function expect(actual: unknown, expected: string, what: string): void {
  if (actual !== expected) throw new Error(`${what} gave ${String(actual)}, expected ${expected}`)
}

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

async function untilSignal(): Promise<void> {
  await new Promise<void>((resolve) => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, resolve)
  })
}

async function main(): Promise<void> {
  if (wantsHelp(process.argv.slice(2))) {
    print(
      'npm run demo [-- --keep] [--secure] [--store wal|level]: shows a job that survives its process, then an Atlas KV cluster that survives its leader. With a flag, only Atlas KV runs. --keep: on the ports of npm start, until Ctrl+C; --secure: TLS on every port, and a password',
    )
    return
  }
  const flags = parseFlags(process.argv.slice(2), [
    booleanFlag('keep', 'use the ports of the quick start and stay up until Ctrl+C'),
    SECURE_FLAG,
    STORE_FLAG,
  ])
  const keep = flags.get('keep') === 'true'
  const store = storeOf(flags, process.env)
  const directory = await mkdtemp(join(tmpdir(), 'helios-raft-demo-'))
  const nodes = keep ? QUICK_START : await freeNodes()
  const isSecure = flags.get(SECURE_FLAG.name) === 'true'
  const security = isSecure
    ? await secure(
        directory,
        nodes.map(({ id }) => id),
      )
    : null
  if (security !== null) print(`TLS on every port by certificates in ${security.certificates}, and a password`)
  const cluster = new DemoCluster({ nodes, directory, store, security })
  // All flags apply to Atlas KV, so any flag skips the library part.
  const apps = process.argv.length > 2 ? null : new DemoApps(directory)
  let status = 0
  try {
    const late = new Promise<never>((_resolve, reject) => {
      setTimeout(() => reject(new Error(`not done within ${DEADLINE_MS} ms`)), DEADLINE_MS).unref()
    })
    const interrupted = keep ? null : untilSignal().then(() => Promise.reject(new Error('interrupted')))
    await Promise.race([run(cluster, apps), late, cluster.failure, ...(interrupted === null ? [] : [interrupted])])
    if (keep) {
      for (const { resp, http } of cluster.nodes) {
        for (const line of clientLines({ resp, http }, security)) print(line)
      }
      print('The cluster stays up; Ctrl+C ends it.')
      await untilSignal()
    }
  } catch (error) {
    status = 1
    for (const line of [...(apps?.lastLines() ?? []), ...cluster.lastLines()]) process.stderr.write(`${line}\n`)
    process.stderr.write(`${NAME}: ${oneLine(errorText(error))}\n`)
  }
  await Promise.all([apps?.end(), cluster.end()])
  await retryWhileInUse(() => rm(directory, { recursive: true, force: true }))
  process.exit(status)
}

main().catch((error: unknown) => exitWith(NAME, error))
