// Compares `cluster.queue` with BullMQ on this library, on Redis and on PostgreSQL. Every system gets the same numbers
// of calls in the same order: a cold pass, a warm-up, and a warm pass.
//
// Each round starts new processes, and has these steps:
// - cold: 600 adds by one caller and 4,000 by 64 callers; then a worker runs the jobs.
// - warm-up: 3,000 jobs one at a time, and 20,000 by 64 callers.
// - warm: 1,000 adds by one caller and 20,000 by 64 callers; then a worker runs the jobs.
// - start: 500 jobs with pauses of 4 ms, each timed from `add` until it starts.
// - idle: 5 s with a waiting worker.
// - memory: 100,000 waiting jobs, in new processes. PostgreSQL keeps them on disk.
import { setTimeout as wait } from 'node:timers/promises'
import type { QueueCalls } from '../applications/queue-process.js'
import { QUEUE_PACKAGES } from '../applications/queues.js'
import { type Connection, connectionsTo, ratiosOf, type System, selectSystems } from '../applications/systems.js'
import { Child } from '../cluster/child.js'
import { inSandbox } from '../cluster/sandbox.js'
import { residentMb, withCpuTime } from '../measure/process-family.js'
import type { Progress, Result } from '../measure/rounds.js'
import { inTurns, type Rows, turnTables } from '../measure/turns.js'
import type { OptionsOf } from './options.js'

const PROGRAM = new URL('../applications/queue-process.js', import.meta.url)
const CALLERS = 64
/**
 * The sizes of the other loads relative to the main ones: each factor multiplies `--lone` (the number of jobs from a
 * single caller) or `--jobs`.
 */
const SHARES = { cold: 1 / 5, warmLone: 1 / 3, starts: 1 / 6, memory: 5 }
const START_PAUSE_MS = 4
const SETTLE_MS = 1_500
/** How long an idle system is measured. An idle BullMQ worker polls Redis every 5 s. */
const IDLE_MS = 5_000

type Options = OptionsOf<'queue'>

interface Running {
  readonly application: Child<QueueCalls>
  readonly connection: Connection
  /** The process ids of the application, and of its server or the other cluster members. */
  readonly pids: readonly number[]
}

export async function queueBenchmark(options: Options, progress: Progress): Promise<Result> {
  const { queueSystems: names, queueRows: rows, rounds, loneCalls, jobs } = options
  const { systems, notes } = selectSystems({ names, wanted: QUEUE_PACKAGES }, options, progress)
  const turns = await inTurns(systems, { rounds, progress }, async (system) => ({
    ...(rows.some((row) => row !== 'memory') ? await withSystem(system, options, measureSpeed) : {}),
    // Measure memory in new processes, because the free space in a used heap would hide part of the growth.
    ...(rows.includes('memory') ? await withSystem(system, options, measureMemory) : {}),
  }))
  const method = `${rounds} rounds. Warm is after ${loneCalls} jobs one at a time and ${jobs} from ${CALLERS} callers. Processor time and memory are those of all processes, servers included.`
  return { notes: [...notes, method], tables: turnTables('Queues', turns, ratiosOf(systems, ['redis'])) }
}

function withSystem(
  system: System,
  options: Options,
  measure: (running: Running, options: Options) => Promise<Rows>,
): Promise<Rows> {
  return inSandbox(options.directory, async (sandbox) => {
    const [connection, ...others] = await connectionsTo(system, sandbox, 1)
    if (connection === undefined) throw new Error(`${system.name} has no process`)
    const start = () => sandbox.add(new Child<QueueCalls>({}, PROGRAM, ['--expose-gc']))
    const application = start()
    await Promise.all([application.request('open', connection), ...others.map((each) => start().request('join', each))])
    return measure({ application, connection, pids: sandbox.pids() }, options)
  })
}

async function measureSpeed(running: Running, { queueRows: wanted, loneCalls, jobs }: Options): Promise<Rows> {
  const { application, connection } = running
  const pass = (name: string, lone: number, concurrent: number) =>
    measurePass(running, { name, wanted, lone: Math.ceil(lone), concurrent: Math.ceil(concurrent) })
  const cold = await pass('cold', loneCalls * SHARES.cold, jobs * SHARES.cold)
  await application.request('reachSteadyState', connection)
  await application.request('addAndRun', { count: loneCalls, pauseMs: 0 })
  await application.request('add', { callers: CALLERS, count: jobs })
  await application.request('drain', { count: jobs })
  return {
    ...cold,
    ...(await pass('warm', loneCalls * SHARES.warmLone, jobs)),
    ...(wanted.includes('start') ? await measureStart(running, Math.ceil(loneCalls * SHARES.starts)) : {}),
    ...(wanted.includes('idle') ? await measureIdle(running) : {}),
  }
}

interface Pass {
  readonly name: string
  readonly wanted: Options['queueRows']
  readonly lone: number
  readonly concurrent: number
}

/**
 * Adds jobs and runs them. Every load runs even if its row of the report wasn't selected, so that a row's figure
 * doesn't depend on which other rows were selected.
 */
async function measurePass({ application, pids }: Running, { name, wanted, lone, concurrent }: Pass): Promise<Rows> {
  const rows: Rows = {}
  for (const load of [
    { label: '1 caller', callers: 1, count: lone },
    { label: `${CALLERS} callers`, callers: CALLERS, count: concurrent },
  ]) {
    const { result, cpuUs } = await withCpuTime(pids, () => application.request('add', load))
    if (!wanted.includes('adds')) continue
    rows[`${name}: adds/s, ${load.label}`] = result.perSecond
    rows[`${name}: CPU µs per add, ${load.label}`] = cpuUs / load.count
  }
  const count = lone + concurrent
  const { result, cpuUs } = await withCpuTime(pids, () => application.request('drain', { count }))
  if (!wanted.includes('jobs')) return rows
  return { ...rows, [`${name}: jobs/s`]: result, [`${name}: CPU µs per job`]: cpuUs / count }
}

async function measureStart({ application }: Running, count: number): Promise<Rows> {
  const { p50Us, p99Us } = await application.request('addAndRun', { count, pauseMs: START_PAUSE_MS })
  return { 'warm: from add to start, p50 ms': p50Us / 1_000, 'warm: from add to start, p99 ms': p99Us / 1_000 }
}

async function measureIdle({ application, pids }: Running): Promise<Rows> {
  await application.request('work', {})
  await wait(SETTLE_MS)
  const { cpuUs } = await withCpuTime(pids, () => wait(IDLE_MS))
  return { 'idle: CPU ms per second': cpuUs / IDLE_MS }
}

async function measureMemory({ application, pids }: Running, { jobs }: Options): Promise<Rows> {
  const count = jobs * SHARES.memory
  await application.request('fill', { count: 1 })
  const emptyMb = residentMb(pids)
  await application.request('fill', { count })
  return { [`resident MB for ${count.toLocaleString('en')} waiting jobs`]: residentMb(pids) - emptyMb }
}
