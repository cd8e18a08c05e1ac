// Kills three real nodes that run transactions, and checks what their callers were told.
import { type RoundOptions, runClusterProgram } from './cluster-program.js'

interface TransactionKillTotals {
  readonly rounds: number
  /** Counts of kills by victim, of calls by outcome, and of snapshots. */
  readonly counts: Readonly<Record<string, number>>
  /** The number of violations that `onProgress` has received; 1 if the run ended early. */
  readonly violations: number
}

/** Runs the kill rounds, and then checks every call against the final state. */
export async function runTransactionKills(options: RoundOptions): Promise<TransactionKillTotals> {
  return (await runClusterProgram('transactions/kills-main.mjs', options)) as TransactionKillTotals
}
