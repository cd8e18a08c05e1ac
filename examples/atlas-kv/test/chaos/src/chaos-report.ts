// Formats the summary of a run as key=value lines.
import type { ChaosResult } from './chaos-run.js'

export function hasPassed({ illegal, undecided, lost, problems }: ChaosResult): boolean {
  return illegal + undecided + lost + problems.length === 0
}

export function reportOf(result: ChaosResult): string {
  const { load, faults, steps, stateVersions, illegal, undecided, lost, problems } = result
  const { ok, rejected, unknown, scripts, acknowledgedWrites, availability, longestGapMs, pauses } = load
  const verdict = illegal > 0 ? `no,${illegal}` : undecided > 0 ? `undecided,${undecided}` : 'ok'
  const byKind = (table: ReadonlyMap<string, number>): string => pairsOf(faults.keys(), table)
  return [
    `faults ${byKind(faults)}`,
    `maintenance ${pairsOf(steps.keys(), steps)} stateVersions=${stateVersions.join()}`,
    `longestPauseMs ${byKind(pauses.longestMs)}`,
    `longestPauseAloneMs ${byKind(pauses.longestAloneMs)}`,
    `operations=${ok + rejected + unknown} answered=${ok} rejected=${rejected} unknown=${unknown} scripts=${scripts} longestGapMs=${Math.round(longestGapMs)}`,
    `availability=${(100 * availability).toFixed(1)}% linearizable=${verdict} lost=${lost} writes=${acknowledgedWrites} problems=${problems.length}`,
  ].join('\n')
}

function pairsOf(names: Iterable<string>, table: ReadonlyMap<string, number>): string {
  return [...names].map((name) => `${name}=${table.get(name)?.toFixed(0) ?? '-'}`).join(' ')
}
