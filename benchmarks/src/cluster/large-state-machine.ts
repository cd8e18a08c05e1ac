// The state machine of the `large-state` benchmark: keys and values in a LevelState. One variant keeps its state across
// restarts (it has the `disk` property), and the other rebuilds it from the snapshot and the log.
import { mkdirSync, rmSync } from 'node:fs'
import type { StateMachine } from 'helios-raft'
import type { LevelTransaction } from 'helios-raft/abstract-level'
import { importFrom, THIS_CHECKOUT } from './checkouts.js'

const { LevelState } = await importFrom(THIS_CHECKOUT, './abstract-level')

export type Puts = readonly (readonly [key: string, value: Uint8Array])[]

/** The write buffer is flushed at this size in bytes, which is also when a node commits a persistent state machine. */
const FLUSH_BYTES = 4 * 1024 * 1024
const DATABASE = 'records'
const ENCODINGS = { valueEncoding: 'view' }

export class Records extends LevelState<Puts, void> {
  protected override execute(puts: Puts, transaction: LevelTransaction): void {
    const records = transaction.database<string, Uint8Array>(DATABASE, ENCODINGS)
    for (const [key, value] of puts) records.put(key, value)
  }

  get(key: string): Uint8Array | undefined {
    return this.database<string, Uint8Array>(DATABASE, ENCODINGS).get(key)
  }
}

/**
 * Wraps `state` in a state machine that lacks the `disk` property, so that the node treats it as not persistent. Such a
 * state machine must begin empty, so `folder` is cleared. The wrapper flushes the write buffer itself and, like a node,
 * keeps applying commands while one flush is in progress.
 */
export async function withoutDisk(state: Records, folder: string): Promise<StateMachine<Puts, void>> {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  await state.disk.open({ folder, reportCorruption: console.error })
  let bufferedBytes = 0
  let flushCount = 0
  let flushing: void | Promise<void>
  const beginFlush = async (): Promise<void> => {
    await flushing
    bufferedBytes = 0
    flushing = state.disk.commit({ index: flushCount + 1, receipt: new Uint8Array(0), keepAfter: flushCount })
    flushCount += 1
  }
  return {
    apply(puts, context) {
      // `state.apply` completes synchronously, because the command reads nothing.
      void state.apply(puts, context)
      for (const [, value] of puts) bufferedBytes += value.length
      return bufferedBytes < FLUSH_BYTES ? undefined : beginFlush()
    },
    concurrentSnapshots: true,
    async snapshot() {
      await beginFlush()
      await flushing
      return state.snapshot()
    },
    async restore(chunks) {
      await flushing
      await state.restore(chunks)
      await beginFlush()
      await flushing
    },
  }
}
