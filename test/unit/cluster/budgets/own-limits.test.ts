// Tests the option `limits`, and the default limits that are derived from a process's memory.
import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { expect, it, onTestFinished, vi } from 'vitest'
import { resolveLimits } from '../../../../src/cluster/budgets/own-limits.js'
import { stubHeapSetting } from '../../../support/heap-limit.js'
import { jobOf } from '../../bullmq/replica.js'
import { BudgetReplica } from '../state/budget-replica.js'

vi.mock('node:v8', { spy: true })
vi.mock('node:os', { spy: true })

const MIB = 1024 * 1024
/** The young generation of a large machine exceeds the reserve for it by 48 MiB. */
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

// The lowest limit of all members applies, so a lower default would evict data after the first member's upgrade.
it.each([
  ['no flag', 1_632, 1_632],
  ['no flag and 4 GiB of memory', 1_280, 1_280],
  ['no flag and 2.5 GiB of memory', 505, 505],
  ['no flag and 2 GiB of memory', 384, 384],
  ['no flag and 1 GiB of memory', 169, 169],
  ['no flag and 512 MiB of memory', 62, 62],
  ['--max-old-space-size=384 and 512 MiB of memory', 113, 113],
  ['--max-old-space-size=64', 19, 8],
  ['--max-old-space-size=128', 44, 25],
  ['--max-old-space-size=240', 89, 70],
  ['--max-old-space-size=512', 198, 179],
  ['--max-old-space-size=1024', 403, 384],
  ['--max-old-space-size=2048', 1_280, 1_280],
  ['240 MiB from --max-old-space-size-percentage', 89, 89],
  ['--max-heap-size=300', 75, 75],
] as const)('with %s, the default memoryBytes is %i MiB, no less than the %i of 0.2', (setting, nowMib, beforeMib) => {
  stubHeapSetting(setting)
  const { memoryBytes } = resolveLimits().limits
  expect(memoryBytes).toBe(nowMib * MIB)
  expect(memoryBytes).toBeGreaterThanOrEqual(beforeMib * MIB)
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
