// How long the event loop is blocked when many Atlas KV keys expire at once: `node examples/atlas-kv/benchmarks/expiry.mjs [KEYS]` on a
// built package, a million keys by default. Every node does the same work at that log entry, so one state machine is enough. Prints the
// longest turn between the entry and the moment all keys are freed, in wall-clock time and in this process's CPU time. Other programs don't
// add to the CPU time, but garbage collector threads do.
import { KvStateMachine } from '../dist/state-machine/kv-state-machine.js'

const count = Number(process.argv[2] ?? 1_000_000)
const began = 1_000_000
const due = 2_000_000
const machine = new KvStateMachine()
const nextTurn = () => new Promise((resolve) => setImmediate(resolve))

for (let index = 1; index <= count; index++) {
  const value = Buffer.from(`value ${index}`)
  const expiry = { atMs: due }
  const command = { type: 'set', key: `session:${index}`, value, condition: 'always', expiry, returnPrevious: false }
  machine.apply(command, { index, term: 1, timestamp: began, version: 2 })
  if (index % 10_000 === 0) await nextTurn()
}

/** Returns the number of keys whose memory has not been freed yet. */
const held = () =>
  machine.state
    .database(0)
    .capture()
    .reduce((sum, part) => sum + part.size, 0)
const milliseconds = ({ user, system }) => (user + system) / 1_000
console.log(`${machine.state.size} keys are there`)
await nextTurn()

let turns = 0
let clock = 0
let processor = 0
let at = performance.now()
let cpu = process.cpuUsage()
machine.apply({ type: 'tick' }, { index: count + 1, term: 1, timestamp: due, version: 2 })
const left = machine.state.size
// The sweep frees 1,000 keys per event loop turn.
for (const last = count / 1_000 + 10; turns < last; turns++) {
  await nextTurn()
  clock = Math.max(clock, performance.now() - at)
  processor = Math.max(processor, milliseconds(process.cpuUsage(cpu)))
  at = performance.now()
  cpu = process.cpuUsage()
}
console.log(`after the entry: ${left} keys; after ${turns} turns: ${held()} in memory`)
console.log(`longest turn: ${clock.toFixed(1)} ms by the clock, ${processor.toFixed(1)} ms of processor time`)
