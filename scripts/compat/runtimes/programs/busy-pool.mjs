// Writes to a node while every thread of the runtime's pool hangs in opening a FIFO. Argument: an empty directory.
import { execFileSync } from 'node:child_process'
import { closeSync, open, openSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { MemoryNetwork, RaftNode } from 'helios-raft'
import { walStorage } from 'helios-raft/wal'
import { Counter, expect } from './counter.mjs'

const [, , directory] = process.argv
const fifo = `${directory}/fifo`
execFileSync('mkfifo', [fifo])
const storage = walStorage({ directory: `${directory}/node`, segmentBytes: 4096 })
const transport = new MemoryNetwork().transport('a')
const bootstrap = [{ id: 'a', address: 'a' }]
// The log is read back below, so nothing may compact it before then.
const snapshot = { everyEntries: Number.POSITIVE_INFINITY }
const node = new RaftNode({ id: 'a', stateMachine: new Counter(), transport, bootstrap, snapshot, ...storage })
await node.start()

/** Resolves to whether `work` ends within `ms` while the pool is blocked. */
async function endsBesideBlockedPool(work, ms) {
  const hung = Array.from({ length: 16 }, () => promisify(open)(fifo, 'r'))
  const working = work()
  const hasEnded = await Promise.race([working.then(() => true), sleep(ms, false, { ref: false })])
  const writer = openSync(fifo, 'r+')
  for (const fd of [...(await Promise.all(hung)), writer]) closeSync(fd)
  await working
  return hasEnded
}

const write = () => node.propose(1, { timeoutMs: 60_000 })
// The log starts its threads once it has found the pool busy.
const startsBy = Date.now() + 20_000
while (!(await endsBesideBlockedPool(write, 200)) && Date.now() < startsBy);

/**
 * Writes through several segments and for longer than the lock stays valid without a renewal, and reads them back.
 * Then does the same with a snapshot.
 */
async function writeAndRead() {
  const endsAt = Date.now() + 4_000
  let index = 0
  while (Date.now() < endsAt || index < 200) ({ index } = await write())
  expect((await storage.logStore.read(index - 99, index, 1 << 20)).length, 100)
  await node.takeSnapshot({ timeoutMs: 60_000 })
  let sizeBytes = 0
  for await (const chunk of (await storage.snapshotStore.latest()).read()) sizeBytes += chunk.length
  expect(sizeBytes > 0, true)
}
expect(await endsBesideBlockedPool(writeAndRead, 30_000), true)
await node.stop()
console.log('ok')
