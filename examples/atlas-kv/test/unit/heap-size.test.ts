// Tests the heap size from which Atlas KV derives its limits.
import { expect, it, vi } from 'vitest'
import { oldGenerationBytes as oldGenerationOfLibrary } from '../../../../src/base/heap-limit.js'
import { stubHeapSetting } from '../../../../test/support/heap-limit.js'
import { limitsOfProcess } from '../../src/node/data-capacity.js'
import { oldGenerationBytes } from '../../src/node/heap-size.js'

vi.mock('node:v8', { spy: true })
vi.mock('node:os', { spy: true })

const MIB = 2 ** 20

// The lowest limit of all members applies, so a lower default would refuse writes after the first member's upgrade.
it.each([
  ['no flag', 1_648],
  ['no flag and 4 GiB of memory', 828],
  ['no flag and 2.5 GiB of memory', 521],
  ['no flag and 2 GiB of memory', 400],
  ['no flag and 1 GiB of memory', 185],
  ['no flag and 512 MiB of memory', 78],
  ['--max-old-space-size=384 and 512 MiB of memory', 129],
  ['--max-old-space-size=2048', 828],
] as const)('with %s, Atlas KV allows %i MiB of data on the heap, and agrees with openCluster', (setting, dataMib) => {
  stubHeapSetting(setting)
  expect(limitsOfProcess(null).heapBytes).toBe(dataMib * MIB)
  expect(oldGenerationBytes()).toBe(oldGenerationOfLibrary())
})

it.each([
  ['--max-old-space-size=64', 16],
  ['--max-old-space-size=128', 41],
  ['--max-old-space-size=240', 86],
  ['--max-old-space-size=512', 195],
  ['--max-old-space-size=1024', 400],
  ['240 MiB from --max-old-space-size-percentage', 86],
  ['--max-heap-size=300', 72],
] as const)('with %s on a large machine, Atlas KV allows %i MiB of data on the heap', (setting, dataMib) => {
  stubHeapSetting(setting)
  expect(limitsOfProcess(null).heapBytes).toBe(dataMib * MIB)
})
