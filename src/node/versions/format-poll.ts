// Asks the members whether they accept the second format of the library's states on disk. The state machine's version
// can't tell, because it belongs to the application. A release without that format doesn't answer.
//   message: kind (1 byte), number of the round (4)
import type { NodeId } from '../../core/types.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { type Channels, INTERNAL_CHANNEL } from '../channels/channels.js'

const QUESTION = 0
const ACCEPTS = 1
const HOLDS_BACK = 2
const MESSAGE_BYTES = 5
/** A round waits this many election timeouts for answers. */
const WAIT_TIMEOUTS = 4

interface Round {
  /** The members that haven't answered yet. */
  readonly silent: Set<NodeId>
  readonly accepting: Set<NodeId>
  end(): void
}

export class FormatPoll {
  readonly #runtime: NodeRuntime
  readonly #channels: Pick<Channels, 'listen' | 'send'>
  /** The rounds in progress, by number. */
  readonly #rounds = new Map<number, Round>()
  #roundCount = 0

  constructor(runtime: NodeRuntime, channels: Pick<Channels, 'listen' | 'send'>) {
    this.#runtime = runtime
    this.#channels = channels
    channels.listen(INTERNAL_CHANNEL, {
      take: (from, items) => {
        for (const item of items) if (item.length >= MESSAGE_BYTES) this.#receive(from, item)
      },
      end: () => {
        for (const round of this.#rounds.values()) round.end()
      },
    })
  }

  /** Whether `maxVersion` asks this node to keep a rollback possible. */
  get holdsBack(): boolean {
    return this.#runtime.settings.maxVersion !== Number.POSITIVE_INFINITY
  }

  /**
   * Resolves with the members that haven't said that they accept the format. A member may be rolled back while a round
   * waits for another. So it takes two rounds to show that all accepted at the same time.
   */
  async membersBehind(): Promise<readonly NodeId[]> {
    const behind = await this.#ask()
    return behind.length > 0 ? behind : await this.#ask()
  }

  async #ask(): Promise<readonly NodeId[]> {
    const { clock, settings, isClosed } = this.#runtime
    const silent = new Set(this.#peers)
    const accepting = new Set<NodeId>()
    if (silent.size === 0 || this.holdsBack || isClosed) return this.#behind(accepting)
    const number = ++this.#roundCount >>> 0
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel()
        this.#rounds.delete(number)
        resolve()
      }
      const timer = clock.schedule(clock.now() + WAIT_TIMEOUTS * settings.electionTimeoutMs, end)
      this.#rounds.set(number, { silent, accepting, end })
      for (const id of silent) this.#send(id, { kind: QUESTION, number })
    })
    return this.#behind(accepting)
  }

  #receive(from: NodeId, message: Uint8Array): void {
    const kind = message[0]
    const number = new DataView(message.buffer, message.byteOffset).getUint32(1)
    if (kind === QUESTION) return this.#send(from, { kind: this.holdsBack ? HOLDS_BACK : ACCEPTS, number })
    const round = this.#rounds.get(number)
    if (round === undefined) return
    if (kind === ACCEPTS) round.accepting.add(from)
    round.silent.delete(from)
    if (round.silent.size === 0) round.end()
  }

  #send(to: NodeId, { kind, number }: { readonly kind: number; readonly number: number }): void {
    const message = new Uint8Array(MESSAGE_BYTES)
    message[0] = kind
    new DataView(message.buffer).setUint32(1, number)
    this.#channels.send(INTERNAL_CHANNEL, message, to)
  }

  get #peers(): readonly NodeId[] {
    const { configuration, options } = this.#runtime
    return (configuration?.members ?? []).map(({ id }) => id).filter((id) => id !== options.id)
  }

  #behind(accepting: ReadonlySet<NodeId>): readonly NodeId[] {
    const { configuration, options } = this.#runtime
    // A node without a configuration knows nothing about the others.
    if (this.holdsBack || configuration === null) return [options.id]
    return this.#peers.filter((id) => !accepting.has(id))
  }
}
