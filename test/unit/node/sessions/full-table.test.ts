// What a node logs when the cluster has reached its session limit.
import { MemoryNetwork, memoryStorage, createStateMachine, RaftNode } from 'helios-raft'
import { expect, it, onTestFinished, vi } from 'vitest'
import { SessionTable } from '../../../../src/node/replicated/session-table.js'

it('a node logs that the session table is full, but not for each refused session', async () => {
  vi.spyOn(SessionTable.prototype, 'open').mockReturnValue({ type: 'refused', reason: 'tableFull' })
  const logger = { debug() {}, info() {}, warn: vi.fn(), error() {} }
  const node = new RaftNode({
    id: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    stateMachine: createStateMachine({ initialState: {}, apply() {} }),
    transport: new MemoryNetwork().transport('a'),
    logger,
    ...memoryStorage(),
  })
  onTestFinished(() => node.stop())
  await node.start()
  const outcomes = await Promise.allSettled([node.openSession(), node.openSession()])
  expect(outcomes).toMatchObject([{ reason: { code: 'RAFT_OVERLOADED' } }, { reason: { code: 'RAFT_OVERLOADED' } }])
  const lines = logger.warn.mock.calls.filter(([, text]) => text === 'Writes through sessions are refused')
  expect(lines).toMatchObject([[{ reason: expect.stringContaining('session limit') }, expect.anything()]])
})
