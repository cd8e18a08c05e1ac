// File operations that differ on Windows, for the files that Atlas KV writes itself. The library handles its own.
import { open } from 'node:fs/promises'

const RETRY_MS = 20
/** Maximum time to wait for another program to release a file, as in the library's stores. */
const RETRY_TIMEOUT_MS = 10_000

/**
 * Fsyncs a directory to make renames in it durable. A no-op on Windows, which can't sync directories and persists
 * renames itself.
 */
export async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === 'win32') return
  const handle = await open(directory, 'r')
  await handle.sync().finally(() => handle.close())
}

/**
 * Runs an open, a rename or a removal, and retries while another program holds the file. Rejects with the last error
 * after ten seconds. Never pass a sync: a second one can succeed although the data is lost.
 */
export async function retryWhileInUse<T>(work: () => Promise<T>): Promise<T> {
  const endsAt = performance.now() + RETRY_TIMEOUT_MS
  for (;;) {
    try {
      return await work()
    } catch (error) {
      if (!isFileInUse(error) || performance.now() >= endsAt) throw error
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
  }
}

/** Returns whether Windows may have refused a call because another program has the file open. */
export function isFileInUse(error: unknown): boolean {
  if (process.platform !== 'win32' || !(error instanceof Error)) return false
  const { code, path } = error as NodeJS.ErrnoException
  return path !== undefined && (code === 'EBUSY' || code === 'EPERM')
}
