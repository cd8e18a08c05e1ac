// The application that queue.mjs measures, on either queue. It adds and runs jobs of 200 bytes in one process, and sends its figures to
// its parent. Memory and processor time are those of all processes of the system together. Without `others` it is only a member.
import { readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'

const WARM_MS = 2_000
const MEASURED_MS = 2_000
const IDLE_MS = 10_000
const AT_ONCE = 50
const STARTS = 500
const WAITING = 100_000
const DATA = { text: 'x'.repeat(190) }

const settings = JSON.parse(process.argv[2])
process.on('disconnect', () => process.exit(1))

async function helios(options) {
  const { consoleLogger } = await import('helios-raft')
  const { openCluster } = await import('helios-raft/cluster')
  const leads = settings.others === undefined ? undefined : 'seldom'
  const cluster = await openCluster({ ...options, leads, node: { logger: consoleLogger('error') } })
  await cluster.node.ready()
  if (settings.others?.length > 0 && cluster.node.isLeader) await cluster.node.transferLeadership()
  return (name) => {
    const queue = cluster.queue(name)
    return {
      add: () => queue.add(DATA),
      addMany: (count) => cluster.write((writes) => Array.from({ length: count }, () => writes.queue(name).add(DATA))),
      work: (run) => queue.work(run, { atOnce: AT_ONCE }).stop,
    }
  }
}

function bullmq({ port, folder }) {
  const { Queue, Worker } = createRequire(join(folder, 'package.json'))('bullmq')
  const connection = { host: '127.0.0.1', port }
  return (name) => {
    const queue = new Queue(name, { connection })
    return {
      add: () => queue.add('job', DATA),
      addMany: (count) => queue.addBulk(Array.from({ length: count }, () => ({ name: 'job', data: DATA }))),
      work(run) {
        const worker = new Worker(name, run, { connection, concurrency: AT_ONCE })
        return () => worker.close()
      },
    }
  }
}

const sumOver = (read) => [process.pid, ...settings.others].reduce((sum, pid) => sum + read(pid), 0)
const residentMb = (pid) => Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1]) / 1_024
const busyMs = (pid) =>
  readdirSync(`/proc/${pid}/task`).reduce(
    (sum, thread) => sum + Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8')) / 1e6,
    0,
  )

async function addsPerSecond(queue, callers, forMs) {
  const began = performance.now()
  let count = 0
  const call = async () => {
    for (; performance.now() < began + forMs; count++) await queue.add()
  }
  await Promise.all(Array.from({ length: callers }, call))
  return (count * 1_000) / (performance.now() - began)
}

/** Of a queue that has enough of them. */
async function jobsPerSecond(queue) {
  let count = 0
  const stop = queue.work(async () => void count++)
  await pause(WARM_MS)
  const [began, before] = [performance.now(), count]
  await pause(MEASURED_MS)
  const rate = ((count - before) * 1_000) / (performance.now() - began)
  await stop()
  if (count >= WAITING) throw new Error('the queue ran empty while it was measured: raise WAITING')
  return rate
}

/** Leaves its worker idle. */
async function msUntilStart(queue) {
  let started = () => {}
  queue.work(async () => started(performance.now()))
  const times = []
  for (let at = 0; at < STARTS; at++) {
    await pause(4)
    const start = new Promise((resolve) => (started = resolve))
    const began = performance.now()
    await queue.add()
    times.push((await start) - began)
  }
  return times.sort((one, other) => one - other)
}

async function measure(queueOf) {
  const full = queueOf('full')
  await full.add()
  const emptyMb = sumOver(residentMb)
  for (let count = 0; count < WAITING; count += 500) await full.addMany(500)
  globalThis.gc()
  const fullMb = sumOver(residentMb) - emptyMb
  const jobs = await jobsPerSecond(full)
  const adds = queueOf('adds')
  await addsPerSecond(adds, 64, WARM_MS)
  const [many, one] = [await addsPerSecond(adds, 64, MEASURED_MS), await addsPerSecond(adds, 1, MEASURED_MS)]
  const times = await msUntilStart(queueOf('starts'))
  await pause(WARM_MS)
  const before = sumOver(busyMs)
  await pause(IDLE_MS)
  return {
    'adds a second, 1 caller': one,
    'adds a second, 64 callers': many,
    [`empty jobs a second, ${AT_ONCE} at a time`]: jobs,
    'from `add` to the start, p50, ms': times[STARTS / 2],
    'from `add` to the start, p99, ms': times[STARTS * 0.99],
    'resident memory for 100,000 waiting jobs, MB': fullMb,
    'idle processor time, ms a second': ((sumOver(busyMs) - before) * 1_000) / IDLE_MS,
  }
}

const queueOf = settings.cluster === undefined ? bullmq(settings.redis) : await helios(settings.cluster)
if (settings.others !== undefined) process.send(await measure(queueOf))
