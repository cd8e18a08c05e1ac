// Opens and resumes sessions for this node's clients, and gives each a queue of its own. Keeps no list of them: the sessions are
// in the replicated table.
import type { StoreIdentity } from '../../interfaces/log-store.js'
import type { ResolvedSessionOptions } from '../options/call-options.js'
import { ClientSession, type Session } from './session.js'
import { encodeSessionEntry } from '../replicated/session-entry.js'
import { type QueueDependencies, SessionQueue } from './session-queue.js'
import type { SessionReply } from '../replicated/session-table.js'
import { LogThrottle } from '../platform/logger.js'
import type { NodeRuntime } from '../runtime/runtime.js'

export class Sessions {
  readonly #runtime: NodeRuntime
  readonly #dependencies: QueueDependencies
  /** Uniquely identifies this incarnation of the node. */
  readonly #runId: string
  readonly #throttle: LogThrottle
  #opened = 0

  constructor(runtime: NodeRuntime, neighbours: QueueDependencies, { storeId, bootCount }: StoreIdentity) {
    this.#runtime = runtime
    this.#dependencies = neighbours
    this.#throttle = new LogThrottle(runtime.clock)
    this.#runId = `${storeId}.${bootCount}`
  }

  /** Opens or resumes a session. @throws RaftError if the request fails, synchronously if it isn't admitted */
  open(
    call: ResolvedSessionOptions,
    encode: (commands: readonly unknown[], timeoutMs: number, isRetry?: boolean) => Uint8Array[],
  ): Promise<Session<unknown, unknown>> {
    const { openedAt, ttlMs, forgetAbandonedCalls } = call
    this.#opened += 1
    const id = call.id ?? `${this.#runId}.${this.#opened}`
    const queue = new SessionQueue(this.#runtime, this.#dependencies, this.#throttle)
    // Encoded now, so that the call itself rejects an invalid id.
    const entry = encodeSessionEntry({ type: 'open', id, openedAt, ttlMs })
    queue.checkCapacity(entry.length, call.timeoutMs)
    const { clock, options } = this.#runtime
    const { codec, resultCodec } = options
    const sessionOf = ([reply]: readonly SessionReply[]): Session<unknown, unknown> => {
      const opened = reply as Extract<SessionReply, { readonly type: 'opened' }>
      return new ClientSession({ id, clock, queue, encode, codec, resultCodec, forgetAbandonedCalls, opened })
    }
    return queue.add(
      {
        what: `the request to open session '${id}'`,
        sequence: null,
        mayHaveRun: false,
        count: 1,
        sizeBytes: entry.length,
        entries: () => [entry],
        hasNewAcknowledgement: () => false,
        resultOf: sessionOf,
        onEnd: () => undefined,
      },
      call,
    ) as Promise<Session<unknown, unknown>>
  }
}
