import { afterEach, describe, expect, it, vi } from 'vitest'
import { SeedThread } from '../../../tools/src/sim/seed-thread.js'

const PROGRAM = `import { parentPort } from 'node:worker_threads'
parentPort.on('message', ({ seed }) => {
  if (seed === 1n) throw new Error('out of luck')
  if (seed === 2n) process.exit(7)
  while (seed === 3n);
  parentPort.postMessage({ seed, violation: null })
})`

afterEach(() => void vi.useRealTimers())

describe('SeedThread', () => {
  it.each([
    [1n, /took its thread down: .*out of luck/],
    [2n, /exit code 7/],
    [3n, /did not end within 600 s/],
  ])(
    "the simulator's worker thread reports seed %s as failed if its run ends or hangs without a result, and can still run the next seed",
    async (seed, violation) => {
      vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
      const thread = new SeedThread(new URL(`data:text/javascript,${encodeURIComponent(PROGRAM)}`))
      const broken = thread.run({ seed, profile: 'default' })
      if (seed === 3n) vi.advanceTimersByTime(600_000)
      expect(await broken).toMatchObject({ seed, violation: expect.stringMatching(violation) })
      expect(await thread.run({ seed: 4n, profile: 'default' })).toEqual({ seed: 4n, violation: null })
      await thread.close()
    },
  )
})
