// How a node reports the lasting reasons for which it refuses writes.
import { RaftError } from 'helios-raft'
import { afterEach, expect, it, vi } from 'vitest'
import { DataCapacity, NO_LIMITS } from '../../src/node/data-capacity.js'
import { reportedRefusals } from '../../src/node/write-refusals.js'
import { logRefusals } from '../../src/server/refusal-reports.js'
import { httpAppOf, SingleNode } from './single-node.js'

afterEach(() => void vi.useRealTimers())

async function refusalsOf(node: SingleNode): Promise<unknown> {
  const response = await httpAppOf(node).request('/admin/status')
  return ((await response.json()) as { writeRefusals: unknown }).writeRefusals
}

it('data that hovers at the memory limit is logged once, and so is its recovery', () => {
  vi.useFakeTimers()
  const state = { bytes: 0, heapBytes: 0 }
  const logger = { info: vi.fn(), warn: vi.fn() }
  logRefusals(new DataCapacity({ ...NO_LIMITS, allBytes: 100 }, () => state), logger)
  for (const bytes of [99, 100, 99, 101, 99]) {
    state.bytes = bytes
    vi.advanceTimersByTime(59_000)
  }
  expect(logger.warn.mock.calls).toEqual([[{ reason: 'memory' }, expect.stringContaining('memory limit')]])
  expect(logger.info).not.toHaveBeenCalled()
  vi.advanceTimersByTime(120_000)
  expect(logger.info).toHaveBeenCalledOnce()
})

it('/admin/status reports that the disks refuse writes', async () => {
  const node = new SingleNode()
  node.changes = { diskSpace: { refusesAdditions: true } }
  expect(await refusalsOf(node)).toEqual(['disk'])
})

it('/admin/status reports for a minute that a new Idempotency-Key was refused', async () => {
  vi.useFakeTimers({ toFake: ['performance'] })
  const openSession = () => Promise.reject(new RaftError('RAFT_OVERLOADED', 'full'))
  const node = Object.assign(new SingleNode(), { openSession })
  await httpAppOf(node).request('/kv/a', { method: 'DELETE', headers: { 'Idempotency-Key': 'one' } })
  vi.advanceTimersByTime(59_999)
  expect(await refusalsOf(node)).toEqual(['sessions'])
  vi.advanceTimersByTime(1)
  expect(await refusalsOf(node)).toEqual([])
})

it('atlasctl ignores unknown reasons for refusing writes', () => {
  expect(reportedRefusals({ writeRefusals: ['other', 7, 'memory'] })).toEqual(['memory'])
  expect(reportedRefusals({ writeRefusals: 'memory' })).toEqual([])
})
