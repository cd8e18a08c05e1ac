// Asks all endpoints for their status, and chooses the one for a call.
import type { AdminStatus } from '../../admin/protocol.js'
import { textOf } from '../../base/errors.js'
import { latestDivergence } from '../../node/diagnosis/divergence-findings.js'
import { type Evidence, evidenceOf, isRunning } from '../../node/diagnosis/evidence.js'
import { DIVERGENCE_GUIDE } from '../../node/failures/divergence-text.js'
import { isStatus } from '../../status-page/remote-status.js'
import { CommandError } from '../command.js'
import type { Terminal } from '../terminal.js'
import { Exchange } from './admin-client.js'
import type { Connection } from './connection.js'

/** A frozen member delays a command by no more than this, however long the call itself may take. */
export const STATUS_TIMEOUT_MS = 5_000

export interface Answer {
  readonly endpoint: string
  readonly status: AdminStatus
}

export interface Survey {
  readonly answers: readonly Answer[]
  readonly failures: readonly { readonly endpoint: string; readonly error: string }[]
  /** Null if no endpoint has answered. */
  readonly evidence: Evidence | null
}

/** A survey of one cluster, of which some endpoint has answered. */
export interface ClusterSurvey extends Evidence {
  readonly answers: readonly Answer[]
}

export async function survey(connection: Connection, signal: AbortSignal | undefined): Promise<Survey> {
  const results = await Promise.all(
    connection.endpoints.map(async (endpoint) => {
      try {
        return { endpoint, status: await statusOf(connection, endpoint, signal) }
      } catch (error) {
        return { endpoint, error: textOf(error) }
      }
    }),
  )
  signal?.throwIfAborted()
  const answers = results.filter((result) => result.status !== undefined)
  const failures = results.filter((result) => result.error !== undefined)
  return { answers, failures, evidence: evidenceOf(answers.map(({ status }) => status)) }
}

/** @throws CommandError */
export async function statusOf(
  connection: Connection,
  endpoint: string,
  signal: AbortSignal | undefined,
): Promise<AdminStatus> {
  const status = await new Exchange(connection, { endpoint, route: 'status' }, signal).json()
  if (isStatus(status)) return status
  throw new CommandError(`${endpoint}: the answer is not the status of a node`)
}

/** Warns of the endpoints that fail. @throws CommandError if all do, or if they belong to different clusters */
export async function surveyCluster(connection: Connection, terminal: Terminal): Promise<ClusterSurvey> {
  terminal.begin('asking the endpoints')
  const timeoutMs = Math.min(connection.timeoutMs, STATUS_TIMEOUT_MS)
  const { answers, failures, evidence } = await survey({ ...connection, timeoutMs }, terminal.signal)
  terminal.endStep()
  for (const { error } of failures) terminal.warn(error)
  if (evidence === null) throw new CommandError('no endpoint has answered, so nothing was done')
  const foreign = answers.filter(({ status }) => evidence.foreignNodes.includes(status))
  if (foreign.length === 0) return { ...evidence, answers }
  const endpoints = foreign.map(({ endpoint }) => endpoint).join(', ')
  throw new CommandError(
    `the endpoints belong to different clusters, so nothing was done: ${endpoints} and '${evidence.reference.id}' differ. Give the endpoints of one cluster`,
  )
}

/**
 * Returns the running member that is best informed: the leader, or else one that hears from it.
 * @throws CommandError
 */
export function bestMember({ answers, reference, members }: ClusterSurvey): Answer {
  const rank = ({ status }: Answer): number =>
    2 * Number(status.quorumOk) + Number(status.quorumOk && status === reference)
  const [best] = answers
    .filter(
      ({ status }) => isRunning(status) && status.suffrage !== 'none' && members.some(({ id }) => id === status.id),
    )
    .sort((a, b) => rank(b) - rank(a))
  if (best !== undefined) return best
  throw new CommandError("no endpoint belongs to a running member of a cluster: see 'helios-raft status'")
}

/** @throws CommandError */
function memberNamed({ answers }: ClusterSurvey, id: string): Answer {
  const [found, ...others] = answers.filter(({ status }) => status.id === id)
  if (found === undefined) {
    const ids = answers.map(({ status }) => status.id).join(', ')
    throw new CommandError(
      `'${id}' didn't answer, only ${ids} did: add its endpoint or, if it has stopped, read its log before you start it`,
    )
  }
  if (others.every(({ status }) => status.address === found.status.address)) return found
  throw new CommandError(`several nodes answer as '${id}': give only the endpoint of the right one`)
}

/**
 * Returns the member of `--member`; undefined if none was given and any member's state will do.
 * @throws CommandError
 */
export function chosenMember(cluster: ClusterSurvey, id: string | undefined): Answer | undefined {
  if (id !== undefined) return memberNamed(cluster, id)
  const divergence = latestDivergence(cluster)
  if (divergence === null) return undefined
  const groups = divergence.groups.map((group) => group.join(', ')).join(' | ')
  throw new CommandError(
    `the states of the members differ (${groups}), so name one with --member ID: see ${DIVERGENCE_GUIDE}`,
  )
}
