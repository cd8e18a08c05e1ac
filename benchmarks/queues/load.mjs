// The load generator that ../queue.mjs runs against each system. It adds and runs 200-byte jobs in one process, and
// sends the results to its parent. Memory and CPU time are summed over all of the system's processes. Without `rows`,
// it only acts as a cluster member.
import { setTimeout as pause } from 'node:timers/promises'
import { openQueues } from './adapters.mjs'
import { busyMs, familyOf, residentMb } from './processes.mjs'

const WARM_MS = 1_500
const MEASURED_MS = 2_000
/** An idle BullMQ worker polls Redis every 5 s. */
const IDLE_MS = 5_000
const CONCURRENCY = 50
const STARTS = 500
const WAITING = 100_000
const TO_RUN = 40_000
const BATCH = 500
const DATA = { text: 'x'.repeat(190) }

const settings = JSON.parse(process.argv[2])
process.on('disconnect', () => process.exit(1))

const processes = () => [process.pid, ...settings.others].flatMap(familyOf)
const sum = (values) => values.reduce((all, value) => all + value, 0)

async function fill(queue, jobs) {
  for (let count = 0; count < jobs; count += BATCH) await queue.addMany(Array.from({ length: BATCH }, () => DATA))
}

async function memory(queue) {
  await queue.add(DATA)
  const emptyMb = sum(processes().map(residentMb))
  await fill(queue, WAITING)
  globalThis.gc()
  return { 'resident memory for 100,000 waiting jobs, MB': sum(processes().map(residentMb)) - emptyMb }
}

/**
 * Measures job throughput. On a fast system each phase ends early, at a job count, so that the queue never runs empty.
 */
async function jobs(queue, waiting) {
  let count = 0
  const phase = async (forMs, untilCount) => {
    const [began, before] = [performance.now(), count]
    while (performance.now() < began + forMs && count < untilCount) await pause(20)
    return ((count - before) * 1_000) / (performance.now() - began)
  }
  const stop = queue.work(async () => void count++, CONCURRENCY)
  await phase(WARM_MS, waiting * 0.4)
  const rate = await phase(MEASURED_MS, waiting * 0.9)
  await stop()
  return { [`empty jobs a second, ${CONCURRENCY} at a time`]: rate }
}

async function addsPerSecond(queue, callers, forMs) {
  const began = performance.now()
  let count = 0
  const call = async () => {
    for (; performance.now() < began + forMs; count++) await queue.add(DATA)
  }
  await Promise.all(Array.from({ length: callers }, call))
  return (count * 1_000) / (performance.now() - began)
}

async function adds(queue) {
  await addsPerSecond(queue, 64, WARM_MS)
  const [many, one] = [await addsPerSecond(queue, 64, MEASURED_MS), await addsPerSecond(queue, 1, MEASURED_MS)]
  return { 'adds a second, 1 caller': one, 'adds a second, 64 callers': many }
}

/** Measures the latency from `add` to job start. The first jobs, added without pauses, are a warm-up. */
async function start(queue) {
  let started = () => {}
  const stop = queue.work(async () => started(performance.now()), CONCURRENCY)
  const msUntilStart = async () => {
    const running = new Promise((resolve) => (started = resolve))
    const began = performance.now()
    await queue.add(DATA)
    return (await running) - began
  }
  for (const until = performance.now() + WARM_MS; performance.now() < until; ) await msUntilStart()
  const times = []
  for (let at = 0; at < STARTS; at++) {
    await pause(4)
    times.push(await msUntilStart())
  }
  await stop()
  times.sort((one, other) => one - other)
  return {
    'from `add` to the start, p50, ms': times[STARTS / 2],
    'from `add` to the start, p99, ms': times[STARTS * 0.99],
  }
}

async function idle(queue) {
  queue.work(async () => {}, CONCURRENCY)
  await queue.add(DATA)
  await pause(WARM_MS)
  const before = new Map(processes().map((pid) => [pid, busyMs(pid)]))
  await pause(IDLE_MS)
  const spentMs = sum([...before].map(([pid, ms]) => Math.max(0, busyMs(pid) - ms)))
  return { 'idle processor time, ms a second': (spentMs * 1_000) / IDLE_MS }
}

async function measure(queueOf, wanted) {
  const full = queueOf('full')
  const figures = {}
  if (wanted.has('memory')) figures.memory = await memory(full)
  else if (wanted.has('jobs')) await fill(full, TO_RUN)
  if (wanted.has('jobs')) figures.jobs = await jobs(full, wanted.has('memory') ? WAITING : TO_RUN)
  for (const row of [adds, start, idle]) if (wanted.has(row.name)) figures[row.name] = await row(queueOf(row.name))
  return Object.assign({}, ...[...wanted].map((row) => figures[row]))
}

const { cluster, queueOf } = await openQueues(settings)
if (settings.rows !== undefined) {
  if (settings.others.length > 0 && cluster?.node.isLeader) await cluster.node.transferLeadership()
  process.send(await measure(queueOf, new Set(settings.rows)))
}
