import fs from 'node:fs'
import { createRequire } from 'node:module'
import { afterEach, expect, test, vi } from 'vitest'
import { MemoryNetwork, memoryStorage, RaftNode } from '../../../src/index.js'
import { levelStorage } from '../../../src/stores/level/index.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { settle, TestClock } from '../../support/test-cluster.js'
import { withoutFileThreads } from '../../support/without-file-threads.js'

const levelBinding = createRequire(import.meta.resolve('level'))('classic-level/binding.js')

afterEach(() => void vi.restoreAllMocks())

test.each([
  ['walStorage', walStorage, () => vi.spyOn(fs, 'write')],
  ['levelStorage', levelStorage, () => vi.spyOn(levelBinding, 'batch_write')],
])(
  'with %s, a node starts writing the next entry before it applies the previous one',
  { tags: 'slow' },
  async (_, storageOf, spy) => {
    withoutFileThreads()
    const storage = storageOf({ directory: tempDirectory('helios-order-') })
    const diskWrites = spy()
    const node = new RaftNode({
      id: 'a',
      bootstrap: [{ id: 'a', address: 'a' }],
      transport: new MemoryNetwork().transport('a'),
      ...storage,
      stateMachine: { apply: () => diskWrites.mock.calls.length, async *snapshot() {}, async restore() {} },
    })
    await node.start()
    try {
      await node.propose('warm up')
      const write = storage.logStore.write.bind(storage.logStore)
      let second: Promise<unknown> | undefined
      // The first entry becomes durable in the same turn in which the second is proposed.
      vi.spyOn(storage.logStore, 'write').mockImplementationOnce(async (batch) => {
        await write(batch)
        diskWrites.mockClear()
        second = node.propose('second')
      })
      expect((await node.propose('first')).result).toBe(1)
      await second
    } finally {
      await node.stop()
    }
  },
)

test('a node whose clock runs two turns with no microtask between them ends the first and runs the second', async () => {
  const clock = new TestClock()
  const applied: unknown[] = []
  const transport = new MemoryNetwork().transport('a')
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    transport,
    clock,
    ...memoryStorage(),
    stateMachine: { apply: (command) => void applied.push(command), async *snapshot() {}, async restore() {} },
  })
  const stepping = { stepMs: 10, withinMs: 10_000 }
  await clock.settled(node.start(), stepping)
  await clock.settled(node.propose(0), stepping)
  const schedule = vi.spyOn(clock, 'schedule')
  const proposeInTurn = (command: number) => {
    const proposal = node.propose(command)
    for (const [atMs, fire] of schedule.mock.calls.splice(0)) if (atMs <= clock.now()) fire()
    return proposal
  }
  const first = proposeInTurn(1)
  await settle()
  // The turn of the second proposal commits the first, and starts a write.
  const others = [proposeInTurn(2), proposeInTurn(3)]
  expect(applied).toEqual([0, 1])
  await clock.settled(Promise.all([first, ...others]), stepping)
  await clock.settled(node.stop(), stepping)
})
