import { expect, it } from 'vitest'
import { Child } from '../../../benchmarks/src/cluster/child.js'
import type { Setup } from '../../../benchmarks/src/cluster/calls.js'

it('a request to a benchmark child process is rejected if that process has already exited', async () => {
  const child = new Child({} as Setup)
  await child.kill()
  await expect(child.request('status', { on: 'a' })).rejects.toThrow("a node's process had ended before it was asked")
})
