// `cluster.queue` versus BullMQ on this library, on Redis and on PostgreSQL; README.md says how to run it. In each round every system is
// started again, in another order, and measured by the same program (queues/load.mjs). The table has the medians of the rounds, and the
// ratio to Redis with `appendfsync always` within each round.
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

/** The program is the first member. Of three it is a follower, as two of them are. */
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
