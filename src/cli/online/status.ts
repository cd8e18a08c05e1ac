// `helios-raft status`: a row for each member, and the findings of `diagnose`.
import type { AdminStatus } from '../../admin/protocol.js'
import { oneLine } from '../../base/values.js'
import type { Member } from '../../core/types.js'
import { bySeverity, findingsOf } from '../../node/diagnosis/diagnose.js'
import { hasStoppedForDivergence, isOutvotedAndSilent } from '../../node/diagnosis/divergence-findings.js'
import { isEmpty } from '../../node/diagnosis/evidence.js'
import type { Finding } from '../../node/diagnosis/finding.js'
import { EXIT, parseArguments } from '../command.js'
import type { Terminal } from '../terminal.js'
import { CONNECTION_FLAGS, CONNECTION_HELP, connectionOf } from './connection.js'
import { faultToleranceOf, limitLines, missingLeaderFindings } from './status-limits.js'
import { type Answer, STATUS_TIMEOUT_MS, type Survey, survey } from './survey.js'
import { type Cell, tableLines } from './table.js'

export const HELP: string = `Usage: helios-raft status [FLAG...]

Asks all endpoints for their status, and shows the members, what is wrong, and how many more voters may stop.
It changes nothing. It exits with 1 if an endpoint fails, if none is the leader's, or if there is an error or a warning.

${CONNECTION_HELP}`

/** Findings that are problems even when they are only advice, and so don't fail a rollout. */
const PROBLEMS: readonly Finding['kind'][] = ['unfinishedUpgrade', 'blockedEventLoop', 'slowApply', 'slowQuery']
const HEADING = ['ID', 'ADDRESS', 'SUFFRAGE', 'STATE', 'TERM', 'COMMIT', 'APPLIED', 'ENDPOINT']
/** The version of the state machine that is in force on a member, and the newest one that its program supports. */
const VERSION_HEADING = ['VERSION', 'SUPPORTS']

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags } = parseArguments(args, CONNECTION_FLAGS, [])
  const connection = await connectionOf({ timeout: `${STATUS_TIMEOUT_MS}ms`, ...flags })
  terminal.begin('asking the endpoints')
  const result = await survey(connection, terminal.signal)
  terminal.endStep()
  const { answers, failures, evidence } = result
  const found = findingsOf(answers.map(({ status }) => status))
  const findings = evidence === null ? found : bySeverity([...found, ...missingLeaderFindings(evidence, found)])
  const isHealthy = failures.length === 0 && findings.every(({ severity }) => severity === 'advice')
  if (flags.json) {
    const faultTolerance = evidence && faultToleranceOf(evidence)
    await terminal.printJson([{ isHealthy, faultTolerance, endpoints: [...answers, ...failures], findings }])
  } else {
    await terminal.print([
      ...(evidence === null ? [] : [...tableOf(result), '']),
      ...failures.map(({ error }) => `error: ${error}`),
      ...findings.flatMap(({ severity, cause, fix }) => [`${severity}: ${cause}`, `  ${fix}`]),
      ...(evidence === null ? [] : limitLines(evidence).map(oneLine)),
      ...(isHealthy && findings.every(({ kind }) => !PROBLEMS.includes(kind)) ? ['No problem found.'] : []),
    ])
  }
  return isHealthy ? EXIT.ok : EXIT.failed
}

/** Like the status page, it leaves out the versions while every program knows only the first. */
function tableOf(result: Survey): readonly string[] {
  const hasVersions = result.answers.some(
    ({ status: { stateVersion } }) => stateVersion && (stateVersion.newest > 1 || stateVersion.heldBackBy.length > 0),
  )
  const heading = hasVersions ? [...HEADING, ...VERSION_HEADING] : HEADING
  return tableLines([heading, ...rowsOf(result).map((row) => row.slice(0, heading.length))])
}

/** Returns a row for each member, and for each other node that has answered. */
function rowsOf({ answers, evidence }: Survey): readonly (readonly Cell[])[] {
  const members = evidence?.members ?? []
  const answerOf = ({ id }: Member): Answer | undefined =>
    answers.find(({ status }) => status === evidence?.nodes.get(id))
  const others = answers.filter((answer) => !members.map(answerOf).includes(answer))
  const columnsOf = ({ endpoint, status }: Answer): readonly Cell[] => {
    const { currentTerm, commitIndex, lastApplied, stateVersion } = status
    const versions = [stateVersion?.inForce, stateVersion?.newest]
    return [stateOf(status), currentTerm, commitIndex, lastApplied, endpoint, ...versions]
  }
  return [
    ...members.map((member) => {
      const { id, address, suffrage } = member
      const answer = answerOf(member)
      const peer = evidence?.leader?.peers.find((each) => each.id === id)
      // Without its own status, a member is what the leader sees of it.
      const state = peer === undefined ? 'unknown' : peer.silent ? 'silent' : 'responsive'
      const isOutvoted = evidence !== null && isOutvotedAndSilent(id, evidence)
      return [id, address, suffrage, ...(answer ? columnsOf(answer) : [isOutvoted ? 'outvoted' : state])]
    }),
    ...others.map((answer) => {
      const { id, address } = answer.status
      const isExcluded = (evidence?.reference as AdminStatus).excluded?.includes(id)
      return [id, address ?? undefined, isExcluded ? 'excluded' : undefined, ...columnsOf(answer)]
    }),
  ]
}

function stateOf(status: AdminStatus): string {
  if (hasStoppedForDivergence(status)) return 'diverged'
  if (isEmpty(status)) return 'empty'
  return status.comparison === 'contradicted' ? `${status.role},refusing` : status.role
}
