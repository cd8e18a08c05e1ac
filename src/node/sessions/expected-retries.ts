// What a session remembers of the calls that it numbered, and that ended with an unknown outcome, so that their retries
// can recognize another client's answer.
import { BoundedMap } from '../../base/bounded-map.js'
import { equalBytes } from '../../base/values.js'
import type { LogIndex } from '../../core/types.js'
import type { Codec } from '../../interfaces/codec.js'
import { commandChecksum } from '../replicated/session-record.js'
import { MAX_ANSWERS } from '../replicated/session-table.js'

/** What is known of all attempts of a call. */
export interface Attempts {
  /** The node's applied index when the session chose the sequence. */
  readonly numberedAt: LogIndex
  /** Whether they all have the same bytes, so that an answer to other bytes is another client's. */
  readonly haveSameBytes: boolean
}

interface FirstAttempt {
  readonly numberedAt: LogIndex
  /** One for each command; null once a retry has shown that the bytes vary. */
  checksums: readonly number[] | null
}

export class ExpectedRetries<Command> {
  readonly #codec: Codec<Command>
  /** The latest `MAX_ANSWERS` calls, by their first sequence. */
  readonly #calls = new BoundedMap<number, FirstAttempt>(MAX_ANSWERS)

  constructor(codec: Codec<Command>) {
    this.#codec = codec
  }

  add(sequence: number, numberedAt: LogIndex, encoded: readonly Uint8Array[]): void {
    this.#calls.set(sequence, { numberedAt, checksums: encoded.map(commandChecksum) })
  }

  /** Records a retry. Returns undefined unless it repeats one of these calls. */
  onRetry(sequence: number, commands: readonly Command[], encoded: readonly Uint8Array[]): Attempts | undefined {
    const call = this.#calls.get(sequence)
    if (call === undefined) return undefined
    const isSame = encoded.every(
      (bytes, at) =>
        commandChecksum(bytes) === call.checksums?.[at] && this.#isVerbatim(commands[at] as Command, bytes),
    )
    if (!isSame) call.checksums = null
    return { numberedAt: call.numberedAt, haveSameBytes: isSame }
  }

  /**
   * Whether the bytes depend on the command alone. The caller may also have retried through another node, whose
   * `beforePropose` would have added something else, such as that node's id.
   */
  #isVerbatim(command: Command, bytes: Uint8Array): boolean {
    try {
      return equalBytes(this.#codec.encode(command), bytes)
    } catch {
      // Only `beforePropose` makes this command encodable.
      return false
    }
  }
}
