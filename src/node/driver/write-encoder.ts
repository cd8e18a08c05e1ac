// Turns the commands of a write into the bytes that go into the log, and refuses them if the node has no capacity or
// disk space for them. It outlives the driver, because a session may be used after its node has stopped.
import { encodeEarly } from '../proposals/early-commands.js'
import { type CommandCheck, encoderOf } from '../proposals/encoder.js'
import type { Proposal } from '../proposals/proposal-call.js'
import type { NodeRules } from '../rules/node-rules.js'
import type { RunningOptions } from '../runtime/runtime.js'
import type { Driver } from './driver.js'

interface DriverOwner {
  /** Null unless the node is running. */
  readonly driver: Driver | null
  requireRunning(): Driver
}

export class WriteEncoder {
  readonly #options: RunningOptions
  readonly #owner: DriverOwner
  readonly #encodeFor: ReturnType<typeof encoderOf>

  constructor(options: RunningOptions, rules: NodeRules, owner: DriverOwner) {
    const { codec, stateMachine } = options
    this.#options = options
    this.#owner = owner
    this.#encodeFor = encoderOf(codec, rules, (command, version) => stateMachine.beforePropose(command, { version }))
  }

  /** Encodes the commands of one `propose` or `proposeMany`. The node must be running. */
  proposalOf(given: readonly unknown[], isMany: boolean, timeoutMs: number): Proposal {
    const { calls, reserve, settings } = this.#owner.requireRunning()
    const { stateMachine } = this.#options
    if (calls.readiness.wasReady) {
      const commands = this.#encodeFor(given, stateMachine.version, this.#checkCommand, timeoutMs)
      this.#owner.driver?.reserve.admit(given, commands)
      return { entryType: 'command', commands, isMany }
    }
    // The caller may empty its array before the commands are checked again.
    const commands = given.slice()
    const early = encodeEarly({
      state: stateMachine,
      maxVersion: settings.maxVersion,
      encode: (version) => this.#encodeFor(commands, version),
    })
    reserve.admit(given, early.commands)
    return { entryType: 'command', isMany, ...early }
  }

  /** Runs `beforePropose` without proposing. @throws the error with which the state machine refuses the command */
  check(command: unknown): void {
    const { stateMachine } = this.#options
    stateMachine.beforePropose(command, { version: stateMachine.version })
  }

  /** Encodes a batch of transactions, which a stopping leader still proposes. The node must have been ready. */
  proposalOfBatch(batch: unknown, { reserve }: Driver): Proposal {
    const commands = this.#encodeFor([batch], this.#options.stateMachine.version)
    reserve.admit([batch], commands)
    return { entryType: 'command', commands, isMany: false }
  }

  /** Encodes a session's commands. A retry needs no disk space, because it is the only way to learn an outcome. */
  readonly encodeForSession = (commands: readonly unknown[], timeoutMs: number, isRetry = false): Uint8Array[] => {
    const encoded = this.#encodeFor(commands, this.#options.stateMachine.version, this.#checkSessionCommand, timeoutMs)
    if (!isRetry) this.#owner.driver?.reserve.admit(commands, encoded)
    return encoded
  }

  readonly #checkCommand: CommandCheck = (encoded, timeoutMs) => this.#owner.driver?.proposals.check(encoded, timeoutMs)

  readonly #checkSessionCommand: CommandCheck = ({ length }, timeoutMs) => {
    // A command that can never be accepted must not get a retryable error.
    if (length > this.#options.settings.limits.commandBytes) return
    this.#owner.driver?.proposals.requireCapacity(length, timeoutMs)
  }
}
