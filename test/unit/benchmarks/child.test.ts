import { expect, it } from 'vitest'
import { Child } from '../../../benchmarks/src/cluster/child.js'
import type { Setup } from '../../../benchmarks/src/cluster/calls.js'

it('Child.ask rejects once the process has exited, so the benchmark can skip it and continue', async () => {
  const child = new Child({} as Setup)
  await child.kill()
  await expect(child.request('status', { on: 'a' })).rejects.toThrow("a node's process had ended before it was asked")
})
