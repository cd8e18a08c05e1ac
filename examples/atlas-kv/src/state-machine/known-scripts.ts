// The scripts that this node knows by hash, for EVALSHA. Every script that runs or is loaded goes through the log, so all nodes learn it.
// Nothing depends on this cache: a client whose script is unknown sends the text.

/** Total size of all script texts, bytes. The least recently used are evicted first. */
const KNOWN_BYTES: number = 16 * 1024 * 1024
/** The overhead counted for a script in addition to its text. */
const SCRIPT_BYTES = 500

export class KnownScripts {
  readonly #texts = new Map<string, Buffer>()
  #bytes = 0

  /** @param sha - of the text, which is the name */
  learn(sha: string, text: Uint8Array): void {
    const known = this.#texts.get(sha)
    this.#texts.delete(sha)
    // A copy: the text may be a view of much more.
    this.#texts.set(sha, known ?? Buffer.from(text))
    if (known !== undefined) return
    this.#bytes += SCRIPT_BYTES + text.length
    for (const [oldest, { length }] of this.#texts) {
      if (this.#bytes <= KNOWN_BYTES) break
      this.#texts.delete(oldest)
      this.#bytes -= SCRIPT_BYTES + length
    }
  }

  /** @param sha - lower case */
  find(sha: string): Buffer | null {
    return this.#texts.get(sha) ?? null
  }

  forget(): void {
    this.#texts.clear()
    this.#bytes = 0
  }
}
