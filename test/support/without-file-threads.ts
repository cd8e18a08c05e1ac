// The stores move their calls to threads of their own once libuv's pool looks busy. That pool of threads belongs to the
// process, so a busy machine or an earlier test file may have started it.
import { onTestFinished, vi } from 'vitest'
import { FILE_THREADS } from '../../src/stores/files/file-threads.js'

/** Makes the stores call this thread's `node:fs` until the current test ends, so that a spy on it sees every call. */
export function withoutFileThreads(): void {
  const run = FILE_THREADS.run.bind(FILE_THREADS)
  const spy = vi.spyOn(FILE_THREADS, 'run').mockImplementation((call) => run(call, true))
  onTestFinished(() => spy.mockRestore())
}
