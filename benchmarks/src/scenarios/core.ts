// Measures the CPU cost of the protocol alone: three cores in this process, with the real codec and no I/O. The `cost`
// benchmark measures whole nodes, so the difference is the driver, the sockets and the disk.
import { BareCluster } from './bare-core.js'
import type { OptionsOf } from './options.js'
import { randomPayloads } from '../measure/payloads.js'
import { orderForRound, type Progress, type Result, spreadCells } from '../measure/rounds.js'

const NODES = 3
/** Batch size of the main figure. The proposals of 64 proposers usually land in one batch. */
const USUAL_BATCH = 64

export async function coreBenchmark(options: OptionsOf<'core'>, progress: Progress): Promise<Result> {
  const { rounds, seconds, warmUpSeconds, batches, commandBytes } = options
  const cluster = new BareCluster(NODES)
  const costs = new Map<number, number[]>(batches.map((batch) => [batch, []]))
  for (const batch of batches) measure(cluster, { batch, commandBytes, seconds: warmUpSeconds / batches.length })
  for (let round = 1; round <= rounds; round += 1) {
    progress(`round ${round} of ${rounds}`)
    for (const batch of orderForRound(batches, round)) {
      costs.get(batch)?.push(measure(cluster, { batch, commandBytes, seconds: seconds / batches.length }))
    }
  }
  const rows = batches.map((batch) => [batch, ...spreadCells(costs.get(batch) ?? [])])
  return {
    notes: [
      `Three instances of RaftCore in one process, ${commandBytes} B per command, encoded and decoded for each message.`,
    ],
    tables: [
      {
        title: 'Protocol core, without I/O',
        columns: ['proposals per batch', 'CPU µs per proposal', 'lowest', 'highest'],
        rows,
      },
    ],
    figures: { 'core-alone-µs-a-proposal': spreadCells(costs.get(USUAL_BATCH) ?? [])[0] },
  }
}

/** Returns the CPU time per proposal, summed over all three cores, in µs. */
function measure(
  cluster: BareCluster,
  { batch, commandBytes, seconds }: { readonly batch: number; readonly commandBytes: number; readonly seconds: number },
): number {
  const commands = Array.from({ length: batch }, randomPayloads(commandBytes))
  const before = process.cpuUsage()
  const end = performance.now() + seconds * 1_000
  let proposals = 0
  while (performance.now() < end) {
    cluster.propose(commands)
    proposals += batch
  }
  const { user, system } = process.cpuUsage(before)
  return (user + system) / proposals
}
