// Records each command that a simulated cluster applies, once, encoded before `apply` runs, so that it can be
// reapplied.
import type { Codec } from '../../interfaces/codec.js'
import type { ApplyContext, StateMachine } from '../../interfaces/state-machine.js'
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

  /** Wraps a node's state machine to record the commands that it applies. */
  watch(machine: StateMachine<unknown, unknown>): StateMachine<unknown, unknown> {
    const { version, digest, beforePropose, addsData } = machine
    return {
      version,
      get wantedVersion() {
        return machine.wantedVersion
      },
      ...(digest === undefined ? {} : { digest: digest.bind(machine) }),
      ...(beforePropose === undefined ? {} : { beforePropose: beforePropose.bind(machine) }),
      ...(addsData === undefined ? {} : { addsData: addsData.bind(machine) }),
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
