// In-memory files for the append-only log store.
import type { LogFile, LogFiles } from '../../../../dist/stores/wal/log-files.js'

export class MemoryFiles implements LogFiles {
  readonly place = 'memory'
  readonly contents: Map<string, Uint8Array>

  constructor(contents: Iterable<readonly [name: string, content: Uint8Array]> = []) {
    // Copy the contents, so that writes made when the store opens don't modify the fuzz input.
    this.contents = new Map([...contents].map(([name, content]) => [name, new Uint8Array(content)]))
  }

  async lock(): Promise<void> {}

  async unlock(): Promise<void> {}

  async names(): Promise<readonly string[]> {
    return [...this.contents.keys()]
  }

  async create(name: string, sizeBytes: number): Promise<void> {
    this.contents.set(name, new Uint8Array(sizeBytes))
  }

  async open(name: string): Promise<LogFile> {
    const content = this.contents.get(name) ?? new Uint8Array(0)
    return {
      sizeBytes: content.length,
      read: async (position, sizeBytes) => new Uint8Array(content.subarray(position, position + sizeBytes)),
      write: async (position, bytes) => content.set(bytes, position),
      close: async () => {},
    }
  }

  async rename(from: string, to: string): Promise<void> {
    this.contents.set(to, this.contents.get(from) ?? new Uint8Array(0))
    this.contents.delete(from)
  }

  async remove(name: string): Promise<void> {
    this.contents.delete(name)
  }

  newSeed(): number {
    return 7
  }
}
