// Keeps long strings that begin with a byte order mark (U+FEFF) out of the replicated state while a member may run an
// older release. That member would drop the mark from its snapshots, so replicas would differ after a restore. Only
// keys, names and ids are affected, because values, job data and results are stored as bytes.
import { isMarkedText } from '../../codec/byte-order-mark.js'
import { isRaftError, RaftError } from '../../base/errors.js'
import type { CallOptions } from '../../node/options/call-options.js'
import { ignore } from '../../node/platform/promises.js'
import { isBytes } from '../../base/values.js'
import { FEATURES } from '../state/versions.js'
import type { Liveness, LivenessOptions } from './liveness.js'

type EngineParts = Pick<LivenessOptions, 'node' | 'state' | 'logger'> & { readonly liveness: Liveness }

/**
 * The command fields that hold a job's error text or log line. A leading U+FEFF is stripped from them instead of
 * delaying the command, because a job must be able to finish.
 */
const DIAGNOSTIC_FIELDS: readonly string[] = ['error', 'stack', 'failedReason', 'value', 'row']

const RULE = 'a key, name or id of more than 64 bytes that begins with U+FEFF (a byte order mark)'

export class MarkedTextGate {
  readonly #engine: EngineParts
  readonly #warnings = new Set<string>()
  /**
   * Settles when every command that is held back because of a leading U+FEFF has been released or has failed; null if
   * none is held back.
   */
  #last: Promise<void> | null = null

  constructor(engine: EngineParts) {
    this.#engine = engine
    engine.state.events.on('heard', () => engine.liveness.waiters.changed(this))
  }

  /** Returns whether the command has to wait in `pass` before it is proposed. */
  concerns(command: unknown): boolean {
    const { state, liveness } = this.#engine
    if ((state.versionInForce >= FEATURES.markedText.version && this.#last === null) || !hasMarkedText(command)) {
      return false
    }
    // Skip `pass` if all members can store such strings and no command is waiting: `pass` is asynchronous, so later
    // calls could overtake this command.
    return this.#last !== null || liveness.registration === null || !this.#isOpen
  }

  /**
   * Resolves with the command to propose, once every member can store strings with a leading U+FEFF. Waiting commands
   * keep their order.
   * @param left - returns the call options with the remaining timeout; see `Engine.deadline`
   * @throws RaftError RAFT_VERSION, and the errors of `Liveness.registered`
   */
  async pass<Command>(command: Command, left: () => CallOptions): Promise<Command> {
    const trimmed = withoutDiagnosticMarks(command)
    if (!hasMarkedText(trimmed)) {
      if (this.#isOpen) return command
      this.#warnOnce("A job's error or log line loses its leading U+FEFF, because a member may run an older release")
      return trimmed
    }
    const before = this.#last
    const passed = this.#opened(left).then(() => before)
    const last = Promise.all([before, passed.catch(ignore)]).then(() => {
      if (this.#last === last) this.#last = null
    })
    this.#last = last
    await passed
    return command
  }

  async #opened(left: () => CallOptions): Promise<void> {
    const { liveness } = this.#engine
    await liveness.registered(left())
    // Wake the commands that are already waiting. The member with the older release may have been removed, and a
    // removal doesn't wake them by itself.
    liveness.waiters.changed(this)
    if (!this.#isOpen && left().timeoutMs === Number.POSITIVE_INFINITY) {
      this.#warnOnce(`A command waits until every member has reported that it can store ${RULE}`)
    }
    try {
      await liveness.waiters.until(() => this.#isOpen || undefined, { ...left(), what: 'the members', topic: this })
    } catch (error) {
      if (!isRaftError(error, 'RAFT_TIMEOUT') || this.#isOpen) throw error
      const ids = this.#unreported.map((id) => `'${id}'`).join(', ')
      const text = `${RULE} can be used once every member has reported that it can store one (missing: ${ids})`
      const advice = 'upgrade, start or remove those members, or remove the mark'
      throw new RaftError('RAFT_VERSION', `${text}: ${advice}`, { retryable: true })
    }
  }

  /**
   * Whether every member can store strings with a leading U+FEFF. It is enough that all members support state version
   * 4, even if `maxVersion` keeps that version from taking effect.
   */
  get #isOpen(): boolean {
    return this.#engine.state.versionInForce >= FEATURES.markedText.version || this.#unreported.length === 0
  }

  /**
   * The other members that haven't announced support for state version 4, the first version whose snapshots keep a
   * leading U+FEFF.
   */
  get #unreported(): readonly string[] {
    const { node, state } = this.#engine
    return node.status().configuration.members.flatMap((member) => {
      const announced = state.processes.announcements.ofMember(member)?.parts['cluster'] ?? 0
      return member.id === node.id || announced >= FEATURES.markedText.version ? [] : member.id
    })
  }

  #warnOnce(text: string): void {
    if (this.#warnings.has(text)) return
    this.#warnings.add(text)
    this.#engine.logger.warn({ node: this.#engine.node.id, members: this.#unreported }, text)
  }
}

function hasMarkedText(value: unknown): boolean {
  if (typeof value === 'string') return isMarkedText(value)
  return typeof value === 'object' && value !== null && !isBytes(value) && Object.values(value).some(hasMarkedText)
}

function withoutDiagnosticMarks<Command>(command: Command): Command {
  const fields = Object.entries(command as object).map(([name, value]: [string, unknown]) => {
    const isTrimmed = DIAGNOSTIC_FIELDS.includes(name) && typeof value === 'string' && isMarkedText(value)
    return [name, isTrimmed ? value.replace(/^\ufeff+/, '') : value]
  })
  return Object.fromEntries(fields) as Command
}
