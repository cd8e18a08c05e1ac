// Compares `cluster.queue` with BullMQ on this library, on Redis and on PostgreSQL. See README.md for usage. Each round
// restarts every system, in alternating order, and measures it with the same program (queues/load.mjs). The table shows
// medians over the rounds, and the per-round ratio to Redis with `appendfsync always`.
import { once } from 'node:events'
import { commandLine } from './queues/command-line.mjs'
import {
  inDirectory,
  installBullmq,
  median,
  memberAddresses,
  printTable,
  program,
  SYSTEMS,
  shown,
} from './queues/systems.mjs'

const LOAD = new URL('./queues/load.mjs', import.meta.url)
const BASE = 'redis'
const ROWS = ['adds', 'jobs', 'start', 'memory', 'idle']
const USAGE = 'node benchmarks/queue.mjs [ROUNDS]'

/**
 * The load generator is the first member. In a three-member cluster it runs as a follower, which is the common case.
 */
async function onCluster(count, directory) {
  const members = await memberAddresses(count)
  const [own, ...ids] = Object.keys(members)
  const others = ids.map((id) => program(LOAD, { store: { cluster: { id, members, directory } } }).pid)
  return { store: { cluster: { id: own, members, directory, leadership: 'avoid' } }, others }
}

async function onServer(server, directory) {
  const { store, start } = await server(directory)
  return { store, others: [(await start()).pid] }
}

async function measure(name, directory) {
  const { members, server, bullmq } = SYSTEMS[name]
  const settings = await (server === undefined ? onCluster(members, directory) : onServer(server, directory))
  const child = program(LOAD, { ...settings, rows, packages: bullmq ? packages : undefined })
  const [figures] = await Promise.race([once(child, 'message'), once(child, 'exit')])
  if (typeof figures !== 'object' || figures === null) throw new Error(`the program ended while it measured ${name}`)
  return figures
}

const {
  count: rounds,
  names,
  rows,
  kept,
} = commandLine({ usage: USAGE, count: 3, systems: Object.keys(SYSTEMS), rows: ROWS })
const packages = names.some((name) => SYSTEMS[name].bullmq) ? installBullmq(kept) : undefined
const results = []
for (let round = 0; round < rounds; round++) {
  const result = {}
  for (const name of round % 2 === 0 ? names : names.toReversed()) {
    console.error(`round ${round + 1} of ${rounds}: ${name}`)
    result[name] = await inDirectory((directory) => measure(name, directory))
  }
  results.push(result)
}

function cell(name, row) {
  const figure = shown(median(results.map((each) => each[name][row])))
  if (name === BASE || !names.includes(BASE)) return figure
  return `${figure} (${median(results.map((each) => each[name][row] / each[BASE][row])).toFixed(2)} ×)`
}
printTable(
  names,
  Object.keys(results[0][names[0]]).map((row) => [row, ...names.map((name) => cell(name, row))]),
)
