// A state machine that lists every command, so that two states show exactly where their histories diverge.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'

export class ListMachine implements StateMachine<string, readonly string[]> {
  readonly concurrentSnapshots = true
  #commands: readonly string[] = []

  get commands(): readonly string[] {
    return this.#commands
  }

  /** Appends the command and returns the whole list, so that a result shows which history it comes from. */
  apply(command: string): readonly string[] {
    this.#commands = [...this.#commands, command]
    return this.#commands
  }

  async *snapshot(): AsyncIterable<Uint8Array> {
    yield new TextEncoder().encode(JSON.stringify(this.#commands))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const all: Uint8Array[] = []
    for await (const chunk of chunks) all.push(chunk)
    this.#commands = JSON.parse(Buffer.concat(all).toString()) as readonly string[]
  }
}

/** Returns whether one list of commands is a prefix of the other. */
export function isSameHistory(one: readonly string[], other: readonly string[]): boolean {
  return one.every((command, at) => at >= other.length || other[at] === command)
}
