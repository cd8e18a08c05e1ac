// The first reads and writes of a new single-node cluster wait, in case another cluster calls for the node.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { StartupHold, withHeldReads } from '../../src/node/startup-hold.js'
import { Writer } from '../../src/node/writer.js'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }))
afterEach(() => void vi.useRealTimers())

function heldWriter() {
  const hold = new StartupHold()
  const proposeMany = vi.fn(async () => [])
  const writer = new Writer({ node: { isLeader: true, proposeMany, openSession: vi.fn() }, now: () => 0, hold })
  const write = () => [writer.write([{ type: 'flush' }]), writer.admit([{ type: 'flush' }], proposeMany)]
  hold.releaseAfter(1_000)
  return { hold, proposeMany, write }
}

it('held writes are proposed when the time is up, and a refusal after that changes nothing', async () => {
  const { hold, proposeMany, write } = heldWriter()
  const written = Promise.all(write())
  await vi.advanceTimersByTimeAsync(999)
  expect(proposeMany).not.toHaveBeenCalled()
  await vi.advanceTimersByTimeAsync(1)
  await written
  hold.refuse()
  await Promise.all(write())
  expect(proposeMany).toHaveBeenCalledTimes(4)
})

it('a refusal rejects the held writes and all later ones, even after the time is up', async () => {
  const { hold, proposeMany, write } = heldWriter()
  const held = Promise.allSettled(write())
  hold.refuse()
  hold.release()
  await vi.advanceTimersByTimeAsync(1_000)
  const refused = { status: 'rejected', reason: { code: 'RAFT_NO_LEADER', outcome: 'rejected' } }
  expect([...(await held), ...(await Promise.allSettled(write()))]).toMatchObject(Array(4).fill(refused))
  expect(proposeMany).not.toHaveBeenCalled()
})

function heldReader() {
  const hold = new StartupHold()
  const node = { read: vi.fn(async () => 'value'), backup: vi.fn(() => ['chunk']) }
  const held = withHeldReads(node as never, hold)
  return {
    hold,
    node,
    calls: Promise.allSettled([held.read(() => null), held.backup()[Symbol.asyncIterator]().next()]),
  }
}

it('reads and backups reach the node only when the hold is released', async () => {
  const { hold, node, calls } = heldReader()
  await vi.advanceTimersByTimeAsync(1_000)
  expect([node.read.mock.calls, node.backup.mock.calls]).toEqual([[], []])
  hold.release()
  expect(await calls).toMatchObject([{ value: 'value' }, { value: { value: 'chunk' } }])
})

it('a refusal rejects the held reads and backups', async () => {
  const { hold, calls } = heldReader()
  hold.refuse()
  expect(await calls).toMatchObject(Array(2).fill({ status: 'rejected', reason: { code: 'RAFT_NO_LEADER' } }))
})
