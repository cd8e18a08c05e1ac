// Tests the option `limits`, and the default limits that are derived from a process's memory.
import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { expect, it, onTestFinished } from 'vitest'
import { maxLockWaiters, resolveLimits } from '../../../../src/cluster/budgets/own-limits.js'
import { jobOf } from '../../bullmq/replica.js'
import { BudgetReplica } from '../state/budget-replica.js'

const MIB = 1024 * 1024
const limitsFor = (oldSpace: number, total = 65_536) =>
  resolveLimits({}, { heapBytes: (oldSpace + 48) * MIB, totalBytes: total * MIB }).limits

it.each([256, 512, 1024, 2048, 4096])('limits.md lists the default limits for a heap of %i MiB', (heap) => {
  const { memoryBytes, sessionBytes, cacheBytes, rateLimitBytes } = limitsFor(heap)
  const cells = [memoryBytes, sessionBytes, cacheBytes, rateLimitBytes].map(
    (bytes) => `${Math.round(bytes / MIB).toLocaleString('en-US')} MiB`,
  )
  const page = readFileSync(new URL('../../../../docs/reference/limits.md', import.meta.url), 'utf8')
  expect(page).toContain(`| ${heap} | ${cells.join(' | ')} |`)
})

it("the default memoryBytes is based on the container's memory if that is below the heap limit", () => {
  expect(limitsFor(4096, 512).memoryBytes).toBe(128 * MIB)
})

it("on Bun, which has no real heap limit, the default limits are based on the machine's memory", () => {
  Object.assign(process.versions, { bun: '1.5.0' })
  onTestFinished(() => void Reflect.deleteProperty(process.versions, 'bun'))
  const totalBytes = Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem())
  expect(resolveLimits()).toEqual(resolveLimits({}, { heapBytes: Number.POSITIVE_INFINITY, totalBytes }))
})

it('the default limits are based on --max-old-space-size if V8 reports a much larger heap', () => {
  process.execArgv.push('--max-old-space-size=256')
  onTestFinished(() => void process.execArgv.pop())
  expect(resolveLimits().limits).toEqual(limitsFor(256))
})

it('the default limits for a 2 GiB heap allow a million jobs of 200 bytes in one cluster.queue or BullMQ queue', () => {
  const replica = new BudgetReplica()
  const adds = [
    ['queues', 1, { type: 'add', queue: 'q', data: new Uint8Array(200) }],
    ['bullmq', 1, { type: 'add', queue: 'q', now: 1, jobs: [jobOf({ data: 'x'.repeat(200) })] }],
  ]
  for (const add of adds) {
    replica.apply(add)
    const before = replica.state.parts.queues.heapBytes + replica.state.parts.bullmq.store.unevictable.heap
    replica.apply(add)
    const jobBytes = replica.state.parts.queues.heapBytes + replica.state.parts.bullmq.store.unevictable.heap - before
    expect(jobBytes * 1_000_000).toBeLessThan(0.85 * limitsFor(2048).memoryBytes)
  }
})

it('setting memoryBytes scales down the other default limits, but not a limit that is set explicitly', () => {
  const { limits } = resolveLimits({ memoryBytes: 1_000_000, cacheBytes: 200 * MIB })
  expect(limits).toMatchObject({ sessionBytes: 150_000, cacheBytes: 200 * MIB, rateLimitBytes: 40_000 })
})

it('doneJobBytes can be raised, so that more ids of done jobs are kept', () => {
  expect(resolveLimits({ doneJobBytes: 512 * MIB }).limits.doneJobBytes).toBe(512 * MIB)
})

it.each([
  [5, 'limits is 5'],
  [{ sessions: 5 }, "unknown limit of openCluster 'sessions'"],
  [{ commandBytes: 2 * MIB }, 'node: { limits: { commandBytes } }'],
  [{ sessionBytes: 64 }, 'limits.sessionBytes is 64'],
  [{ memoryBytes: '1gb' }, "limits.memoryBytes is '1gb'"],
  [{ jobs: 0 }, 'limits.jobs is 0'],
  [{ jobs: 1_000_001 }, 'can only be lowered'],
])('the option limits rejects the invalid value %j', (limits, text) => {
  expect(() => resolveLimits(limits as never)).toThrow(text)
})

it('the limit on waiting lock calls follows the heap, and from 1 GiB only the replicated limit applies', () => {
  const limits = [32, 256, 512].map((oldSpace) => maxLockWaiters((oldSpace + 48) * MIB))
  expect(limits).toEqual([1_000, 22_369, 52_195])
  expect([maxLockWaiters(1_024 * MIB), maxLockWaiters(Number.POSITIVE_INFINITY)]).toEqual([
    Number.POSITIVE_INFINITY,
    Number.POSITIVE_INFINITY,
  ])
})
