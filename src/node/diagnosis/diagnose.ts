// What is wrong with a cluster, by what several of its nodes say of themselves: causes, and what to do about each. Pure.
import type { RaftStatus } from '../driver/status.js'
import { distantVoters, evenVoters, largeMessagesAmong, leaderless, troublesOfPeers } from './company.js'
import { evidenceOf } from './evidence.js'
import type { Finding } from './finding.js'
import { lostEntriesAmong } from './old-disks.js'
import { clocksAmong, failedAmong, slowDisksAmong, strangersAmong, waitingAmong } from './own-troubles.js'

const SEVERITIES: readonly Finding['severity'][] = ['error', 'warning', 'advice']

/**
 * Says what is wrong with a cluster, the worst first; nothing for a healthy one.
 * @param statuses - what `status()` said on the nodes that answer, at about the same time. A member that is not among them and that
 *   nobody hears counts as down. The status of one node is enough to begin with, and that of the leader says most
 * @example
 * import { diagnose } from 'helios-raft'
 *
 * const findings = diagnose([node.status()])
 * console.log(findings.filter(({ severity }) => severity === 'error')) // []
 */
export function diagnose(statuses: readonly RaftStatus[]): readonly Finding[] {
  const evidence = evidenceOf(statuses)
  if (evidence === null) return []
  const noLeader = leaderless(evidence)
  const found = [
    ...[strangersAmong, failedAmong, troublesOfPeers, largeMessagesAmong, slowDisksAmong].flatMap((look) =>
      look(evidence),
    ),
    ...noLeader,
  ]
  const isExplained = (id: string): boolean => noLeader.length > 0 || found.some(({ members }) => members.includes(id))
  const all = [
    ...found,
    ...waitingAmong(evidence, isExplained),
    ...[lostEntriesAmong, clocksAmong, evenVoters, distantVoters].flatMap((look) => look(evidence)),
  ]
  return all.sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity))
}
