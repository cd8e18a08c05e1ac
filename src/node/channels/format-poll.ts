// Asks the members whether they accept the second format of the library's states on disk. The state machine's version
// can't tell, because it belongs to the application. A release without that format doesn't answer.
import type { NodeId } from '../../core/types.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { type Channels, INTERNAL_CHANNEL } from './channels.js'

const [QUESTION, ACCEPTS, HOLDS_BACK] = [0, 1, 2]
/** A poll waits this many election timeouts for answers. */
const WAIT_TIMEOUTS = 4
/** An answer counts for this many election timeouts, so that a member that has just crashed holds nothing back. */
const VALID_TIMEOUTS = 20

export class FormatPoll {
  readonly #runtime: NodeRuntime
  readonly #channels: Channels
  /** When each member last said that it accepts the format. */
  readonly #acceptedAt = new Map<NodeId, number>()
  readonly #waiters = new Set<() => void>()

  constructor(runtime: NodeRuntime, channels: Channels) {
    this.#runtime = runtime
    this.#channels = channels
    channels.listen(INTERNAL_CHANNEL, {
      take: (from, items) => {
        for (const [kind] of items) this.#receive(from, kind)
      },
      end: () => this.#notify(),
    })
  }

  /** Whether `maxVersion` asks this node to keep a rollback possible. */
  get holdsBack(): boolean {
    return this.#runtime.settings.maxVersion !== Number.POSITIVE_INFINITY
  }

  /** Resolves with the members that haven't said that they accept the format: as soon as there are none, or on timeout. */
  async membersBehind(): Promise<readonly NodeId[]> {
    const { clock, settings, options } = this.#runtime
    if (this.holdsBack) return [options.id]
    if (this.#behind().length === 0) return []
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel()
        this.#waiters.delete(check)
        resolve()
      }
      const check = (): void => (this.#runtime.isClosed || this.#behind().length === 0 ? end() : undefined)
      const timer = clock.schedule(clock.now() + WAIT_TIMEOUTS * settings.electionTimeoutMs, end)
      this.#waiters.add(check)
      for (const id of this.#behind()) this.#send(id, QUESTION)
    })
    return this.#behind()
  }

  #receive(from: NodeId, kind: number | undefined): void {
    if (kind === QUESTION) this.#send(from, this.holdsBack ? HOLDS_BACK : ACCEPTS)
    else if (kind === ACCEPTS) this.#acceptedAt.set(from, this.#runtime.clock.now())
    else this.#acceptedAt.delete(from)
    this.#notify()
  }

  #send(to: NodeId, kind: number): void {
    this.#channels.send(INTERNAL_CHANNEL, Uint8Array.of(kind), to)
  }

  #notify(): void {
    for (const check of this.#waiters) check()
  }

  #behind(): readonly NodeId[] {
    const { clock, settings, options, configuration } = this.#runtime
    const oldest = clock.now() - VALID_TIMEOUTS * settings.electionTimeoutMs
    for (const [id, at] of this.#acceptedAt) if (at < oldest) this.#acceptedAt.delete(id)
    // A node without a configuration knows nothing about the others.
    if (configuration === null) return [options.id]
    return configuration.members.map(({ id }) => id).filter((id) => id !== options.id && !this.#acceptedAt.has(id))
  }
}
