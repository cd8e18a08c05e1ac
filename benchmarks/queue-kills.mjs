// Measures the effect of `kill -9` on a queue: jobs lost, jobs run twice, and recovery time. See README.md for usage.
// Process a adds and runs jobs and is never killed, b only runs them, and c only stores them (as the leader, Redis or
// PostgreSQL).
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { commandLine } from './queues/command-line.mjs'
import {
  inDirectory,
  installBullmq,
  kill,
  median,
  memberAddresses,
  printTable,
  program,
  SYSTEMS,
  shown,
} from './queues/systems.mjs'

const LOAD = new URL('./queues/kills-load.mjs', import.meta.url)
/** Uptime of a process before it is killed again. */
const UP_MS = 3_000
/** Timeout for each wait. BullMQ can take up to a minute to detect a stalled job. */
const TIMEOUT_MS = 120_000
const ROWS = {
  worker: { title: 'a worker, restarted at once', victim: 'b', restarts: true },
  gone: { title: 'a worker that stays away', victim: 'b', restarts: false },
  leader: { title: 'the leader or server, restarted at once', victim: 'c', restarts: true },
}

const nowMs = () => Number(process.hrtime.bigint() / 1_000_000n)

async function answerOf(child) {
  const over = new AbortController()
  const ended = once(child, 'exit', over).then(() => Promise.reject(new Error('a process ended by itself')))
  const [{ answer }] = await Promise.race([once(child, 'message', over), ended]).finally(() => over.abort())
  return answer
}

function ask(child, ...question) {
  child.send(question)
  return answerOf(child)
}

async function until(what, condition) {
  const deadline = nowMs() + TIMEOUT_MS
  while (!(await condition())) {
    if (nowMs() > deadline) throw new Error(`waited ${TIMEOUT_MS} ms for ${what}`)
    await pause(100)
  }
}

/** Returns the running processes by id, and a function that restarts one. */
async function startSystem({ server, bullmq }, directory, ledger) {
  const application = async (store, works) => {
    const child = program(LOAD, { store, works, ledger, packages: bullmq ? packages : undefined })
    await answerOf(child)
    return child
  }
  if (server !== undefined) {
    const served = await server(directory)
    const start = (id) => (id === 'c' ? served.start() : application(served.store, true))
    return { start, running: { c: await start('c'), a: await start('a'), b: await start('b') } }
  }
  const members = await memberAddresses(3)
  const start = (id) => application({ cluster: { id, members, directory } }, id !== 'c')
  const [a, b, c] = await Promise.all(['a', 'b', 'c'].map(start))
  return { start, running: { a, b, c } }
}

async function measure(system, { victim, restarts }, directory) {
  const ledger = join(directory, 'ledger')
  const { start, running } = await startSystem(system, directory, ledger)
  const cLeads = async () =>
    (await Promise.all(Object.values(running).map((each) => ask(each, 'letLead', 'c')))).every(Boolean)
  const outages = []
  await ask(running.a, 'add')
  await pause(UP_MS)
  while (outages.length < (restarts ? kills : 1)) {
    if (system.server === undefined) await until('c to lead', cLeads)
    // Kill at a random point in the heartbeat interval, but while b is running a job.
    await pause(200 + Math.random() * 200)
    await ask(running.b, 'nextJob')
    const from = nowMs()
    await kill(running[victim])
    if (restarts) running[victim] = await start(victim)
    const downMs = restarts ? [nowMs() - from] : []
    await pause(UP_MS)
    outages.push({ from, to: nowMs(), downMs })
  }
  await ask(running.a, 'stopAdding')
  await until('the queue to run empty', async () => (await ask(running.a, 'unfinished')) === 0)
  return figuresOf(readFileSync(ledger, 'utf8'), outages)
}

function figuresOf(ledger, outages) {
  const times = { added: new Map(), rejected: new Map(), began: new Map(), ended: new Map() }
  for (const [what, job, atMs] of ledger
    .trimEnd()
    .split('\n')
    .map((line) => line.split(' '))) {
    times[what].set(job, [...(times[what].get(job) ?? []), Number(atMs)])
  }
  const runs = [...times.began.values()]
  const beginnings = runs.flat().sort((one, other) => one - other)
  const pausesMs = outages.map(({ from, to }) => {
    const marks = [from, ...beginnings.filter((atMs) => atMs > from && atMs < to), to]
    return Math.max(...marks.slice(1).map((atMs, at) => atMs - marks[at]))
  })
  const repeated = runs.filter((each) => each.length > 1)
  const range = (ms) => (ms.length === 0 ? '' : `${shown(median(ms) / 1_000)} (${shown(Math.max(...ms) / 1_000)})`)
  return {
    'kills; jobs added': `${outages.length}; ${times.added.size.toLocaleString('en-US')}`,
    'until the process is back, s: median (most)': range(outages.flatMap(({ downMs }) => downMs)),
    'adds that rejected': times.rejected.size,
    'jobs lost': [...times.added.keys()].filter((job) => !times.ended.has(job)).length,
    'jobs run twice': repeated.length,
    'until their second run, s: median (most)': range(repeated.map(([first, second]) => second - first)),
    'no job begins, s: median (most)': range(pausesMs),
  }
}

const {
  count: kills,
  names,
  rows,
  kept,
} = commandLine({
  usage: 'node benchmarks/queue-kills.mjs [KILLS]',
  count: 10,
  systems: ['queue3', 'bullmq3', 'redis', 'everysec', 'postgres'],
  rows: Object.keys(ROWS),
})
const packages = names.some((name) => SYSTEMS[name].bullmq) ? installBullmq(kept) : undefined
const table = []
for (const row of rows) {
  const columns = []
  for (const name of names) {
    console.error(`${name}: killing ${ROWS[row].title}`)
    columns.push(await inDirectory((directory) => measure(SYSTEMS[name], ROWS[row], directory)))
  }
  table.push([`**${ROWS[row].title}**`, ...names.map(() => '')])
  table.push(...Object.keys(columns[0]).map((figure) => [figure, ...columns.map((column) => column[figure])]))
}
printTable(names, table)
