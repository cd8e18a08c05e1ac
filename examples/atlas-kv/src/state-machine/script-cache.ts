// This node's script cache for EVALSHA, keyed by hash. Every script that is run or loaded goes through the log, so all
// nodes cache it. Correctness doesn't depend on the cache: on a miss, the client sends the source.
import { copyBytes } from './bytes.js'

/** Maximum total size of the cached scripts, in bytes. The least recently used are evicted first. */
const MAX_CACHE_BYTES: number = 16 * 1024 * 1024
/** The overhead counted for a script in addition to its text. */
const SCRIPT_BYTES = 500

export class ScriptCache {
  readonly #texts = new Map<string, Buffer>()
  #bytes = 0

  /**
   * Caches a script.
   * @param sha - SHA-1 of the source, used as the cache key
   */
  add(sha: string, text: Uint8Array): void {
    const known = this.#texts.get(sha)
    this.#texts.delete(sha)
    // Copy the source, because it may be a view of a much larger buffer. So would a copy from Node's buffer pool be.
    this.#texts.set(sha, known ?? Buffer.from(copyBytes(text).buffer))
    if (known !== undefined) return
    this.#bytes += SCRIPT_BYTES + text.length
    for (const [oldest, { length }] of this.#texts) {
      if (this.#bytes <= MAX_CACHE_BYTES) break
      this.#texts.delete(oldest)
      this.#bytes -= SCRIPT_BYTES + length
    }
  }

  /**
   * Returns a cached script's source, or null.
   * @param sha - in lower case
   */
  find(sha: string): Buffer | null {
    return this.#texts.get(sha) ?? null
  }

  clear(): void {
    this.#texts.clear()
    this.#bytes = 0
  }
}
