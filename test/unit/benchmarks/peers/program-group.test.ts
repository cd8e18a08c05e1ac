// Runs the programs of a benchmarked system as real processes.
import { beforeEach, expect, it, vi } from 'vitest'
import { startPrograms } from '../../../../benchmarks/src/peers/program-group.js'
import { tempDirectory } from '../../../support/temp-directory.js'

let directory: string

beforeEach(() => {
  directory = tempDirectory('helios-programs-')
})

it('when a benchmark measurement fails, the error includes the last lines that the server processes printed', async () => {
  const text =
    "console.log('ready'); for (const n of [1, 2, 3, 4, 5, 6, 7]) console.error('line', n); setInterval(() => {}, 1e3)"
  await using system = await startPrograms({ directory }, async (group) => {
    const server = group.start({ command: process.execPath, args: ['-e', text] })
    await server.nextLine()
    await vi.waitFor(() => expect(server.lastLines).toHaveLength(7), 30_000)
    return { measure: () => Promise.reject(new Error('no commit')) }
  })
  const [pid] = system.pids
  const lines = [2, 3, 4, 5, 6, 7].map((n) => `  process ${pid}: line ${n}`)
  const measured = system.measure({ operation: 'set', callers: 1, pipeline: 1 }, 1)
  await expect(measured).rejects.toThrow(['no commit', ...lines].join('\n'))
})
