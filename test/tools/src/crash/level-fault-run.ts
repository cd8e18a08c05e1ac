// Kills, partitions and pauses three real nodes of a ReplicatedLevel, and checks that its history is linearizable.
import { type RoundOptions, runClusterProgram } from './cluster-program.js'

interface LevelFaultTotals {
  readonly rounds: number
  /** Counts of completed operations by kind, failed operations by outcome, faults by kind, and installed snapshots. */
  readonly counts: Readonly<Record<string, number>>
  /** The verdict of the linearizability checker. */
  readonly verdict: 'ok' | 'illegal' | 'undecided'
  /**
   * The number of violations: one each for an early end, a verdict other than `ok`, and missing coverage. `onProgress`
   * receives the details.
   */
  readonly violations: number
}

/** Runs the fault rounds on a ReplicatedLevel, and then checks that the history is linearizable. */
export async function runLevelFaults(options: RoundOptions): Promise<LevelFaultTotals> {
  return (await runClusterProgram('level-faults/main.mjs', options)) as LevelFaultTotals
}
