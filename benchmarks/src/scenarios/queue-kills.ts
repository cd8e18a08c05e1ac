// Measures the effect of `kill -9` on a queue: jobs lost, jobs run twice, and recovery time. Process a adds and runs
// jobs and is never killed. Process b only runs jobs. Process c only stores jobs: it is the Raft leader, Redis or
// PostgreSQL.
//
// Up to 200 jobs are added a second. A job takes 50 ms, and each system has its default timeouts. The rows `worker` and
// `leader` kill b or c and restart it immediately. In `gone`, b isn't restarted; on Redis and PostgreSQL, BullMQ then
// needs 30 to 60 s to recover its jobs.
//
// A job is lost if its `add` resolved and it never finished. It has run twice if it started twice, even if the cause
// was a retried `add`. A kill leaves the page cache intact, so it doesn't show what `everysec` loses when the power
// fails.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'
import type { KillCalls } from '../applications/kills-process.js'
import { ledgerFigures, type Outage } from '../applications/ledger.js'
import { QUEUE_PACKAGES } from '../applications/queues.js'
import { prepareServer } from '../applications/servers.js'
import { type System, selectSystems } from '../applications/systems.js'
import { Child } from '../cluster/child.js'
import { memberAddresses } from '../cluster/member.js'
import { inSandbox, type Killable, type Sandbox } from '../cluster/sandbox.js'
import type { Progress, Result } from '../measure/rounds.js'
import { machineMs } from '../measure/samples.js'
import type { Table } from '../report/report.js'
import type { OptionsOf } from './options.js'

const PROGRAM = new URL('../applications/kills-process.js', import.meta.url)
/** Uptime of a process before it is killed again. */
const UP_MS = 3_000
/** The timeout of each wait in the benchmark. BullMQ can take up to a minute to detect a stalled job. */
const TIMEOUT_MS = 120_000
const ROWS = {
  worker: { title: 'a worker, restarted at once', victim: 'b', restarts: true },
  gone: { title: 'a worker that is not restarted', victim: 'b', restarts: false },
  leader: { title: 'the leader or server, restarted at once', victim: 'c', restarts: true },
} as const

type Row = (typeof ROWS)[keyof typeof ROWS] & { readonly kills: number }

export async function queueKillsBenchmark(options: OptionsOf<'queue-kills'>, progress: Progress): Promise<Result> {
  const { systems, notes } = selectSystems({ names: options.killedSystems, wanted: QUEUE_PACKAGES }, options, progress)
  const tables: Table[] = []
  for (const name of new Set(options.killRows)) {
    const row = { ...ROWS[name], kills: ROWS[name].restarts ? options.queueKills : 1 }
    const columns: ReturnType<typeof ledgerFigures>[] = []
    for (const system of systems) {
      progress(`${system.name}: killing ${row.title}`)
      columns.push(await inSandbox(options.directory, (sandbox) => measure(system, row, sandbox)))
    }
    const rows = Object.keys(columns[0] ?? {}).map((label) => [label, ...columns.map((each) => each[label] ?? '')])
    tables.push({ title: `Killing ${row.title}`, columns: ['', ...systems.map((system) => system.name)], rows })
  }
  return { notes, tables }
}

async function measure(system: System, row: Row, sandbox: Sandbox): Promise<ReturnType<typeof ledgerFigures>> {
  const ledger = join(sandbox.directory, 'ledger')
  const { startApplication, startServer } = await prepare(system, sandbox, ledger)
  const startC = (): Promise<Killable> => startServer?.() ?? startApplication('c')
  // Redis or PostgreSQL must be up before its clients start. Cluster members start together, because they wait for each
  // other.
  const starting = startC()
  if (startServer !== undefined) await starting
  const [a, b, c] = await Promise.all([startApplication('a'), startApplication('b'), starting])
  const running = { b, c }
  const cLeads = async () => {
    const answers = await Promise.all([a, running.b].map((each) => each.request('letLead', { id: 'c' })))
    return answers.every(Boolean)
  }
  const outages: Outage[] = []
  await a.request('startAdding', {})
  await wait(UP_MS)
  while (outages.length < row.kills) {
    if (startServer === undefined) await until('c to lead', cLeads)
    // Kill at a random point in the heartbeat interval, but while process b is running a job.
    await wait(200 + Math.random() * 200)
    await running.b.request('nextJob', {})
    const fromMs = machineMs()
    await running[row.victim].kill()
    if (row.victim === 'c') running.c = await startC()
    else if (row.restarts) running.b = await startApplication('b')
    const downMs = row.restarts ? machineMs() - fromMs : null
    await wait(UP_MS)
    outages.push({ fromMs, toMs: machineMs(), downMs })
  }
  await a.request('stopAdding', {})
  await until('the queue to run empty', async () => (await a.request('unfinished', {})) === 0)
  return ledgerFigures(readFileSync(ledger, 'utf8'), outages)
}

async function prepare({ runsOn, checkout, packages }: System, sandbox: Sandbox, ledger: string) {
  const server = typeof runsOn === 'number' ? undefined : await prepareServer(runsOn, sandbox)
  const members = await memberAddresses(3)
  async function startApplication(id: string): Promise<Child<KillCalls>> {
    const child = sandbox.add(new Child<KillCalls>({ ledger }, PROGRAM))
    const store = server?.store ?? { cluster: { id, members, directory: sandbox.directory } }
    await child.request('open', { checkout, packages, store, works: id !== 'c' })
    return child
  }
  return { startApplication, startServer: server?.start }
}

async function until(what: string, condition: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS
  while (!(await condition())) {
    if (performance.now() > deadline) throw new Error(`waited ${TIMEOUT_MS} ms for ${what}`)
    await wait(100)
  }
}
