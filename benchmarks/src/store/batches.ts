// Measures the stores' throughput of durable batches, compared with a raw write of the same size.
import { join } from 'node:path'
import { progress } from '../base/command-line.js'
import { closedLoop, type Load } from '../measure/load.js'
import { orderForRound, Loads, medianRatio } from '../measure/rounds.js'
import type { StoreOptions } from './options.js'
import { bareWriter, LOG_STORES, storeWriter, type Writer } from './writers.js'

const BATCHES = [1, 16, 128, 1_024] as const

/** @param root - directory for the files */
export async function measureBatches({ rounds, seconds }: StoreOptions, root: string) {
  const writers: (readonly [string, Writer])[] = [['bare write', await bareWriter(root)]]
  for (const [name, make] of Object.entries(LOG_STORES)) writers.push([name, await storeWriter(make(join(root, name)))])
  const loads = new Loads('Durable batches', ['log', 'entries per batch'])
  for (const [, writer] of writers) await closedLoop({ callers: 1, seconds: 1, call: () => writer.write(128) })
  for (let round = 1; round <= rounds; round++) {
    progress(`round ${round} of ${rounds}`)
    for (const batch of BATCHES) {
      for (const [name, writer] of orderForRound(writers, round)) {
        const load = await closedLoop({ callers: 1, seconds, call: () => writer.write(batch) })
        if (load.failure !== null) throw new Error(`${name}: ${load.failure}`)
        loads.add([name, batch], { ...load, perSecond: load.perSecond * batch })
      }
    }
  }
  for (const [, writer] of writers) await writer.close()
  const rates = (name: string, batch: number) => loads.of(name, batch).map(({ perSecond }: Load) => perSecond)
  const figures: Record<string, number> = {}
  for (const batch of BATCHES.slice(1)) {
    figures[`entries/s-wal-in-level-at-${batch}`] = medianRatio(rates('wal', batch), rates('level', batch))
    figures[`entries/s-bare-write-in-wal-at-${batch}`] = medianRatio(rates('bare write', batch), rates('wal', batch))
  }
  return { table: loads.table(), figures }
}
