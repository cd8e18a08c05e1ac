// Keeps each command that a simulated cluster applies, once, as bytes from before its `apply`, so that it can be applied again.
import type { Codec } from '../../interfaces/codec.js'
import type { ApplyContext, StateMachine } from '../../interfaces/state-machine.js'
import type { LoggedCommand } from './replica.js'

export class LogRecord<Command> {
  readonly #codec: Codec<Command>
  readonly #commands = new Map<number, LoggedCommand>()

  constructor(codec: Codec<Command>) {
    this.#codec = codec
  }

  /** In the order of the log. */
  get commands(): readonly LoggedCommand[] {
    return [...this.#commands].sort(([one], [other]) => one - other).map(([, command]) => command)
  }

  /** The same state machine for a node, but what it applies is kept. */
  watch(machine: StateMachine<unknown, unknown>): StateMachine<unknown, unknown> {
    const { version, digest, beforePropose } = machine
    return {
      version,
      get wantedVersion() {
        return machine.wantedVersion
      },
      ...(digest === undefined ? {} : { digest: digest.bind(machine) }),
      ...(beforePropose === undefined ? {} : { beforePropose: beforePropose.bind(machine) }),
      apply: (command, context) => {
        this.#keep(command as Command, context)
        return machine.apply(command, context)
      },
      snapshot: (context) => machine.snapshot(context),
      restore: (chunks, meta) => machine.restore(chunks, meta),
    }
  }

  #keep(command: Command, context: ApplyContext): void {
    if (this.#commands.has(context.index)) return
    const bytes = this.#codec.encode(command).slice()
    this.#commands.set(context.index, { decode: () => this.#codec.decode(bytes.slice()), context })
  }
}
