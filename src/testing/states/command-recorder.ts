// Records each command that a simulated cluster applies, once, encoded before `apply` runs, so that it can be
// reapplied.
import type { Codec } from '../../interfaces/codec.js'
import type { ApplyContext } from '../../interfaces/state-machine.js'
import type { LoggedCommand } from './replica.js'

export class CommandRecorder<Command> {
  readonly #codec: Codec<Command>
  readonly #commands = new Map<number, LoggedCommand>()

  constructor(codec: Codec<Command>) {
    this.#codec = codec
  }

  /** The recorded commands, in log order. */
  get commands(): readonly LoggedCommand[] {
    return [...this.#commands].sort(([one], [other]) => one - other).map(([, command]) => command)
  }

  /** Call it before each apply on each node. */
  record(command: Command, context: ApplyContext): void {
    if (this.#commands.has(context.index)) return
    // Not `slice`, which returns a view if the codec encodes to a Buffer.
    const bytes = new Uint8Array(this.#codec.encode(command))
    this.#commands.set(context.index, { decode: () => this.#codec.decode(bytes.slice()), context })
  }
}
