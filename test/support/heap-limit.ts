// Heap limits for tests. To stub one, the test file must call `vi.mock('node:v8', { spy: true })`.
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { onTestFinished, vi } from 'vitest'

const MIB = 1024 * 1024

/** What V8 reports as `heap_size_limit` with a setting of Node.js 26, and the memory that the process then sees. */
const HEAP_SETTINGS = {
  'no flag': { limitMib: 4_192, machineMib: 24_576 },
  'no flag and 4 GiB of memory': { limitMib: 2_144, machineMib: 4_096 },
  'no flag and 2.5 GiB of memory': { limitMib: 1_376, machineMib: 2_560 },
  'no flag and 2 GiB of memory': { limitMib: 1_072, machineMib: 2_048 },
  'no flag and 1 GiB of memory': { limitMib: 536, machineMib: 1_024 },
  'no flag and 512 MiB of memory': { limitMib: 268, machineMib: 512 },
  '--max-old-space-size=384 and 512 MiB of memory': { limitMib: 396, machineMib: 512 },
  '--max-old-space-size=64': { limitMib: 160, machineMib: 24_576 },
  '--max-old-space-size=128': { limitMib: 224, machineMib: 24_576 },
  '--max-old-space-size=240': { limitMib: 336, machineMib: 24_576 },
  '--max-old-space-size=512': { limitMib: 608, machineMib: 24_576 },
  '--max-old-space-size=1024': { limitMib: 1_120, machineMib: 24_576 },
  '--max-old-space-size=2048': { limitMib: 2_144, machineMib: 24_576 },
  '240 MiB from --max-old-space-size-percentage': { limitMib: 336, machineMib: 24_576 },
  '--max-heap-size=300': { limitMib: 300, machineMib: 24_576 },
} as const

/** Sets `heap_size_limit` until the end of the test. */
export function stubHeapLimit(limitMib: number): void {
  const statistics = { ...getHeapStatistics(), heap_size_limit: limitMib * MIB }
  vi.mocked(getHeapStatistics).mockReturnValue(statistics)
  onTestFinished(() => void vi.mocked(getHeapStatistics).mockReset())
}

/** Applies a setting until the end of the test. The test file must also call `vi.mock('node:os', { spy: true })`. */
export function stubHeapSetting(setting: keyof typeof HEAP_SETTINGS): void {
  const { limitMib, machineMib } = HEAP_SETTINGS[setting]
  stubHeapLimit(limitMib)
  vi.mocked(totalmem).mockReturnValue(machineMib * MIB)
  const constrainedMemory = vi.spyOn(process, 'constrainedMemory').mockReturnValue(0)
  onTestFinished(() => {
    vi.mocked(totalmem).mockReset()
    constrainedMemory.mockRestore()
  })
}

/** Returns the flag that gives the old generation this size as a percentage of this machine's memory. */
export function percentageFlag(oldMib: number): string {
  const machineBytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
  // Node.js rounds the size down to whole MiB.
  return `--max-old-space-size-percentage=${(100 * (oldMib + 0.5) * MIB) / machineBytes}`
}
