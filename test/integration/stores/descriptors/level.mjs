// A LevelDB log whose process repeatedly runs out of file descriptors while it writes and reads. The descriptors are
// freed after a few failed opens. Prints how many entries were written and read, and how often LevelDB was opened.
import fs, { closeSync, openSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import './no-reserve.mjs'

const [, , directory] = process.argv
const ROUNDS = 3
const ENTRIES = 40
const held = []
let missed = 0

const folder = join(directory, 'log')
const { open } = fs.promises
fs.promises.open = async (...args) => {
  try {
    return await open(...args)
  } catch (error) {
    // Other code opens files too. Only the store probes for enough descriptors to open LevelDB, which it does by
    // opening its directory.
    if (error.code === 'EMFILE' && args[0] === folder && ++missed % 5 === 0) {
      for (const file of held.splice(0)) closeSync(file)
    }
    throw error
  }
}
syncBuiltinESMExports()

function takeAll() {
  try {
    for (;;) held.push(openSync(process.execPath, 'r'))
  } catch (error) {
    if (error.code !== 'EMFILE') throw error
  }
}

const { levelStorage } = await import('helios-raft/level')
const { logStore } = levelStorage({ directory })
await logStore.open()
const openings = () => Number(fs.readFileSync(join(folder, 'CURRENT'), 'latin1').slice('MANIFEST-'.length))
let opened = 0
let written = 0
for (let round = 0; round < ROUNDS; round++) {
  const before = openings()
  const missedBefore = missed
  // More than LevelDB keeps in memory, so that it needs new files.
  for (let left = ENTRIES; left > 0; left--) {
    // Repeated, because LevelDB closes files in the background and needs only one free descriptor.
    if (missed === missedBefore) takeAll()
    const data = new Uint8Array(256 * 1024).fill(written)
    await logStore.write({ entries: [{ index: ++written, term: 1, type: 'command', timestamp: 0, data }] })
    if (left % 10 === 0) await logStore.read(written, written, 1)
  }
  if (openings() > before) opened++
}
await logStore.close()
const { lastIndex } = await logStore.open()
let read = 0
for (let next = 1; next <= lastIndex; next = read + 1) read += (await logStore.read(next, lastIndex, 4_000_000)).length
await logStore.close()
console.log(JSON.stringify({ written, read, opened }))
