// The state machine of the `large-state` benchmark: keys and values in one store, with and without a `disk`.
import { mkdirSync, rmSync } from 'node:fs'
import type { StateDisk, StateMachine } from 'helios-raft'

/** What the benchmark uses of `LevelStore` in examples/state-on-disk. */
export interface KeyValueStore {
  readonly disk: StateDisk
  get(key: string): Uint8Array | undefined
  put(key: string, value: Uint8Array): void
  snapshot(): AsyncIterable<Uint8Array>
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>
}

export type Puts = readonly (readonly [key: string, value: Uint8Array])[]

/** The amount of changes at which the node would commit a state with a `disk`. */
const FLUSH_BYTES = 4 * 1024 * 1024

export function withDisk(store: KeyValueStore): StateMachine<Puts, void> {
  return {
    disk: store.disk,
    apply(puts) {
      for (const [key, value] of puts) store.put(key, value)
    },
    snapshot: () => store.snapshot(),
    restore: (chunks) => store.restore(chunks),
  }
}

/**
 * Without a `disk`, a state machine must begin empty, so this clears `folder`. It flushes the store's buffer itself, and
 * like the node it keeps applying during one flush.
 */
export async function withoutDisk(store: KeyValueStore, folder: string): Promise<StateMachine<Puts, void>> {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  await store.disk.open({ folder, reportCorruption: console.error })
  let bufferedBytes = 0
  let flushCount = 0
  let flushing: void | Promise<void>
  const beginFlush = async (): Promise<void> => {
    await flushing
    bufferedBytes = 0
    flushing = store.disk.commit({ index: flushCount + 1, receipt: new Uint8Array(0), keepAfter: flushCount })
    flushCount += 1
  }
  return {
    apply(puts) {
      for (const [key, value] of puts) {
        store.put(key, value)
        bufferedBytes += value.length
      }
      return bufferedBytes < FLUSH_BYTES ? undefined : beginFlush()
    },
    async snapshot() {
      await beginFlush()
      await flushing
      return store.snapshot()
    },
    async restore(chunks) {
      await flushing
      await store.restore(chunks)
      await beginFlush()
      await flushing
    },
  }
}
