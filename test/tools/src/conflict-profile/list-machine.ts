// A state machine that lists every command, so that two states show exactly where their histories part.
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'

export class ListMachine implements StateMachine<string, readonly string[]> {
  #commands: readonly string[] = []

  get commands(): readonly string[] {
    return this.#commands
  }

  /** Returns the whole list, so that a result names the history that it is from. */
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

/** Whether one list begins with the other. */
export function isSameHistory(one: readonly string[], other: readonly string[]): boolean {
  return one.every((command, at) => at >= other.length || other[at] === command)
}
