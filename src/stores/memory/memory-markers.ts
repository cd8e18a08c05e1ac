// The markers (small named records) of a log that is kept in memory.
import type { LogMarkers } from '../../interfaces/log-store.js'

export class MemoryMarkers implements LogMarkers {
  readonly #texts = new Map<string, string>()

  async read(name: string): Promise<string | null> {
    return this.#texts.get(name) ?? null
  }

  async write(name: string, text: string | null): Promise<void> {
    if (text === null) this.#texts.delete(name)
    else this.#texts.set(name, text)
  }

  describe(name: string): string {
    return `the log store's marker '${name}'`
  }
}
