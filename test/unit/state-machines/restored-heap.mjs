// Restores states that refer to a few strings many times, and prints the share of each snapshot's size that stays on the heap.
import { createStateMachine } from 'helios-raft'

const REFERENCES = 100

/** Returns a flat string that differs from the others only in the character at `position`, and the next few. */
const textOf = (number, length, position) =>
  Buffer.from(`${'.'.repeat(position)}${number}`.padEnd(length, '.')).toString()
const textsOf = (count, length, position) => Array.from({ length: count }, (_, at) => textOf(at, length, position))
const repeated = (texts, hold) => Array.from({ length: REFERENCES }, () => hold(texts))

const STATES = {
  items: () => repeated(textsOf(100, 512, 0), (texts) => [...texts]),
  fields: () => repeated(textsOf(20, 4_000, 0), (texts) => texts.map((text) => ({ text }))),
  'keys of Maps': () => repeated(textsOf(20, 4_000, 0), (texts) => new Map(texts.map((text) => [text, 1]))),
  'members of Sets': () => repeated(textsOf(20, 4_000, 0), (texts) => new Set(texts)),
  'similar strings': () => repeated(textsOf(20, 4_000, 100), (texts) => [...texts]),
  'similar very long strings': () => repeated(textsOf(5, 20_000, 17_000), (texts) => [...texts]),
  'ill-formed strings': () => repeated(textsOf(10, 8_000, 0), (texts) => texts.map((text) => `${text}\ud800`)),
}

function heapBytes() {
  globalThis.gc()
  return process.memoryUsage().heapUsed
}

const newMachine = () => createStateMachine({ initialState: { value: null }, apply() {} })

async function snapshotOf(build) {
  const machine = newMachine()
  machine.state.value = build()
  return await Array.fromAsync(machine.snapshot())
}

const shares = {}
for (const [name, build] of Object.entries(STATES)) {
  const chunks = await snapshotOf(build)
  const machine = newMachine()
  await machine.restore(ReadableStream.from(chunks), {})
  const withState = heapBytes()
  machine.state.value = null
  shares[name] = (withState - heapBytes()) / chunks.reduce((sum, { length }) => sum + length, 0)
}
console.log(JSON.stringify(shares))
