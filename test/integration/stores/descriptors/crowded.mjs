// A node next to a server whose clients take every free file descriptor and never release it. Prints the number of
// acknowledged writes, the state and a marker after a restart, and the number of staged races.
import fs, { closeSync, openSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { bytesCodec, MemoryNetwork, RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { walStorage } from 'helios-raft/wal'

const [, , directory, store, mode] = process.argv
const isLevel = store === 'level'
const held = []
let races = 0

function takeAll() {
  try {
    for (;;) held.push(openSync(process.execPath, 'r'))
  } catch (error) {
    if (error.code !== 'EMFILE') throw error
  }
}

/** Takes the descriptor that the reserve has just freed for a snapshot's file, once, as an open on another thread can. */
function raceOnce() {
  const original = fs.openSync
  fs.openSync = (path, ...rest) => {
    if (races === 0 && path.endsWith('.tmp')) {
      races += 1
      takeAll()
    }
    return original(path, ...rest)
  }
  syncBuiltinESMExports()
}

/** Opens files from several callers at once, so that one's open on a thread could take the spare freed for another. */
async function openConcurrently(markers) {
  const read = async () => {
    for (let left = 5_000; left > 0; left--) await markers.read('answered')
  }
  await Promise.all([read(), read(), read(), read()])
}

/** Counts the opens that find no descriptor while a few are free. An open on another thread would fail then too. */
async function countExhaustionsPerSecond(markers) {
  await markers.read('answered')
  takeAll()
  for (const descriptor of held.splice(0, 10)) closeSync(descriptor)
  const { openSync: original } = fs
  let count = 0
  fs.openSync = (...args) => {
    try {
      return original(...args)
    } catch (error) {
      if (error.code === 'EMFILE') count += 1
      throw error
    }
  }
  syncBuiltinESMExports()
  // Pause the clock a second after the last open.
  const nowMs = performance.now() + 1_000
  performance.now = () => nowMs
  for (let left = 100; left > 0; left--) await markers.read('answered')
  delete performance.now
  return count
}

async function start() {
  const machine = {
    count: 0,
    apply: () => ++machine.count,
    async *snapshot() {
      yield Uint8Array.of(machine.count)
    },
    async restore(chunks) {
      for await (const chunk of chunks) machine.count = chunk[0]
    },
  }
  const storage = isLevel ? levelStorage({ directory }) : walStorage({ directory, segmentBytes: 512 * 1024 })
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    transport: new MemoryNetwork().transport('a'),
    codec: bytesCodec,
    stateMachine: machine,
    snapshot: { trailingEntries: 0 },
    ...storage,
  })
  await node.start()
  await node.ready({ timeoutMs: 20_000 })
  return { node, machine, markers: storage.logStore.markers }
}

const { node, markers } = await start()
if (mode === 'raced') raceOnce()
takeAll()
// LevelDB is only protected against clients that already hold their descriptors.
const clients = isLevel ? undefined : setInterval(takeAll, 1)
let answered = 0
// Many more segments and snapshots than the reserve has descriptors.
for (let round = 0; round < 20; round++) {
  for (let left = 5; left > 0; left--) {
    answered = (await node.propose(new Uint8Array(128 * 1024), { timeoutMs: 20_000 })).result
  }
  await node.takeSnapshot({ timeoutMs: 20_000 })
  await markers.write('answered', String(Number(await markers.read('answered')) + 5))
}
if (mode === 'concurrent') await openConcurrently(markers)
let exhaustions
if (mode === 'scarce') {
  // The clients would take the descriptors that are freed for the count.
  clearInterval(clients)
  exhaustions = await countExhaustionsPerSecond(markers)
}
await node.stop()
clearInterval(clients)
for (const descriptor of held) closeSync(descriptor)
const again = await start()
const marker = await again.markers.read('answered')
await again.node.stop()
console.log(JSON.stringify({ answered, restored: again.machine.count, marker, races, exhaustions }))
