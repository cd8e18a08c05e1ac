// Kills three real nodes whose states are on disk, around commits, snapshots and restores.
import { type RoundOptions, runClusterProgram } from './cluster-program.js'

interface PointCounts {
  readonly point: string
  /** The number of rounds in which a node was killed at this kill point. */
  readonly kills: number
  /** The number of rounds at this kill point in which the other nodes were killed too. */
  readonly ofAll: number
  /** The number of rounds in which the node was killed at this kill point again during its next start. */
  readonly atStart: number
}

interface StateKillTotals {
  readonly rounds: number
  readonly points: readonly PointCounts[]
  readonly acknowledged: number
  /** The number of retried commands that returned the result of their first attempt. */
  readonly retries: number
  /**
   * The number of retried commands whose result was read from disk, because the replay after a restart had skipped
   * them.
   */
  readonly skipped: number
  /** 1 if the run ended early or missed a kill point, and otherwise 0. The reason was reported to `onProgress`. */
  readonly violations: number
}

/** Runs the kill rounds on nodes with states on disk, and stops at the first violation. */
export async function runStateKills(options: RoundOptions): Promise<StateKillTotals> {
  return (await runClusterProgram('state-kills/main.mjs', options)) as StateKillTotals
}

/** Formats the counts of each kill point as a Markdown table. */
export function killPointTable(points: readonly PointCounts[]): string {
  const rows = points.map(({ point, kills, ofAll, atStart }) => `| ${point} | ${kills} | ${ofAll} | ${atStart} |`)
  return ['| kill point | rounds | with all nodes | again at the start |', '|---|---:|---:|---:|', ...rows].join('\n')
}
