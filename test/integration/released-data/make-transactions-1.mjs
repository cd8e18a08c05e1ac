// Wrote test/golden/transactions-1, with the working tree's build. Never replace it: a new format gets a new directory.
// `log`, `snapshot` and `moved` are the directories of a stopped node after the same calls. `snapshot` has one from
// before the later calls. `moved` began with `apply`, and has a void batch. `backup` holds the final state of `log`.
import { createWriteStream, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createStateMachine, MemoryNetwork, memoryStorage, RaftNode } from 'helios-raft'
import { walStorage } from 'helios-raft/wal'
import { addedFields, apply, earlierCalls, initialState, laterCalls, TRANSACTIONS } from './transactions-1.mjs'

const HUNDRED_YEARS_MS = 100 * 365 * 86_400_000
const OUT = join(import.meta.dirname, '../../golden/transactions-1')
/** For the node of the backup, because a backup leaves a snapshot in the store. */
const IN_MEMORY = memoryStorage()

// It fails if the directory exists.
mkdirSync(OUT)
for (const name of ['log', 'snapshot', 'moved', 'backup']) await write(name)
console.log(`wrote ${OUT}`)

async function write(name) {
  const isMoved = name === 'moved'
  const options = {
    transactions: TRANSACTIONS,
    idempotencyKeys: { ttlMs: HUNDRED_YEARS_MS },
    ...(isMoved && { apply, version: 2, since: 2 }),
  }
  if (isMoved) await run(name, { initialState: initialState(), apply }, (node) => node.propose('before'))
  await run(name, { ...options, initialState: initialState() }, async (node, machine) => {
    await callAll(machine.through(node), earlierCalls())
    // It reuses a key, and repeats another.
    await callAll(machine.through(node), [['count', undefined, 'key of null'], earlierCalls()[0]])
    if (name === 'snapshot') await node.takeSnapshot()
  })
  await run(name, { ...options, initialState: { ...initialState(), ...addedFields() } }, async (node, machine) => {
    const calls = machine.through(node)
    await calls.count()
    await Promise.all([isMoved && node.propose('between'), callAll(calls, laterCalls())])
    if (name === 'backup') await pipeline(node.backup(), createWriteStream(join(OUT, name)))
  })
}

async function run(name, options, work) {
  const stateMachine = createStateMachine(options)
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    stateMachine,
    transport: new MemoryNetwork().transport('a'),
    ...(name === 'backup' ? IN_MEMORY : walStorage({ directory: join(OUT, name), segmentBytes: 4096 })),
    snapshot: { everyEntries: Infinity, trailingEntries: 0 },
  })
  try {
    await node.start()
    await node.waitFor(({ ready, stateVersion }) => ready && stateVersion.inForce === stateVersion.newest)
    await work(node, stateMachine)
  } finally {
    await node.stop()
  }
}

/** The test of the files checks the outcomes. */
function callAll(calls, list) {
  return Promise.allSettled(list.map(([name, input, idempotencyKey]) => calls[name](input, { idempotencyKey })))
}
