// `cluster.queue` beside BullMQ on this library, on Redis and on PostgreSQL; README.md says how to run it. In each round every system is
// started again, in another order, and measured by the same program (queue-load.mjs). The table has the medians of the rounds, and the
// ratio to Redis with `appendfsync always` within each round.
import { once } from 'node:events'
import { parseArgs } from 'node:util'
import {
  chosen,
  inDirectory,
  installBullmq,
  median,
  memberAddresses,
  printTable,
  program,
  SYSTEMS,
  shown,
} from './queue-systems.mjs'

const LOAD = new URL('./queue-load.mjs', import.meta.url)
const BASE = 'redis'
const ROWS = {
  adds: 'adds a second',
  jobs: 'jobs a second',
  start: 'from add to the start',
  memory: 'of waiting jobs',
  idle: 'processor time',
}
const USAGE = `usage: node benchmarks/queue.mjs [ROUNDS] [--systems A,B] [--rows A,B] [--packages FOLDER]
  ROUNDS      3 by default
  --systems   ${Object.keys(SYSTEMS).join(', ')}
  --rows      ${Object.entries(ROWS)
    .map(([name, what]) => `${name} (${what})`)
    .join(', ')}
  --packages  keeps BullMQ and its drivers in this folder for the next run`

function commandLine() {
  try {
    const text = { type: 'string' }
    const options = { systems: text, rows: text, packages: text, help: { type: 'boolean' } }
    const { values, positionals } = parseArgs({ options, allowPositionals: true })
    if (values.help) {
      console.log(USAGE)
      process.exit(0)
    }
    const rounds = Number(positionals[0] ?? 3)
    if (!Number.isInteger(rounds) || rounds < 1) throw new Error(`ROUNDS is ${positionals[0]}, and must be 1 or more`)
    return { rounds, names: chosen(values.systems, SYSTEMS), rows: chosen(values.rows, ROWS), kept: values.packages }
  } catch (error) {
    console.error(`${error.message}\n${USAGE}`)
    return process.exit(2)
  }
}

/** The program is the first member. Of three it is a follower, as two of them are. */
async function onCluster(count, directory) {
  const members = await memberAddresses(count)
  const [own, ...ids] = Object.keys(members)
  const others = ids.map((id) => program(LOAD, { store: { cluster: { id, members, directory } } }).pid)
  return { store: { cluster: { id: own, members, directory, leads: 'seldom' } }, others }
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

const { rounds, names, rows, kept } = commandLine()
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
