// A state on a simulated disk whose snapshots, restores and commits take a configurable time on the test's clock.
import type { Clock, StateDisk, StateMachine } from 'helios-raft'

/** A snapshot has this many chunks of `CHUNK_BYTES`. */
export const CHUNK_COUNT = 20
export const CHUNK_BYTES = 10_000

export class SlowState implements StateMachine<unknown, void> {
  /** The time that it takes to produce one snapshot chunk, to restore one chunk, and to commit. */
  readonly takesMs = { snapshot: 0, restore: 0, commit: 0 }
  /** The empty chunks after the first chunk of a snapshot. Each takes as long as any other. */
  encodingSteps = 0
  snapshotCount = 0
  restoreCount = 0
  readonly disk: StateDisk
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
    const receipts: Uint8Array[] = []
    this.disk = {
      open: () => [...receipts],
      commit: async ({ receipt }) => {
        await this.#spend('commit')
        receipts.push(receipt)
      },
      close() {},
    }
  }

  apply(): void {}

  async *snapshot(): AsyncIterable<Uint8Array> {
    this.snapshotCount += 1
    for (let chunk = 0; chunk < CHUNK_COUNT + this.encodingSteps; chunk++) {
      await this.#spend('snapshot')
      yield new Uint8Array(chunk > 0 && chunk <= this.encodingSteps ? 0 : CHUNK_BYTES)
    }
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.restoreCount += 1
    // Charge time per byte, not per chunk, because the store may split the snapshot differently.
    for await (const { length } of chunks) await this.#spend('restore', length / CHUNK_BYTES)
  }

  async #spend(work: keyof SlowState['takesMs'], times = 1): Promise<void> {
    const ms = times * this.takesMs[work]
    if (ms > 0) await new Promise<void>((resolve) => void this.#clock.schedule(this.#clock.now() + ms, resolve))
  }
}
