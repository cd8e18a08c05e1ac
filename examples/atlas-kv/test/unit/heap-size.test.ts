// Tests the heap size from which Atlas KV derives its limits. In these tests V8 reports a heap limit far above
// --max-old-space-size.
import { totalmem } from 'node:os'
import { expect, it, onTestFinished, vi } from 'vitest'
import { resolveLimits } from '../../../../src/cluster/budgets/own-limits.js'
import { limitsOfProcess } from '../../src/node/data-capacity.js'
import { oldGenerationBytes } from '../../src/node/heap-size.js'

const MIB = 2 ** 20

function startWith(nodeOptions: string, execArgv: readonly string[]): void {
  const before = process.execArgv
  vi.stubEnv('NODE_OPTIONS', nodeOptions)
  process.execArgv = [...execArgv]
  onTestFinished(() => {
    vi.unstubAllEnvs()
    process.execArgv = before
  })
}

it('with --max-old-space-size=64, Atlas KV allows 16 MiB of data on the heap, whatever limit V8 reports', () => {
  startWith('--max-old-space-size=64', [])
  expect(limitsOfProcess(null).heapBytes).toBe(16 * MIB)
})

it.each([
  ['', []],
  ['--max-old-space-size=256', []],
  ['', ['--max_old_space_size=256']],
  ['--max-old-space-size=512', ['--max-old-space-size=256']],
])(
  'Atlas KV and openCluster compute the same heap size with NODE_OPTIONS=%j and the Node.js arguments %j',
  (nodeOptions, execArgv) => {
    startWith(nodeOptions, execArgv)
    const totalBytes = Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem())
    expect(resolveLimits({}, { heapBytes: oldGenerationBytes() + 48 * MIB, totalBytes })).toEqual(resolveLimits())
  },
)
