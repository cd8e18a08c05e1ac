// The time during which commands wait for the stream of a snapshot, because it reads the live state (H52).
import type { Clock } from '../../interfaces/clock.js'
import type { IsLive } from '../application/live-streams.js'
import type { SnapshotHold } from '../runtime/runtime.js'

export class CommandHold implements SnapshotHold {
  readonly beganAt: number
  chunkCount = 0
  /** Resolves when commands may continue. */
  readonly ended: Promise<void>
  readonly #resolve: () => void
  readonly #isLive: IsLive
  readonly #clock: Pick<Clock, 'now'>
  #endedAt: number | null = null

  constructor(isLive: IsLive, clock: Pick<Clock, 'now'>) {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.ended = promise
    this.#resolve = resolve
    this.#isLive = isLive
    this.#clock = clock
    this.beganAt = clock.now()
  }

  get isActive(): boolean {
    return this.#endedAt === null
  }

  /** How long commands have waited, in ms. */
  get tookMs(): number {
    return (this.#endedAt ?? this.#clock.now()) - this.beganAt
  }

  /** Called when a chunk has arrived. Ends the hold if the rest of the stream doesn't read the live state. */
  onChunk(): void {
    if (!this.isActive) return
    this.chunkCount += 1
    if (!this.#isLive()) this.end()
  }

  /** Lets commands continue. The stream must have ended, or the snapshot must have been abandoned. */
  end(): void {
    this.#endedAt ??= this.#clock.now()
    this.#resolve()
  }
}
