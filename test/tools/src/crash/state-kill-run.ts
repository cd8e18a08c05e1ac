// Kills three real nodes whose states are on disk, around commits, snapshots and restores.
import { type RoundOptions, runClusterProgram } from './cluster-program.js'

interface PointCounts {
  readonly point: string
  /** Rounds in which a node died there. */
  readonly kills: number
  /** Those in which the other nodes were killed too. */
  readonly ofAll: number
  /** Those in which the node died there again, during its next start. */
  readonly atStart: number
}

interface StateKillTotals {
  readonly rounds: number
  readonly points: readonly PointCounts[]
  readonly acknowledged: number
  /** Repeated commands that got their first answer. */
  readonly retries: number
  /** Those of them that the node's state had skipped in a replay, so that the answer came from a receipt. */
  readonly skipped: number
  /** 1 if the run ended early or missed a kill point, and otherwise 0. The reason was reported to `onProgress`. */
  readonly violations: number
}

/** Runs the rounds, and stops at the first violation. */
export async function runStateKills(options: RoundOptions): Promise<StateKillTotals> {
  return (await runClusterProgram('state-kills/main.mjs', options)) as StateKillTotals
}

/** Formats the counts as a Markdown table. */
export function killPointTable(points: readonly PointCounts[]): string {
  const rows = points.map(({ point, kills, ofAll, atStart }) => `| ${point} | ${kills} | ${ofAll} | ${atStart} |`)
  return ['| kill point | rounds | with all nodes | again at the start |', '|---|---:|---:|---:|', ...rows].join('\n')
}
