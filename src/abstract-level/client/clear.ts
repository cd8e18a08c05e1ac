// Deletes a range of keys, one page at a time. As in LevelDB, the deletion is not atomic.
import { LevelError } from '../errors.js'
import type { Range } from '../keys.js'
import type { RangeSource } from './iterator.js'

/**
 * Deletes the keys in a range, up to `limit`.
 * @param remove - deletes one key. Concurrent calls share log entries.
 * @throws LevelError
 */
export async function clearRange(
  source: RangeSource,
  { range, limit }: { readonly range: Range; readonly limit: number },
  remove: (key: string) => Promise<void>,
): Promise<void> {
  let hasBegun = false
  try {
    for await (const page of (await source.ready).pages(range, limit < 0 ? undefined : limit)) {
      hasBegun = true
      await Promise.all(page.map(([key]) => remove(key)))
    }
  } catch (error) {
    if (!hasBegun || !(error instanceof LevelError)) throw error
    const text = `clear may have deleted some of the keys: ${error.message}`
    throw new LevelError(error.code, text, { cause: error.cause, outcome: 'unknown' })
  } finally {
    source.close()
  }
}
