// Kills, partitions and pauses three real nodes of a ReplicatedLevel, and checks that its history is linearizable.
import { type RoundOptions, runClusterProgram } from './cluster-program.js'

interface LevelFaultTotals {
  readonly rounds: number
  /** Answered operations by kind, failed ones by outcome, faults by kind, and installed snapshots. */
  readonly counts: Readonly<Record<string, number>>
  /** Of the linearizability checker. */
  readonly verdict: 'ok' | 'illegal' | 'undecided'
  /** One each for an early end, a verdict other than `ok`, and missing coverage. They were reported to `onProgress`. */
  readonly violations: number
}

/** Runs the rounds, and then checks the history. */
export async function runLevelFaults(options: RoundOptions): Promise<LevelFaultTotals> {
  return (await runClusterProgram('level-faults/main.mjs', options)) as LevelFaultTotals
}
