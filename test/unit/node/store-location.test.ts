// What a log store reports about its location reaches the operator: warnings once at startup, and a lost lock
// immediately.
import { expect, test, vi } from 'vitest'
import { memoryStorage, MemoryNetwork, RaftError, RaftNode } from '../../../src/index.js'
import { Counter } from '../../support/counter.js'

test("a node logs its store's warnings, and fails with RAFT_LOCKED when it loses the lock, even while idle", async () => {
  let lose: (error: Error) => void = () => undefined
  const lost = new Promise<Error>((resolve) => {
    lose = resolve
  })
  const storage = memoryStorage()
  Object.assign(storage.logStore, { storePlace: { warnings: ['It lies on sand.'], lost } })
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() }
  const node = new RaftNode<number, number>({
    id: 'a',
    stateMachine: new Counter(),
    transport: new MemoryNetwork().transport('a'),
    logger,
    ...storage,
    bootstrap: [{ id: 'a', address: 'a' }],
  })
  const fatal = new Promise((resolve) => node.once('fatal', resolve))
  await node.start()
  await node.ready()
  expect(logger.warn.mock.calls).toEqual([
    [{ node: 'a' }, 'It lies on sand.'],
    [{ node: 'a' }, expect.stringContaining('Creating a new, empty cluster')],
  ])
  const reason = new RaftError('RAFT_LOCKED', 'another machine has the log')
  lose(reason)
  expect(await fatal).toBe(reason)
  expect(node.status()).toMatchObject({ role: 'failed', failure: { code: 'RAFT_LOCKED' } })
  await node.stop()
})
