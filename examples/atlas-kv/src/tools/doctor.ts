// `atlasctl doctor`: diagnoses a cluster by passing its members' statuses to `diagnose` and checking which members
// don't respond.
import { diagnose, type Finding, type RaftStatus } from 'helios-raft'
import { StartError } from '../config/usage-error.js'
import { type Address, formatAddress } from '../config/values.js'
import type { Refusals } from '../net/client-descriptors.js'
import { toAtlasTerms } from '../log/raft-log-adapter.js'
import type { DiskSpace } from '../node/disk-space.js'
import { describeRefusals, reportedRefusals } from '../node/write-refusals.js'
import { type AdminClient, NO_RESPONSE } from './admin-client.js'
import { RESPONSE_TIMEOUT_MS, askMembers, type ClusterResponses } from './cluster-status.js'

/** A disk is nearly full if its free space is below both this size and `LOW_DISK_SHARE` of its capacity. */
const LOW_DISK_BYTES = 5_000_000_000
const LOW_DISK_INODES = 10_000
const LOW_DISK_SHARE = 0.05
/** How long the warning about a refused client is still shown. */
const REFUSAL_WARNING_MS = 60_000
const SEVERITIES: readonly Finding['severity'][] = ['error', 'warning', 'advice']

/**
 * A finding, with three extra kinds. `unanswered`: the cluster can reach the node but atlasctl can't. `crowded`: the node
 * is at a limit, and has refused clients or writes. `noPeers`: a new node refuses writes until it has peers.
 */
export type DoctorFinding = Pick<Required<Finding>, 'severity' | 'cause' | 'fix' | 'members'> & {
  readonly kind: Finding['kind'] | 'unanswered' | 'crowded' | 'noPeers'
}

interface Examination {
  /** Sorted by severity, worst first. */
  readonly findings: readonly DoctorFinding[]
  readonly isHealthy: boolean
}

/**
 * Diagnoses the cluster. Rejects with StartError if the first node doesn't respond.
 * @param client - a client for any node
 * @param others - additional nodes, which may not be members or may have a different address than the cluster has
 * recorded
 */
export async function examine(client: AdminClient, others: readonly Address[] = []): Promise<Examination> {
  const { cluster, told } = await askMembers(client)
  const statuses = told.flatMap((each) => (typeof each !== 'string' && isStatus(each?.status) ? [each?.status] : []))
  // The contacted node isn't in the member list if it belongs to another cluster or to none.
  if (!statuses.some(({ id }) => id === cluster.seenBy)) {
    const own = await client.ask({ method: 'GET', path: '/admin/status' })
    if (isStatus(own)) statuses.push(own)
  }
  const unanswered: DoctorFinding[] = []
  for (const [place, result] of await probeAll(client, others)) {
    if ('problem' in result) {
      // Members are queried separately, and their problems are reported by id.
      if (!cluster.nodes.some(({ http }) => http === place)) unanswered.push(unreachableFinding(place, result.problem))
    } else if (isStatus(result.answer)) {
      const { answer } = result
      if (!statuses.some(({ id }) => id === answer.id)) statuses.push(answer)
    }
  }
  const found = [
    ...diagnose(statuses).map(({ fix = '', ...each }) => withHint({ ...each, fix }, cluster)),
    ...statuses.flatMap(disk),
  ]
  const silent = cluster.nodes.flatMap(({ id, http, resp }, i): DoctorFinding[] => {
    const problem = problemOf(told[i])
    if (problem === null || found.some(({ members }) => members.includes(id))) return []
    const where = http ?? resp
    const cause = `'${id}' ${problem}${where === null ? '' : ` at ${where}`}, its address for operators and clients.`
    const fix = `Check that '${id}' is running and that this machine can reach that address.`
    return [{ kind: 'unanswered', severity: 'warning', cause, fix, members: [id] }]
  })
  const findings = [
    ...unanswered,
    ...silent,
    ...found,
    ...statuses.flatMap(refusalFindings),
    ...writeFindings(statuses),
  ]
    .map((each) => ({ ...each, cause: toAtlasTerms(each.cause), fix: toAtlasTerms(each.fix) }))
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity))
  return { findings, isHealthy: !findings.some(isProblem) }
}

/**
 * Returns the first node that responds, because the first address an operator lists may be down. Failing that, returns
 * one that refuses the request, because its error explains why. Throws StartError if none responds at all.
 */
export async function firstReachable(client: AdminClient, nodes: readonly [Address, ...Address[]]): Promise<Address> {
  if (nodes.length === 1) return nodes[0]
  const answers = await probeAll(client, nodes)
  const resultAt = (at: number): Partial<{ answer: unknown; problem: string }> => answers[at]?.[1] ?? {}
  const answering = nodes.find((_, at) => 'answer' in resultAt(at))
  const reachable = answering ?? nodes.find((_, at) => resultAt(at).problem !== NO_RESPONSE)
  if (reachable !== undefined) return reachable
  const places = answers.map(([place]) => place).join(', ')
  throw new StartError(`no answer from ${places}: is a node up there, and does it have HTTP (--http)?`)
}

type ProbeResults = readonly (readonly [place: string, glance: Awaited<ReturnType<AdminClient['glance']>>])[]

/** Queries each address for its status, and returns the results in the same order. */
function probeAll(client: AdminClient, addresses: readonly Address[]): Promise<ProbeResults> {
  return Promise.all(
    addresses.map(async (address) => {
      const result = await client.glance({ address, id: null }, '/admin/status', RESPONSE_TIMEOUT_MS)
      return [formatAddress(address), result] as const
    }),
  )
}

function unreachableFinding(place: string, problem: string): DoctorFinding {
  const fix = 'Check that a node is running there and that this machine can reach that address.'
  return { kind: 'unanswered', severity: 'warning', cause: `${place} ${problem}.`, fix, members: [] }
}

/** Adds a hint to pass the member's address with --addr, if it never reached the others and so never announced one. */
function withHint(found: DoctorFinding, { nodes }: ClusterResponses['cluster']): DoctorFinding {
  const isUnknown = nodes.some(({ id, http, resp }) => found.members.includes(id) && http === null && resp === null)
  if (found.kind !== 'down' || !isUnknown) return found
  const hint = 'Add its HTTP address to --addr, after a comma, to query it directly.'
  return { ...found, fix: `${found.fix} ${hint}` }
}

/** Warns if the node recently refused clients. */
function refusalFindings(status: RaftStatus): readonly DoctorFinding[] {
  const { count, sinceLastMs } = ((status as { readonly refusals?: unknown }).refusals ?? {}) as Partial<Refusals>
  if (typeof count !== 'number' || typeof sinceLastMs !== 'number' || sinceLastMs >= REFUSAL_WARNING_MS) return []
  const seconds = Math.floor(sinceLastMs / 1000)
  const cause = `'${status.id}' reached its client limit ${seconds} s ago, and has rejected ${count} since it started.`
  const fix =
    'Close idle connections, or spread the clients over the nodes. If maxclients of INFO is below 10000, raise its limit of open files (ulimit -n, or LimitNOFILE of systemd).'
  return [{ kind: 'crowded', severity: 'warning', cause, fix, members: [status.id] }]
}

/** Reports each reason for refusing writes once, with the nodes that it applies to. */
function writeFindings(statuses: readonly RaftStatus[]): readonly DoctorFinding[] {
  return describeRefusals(statuses.flatMap(reportedRefusals)).map(({ reason, ...finding }) => {
    const members = statuses.filter((status) => reportedRefusals(status).includes(reason)).map(({ id }) => id)
    return { kind: reason === 'noPeers' ? reason : 'crowded', ...finding, members }
  })
}

/** Warns about a nearly full disk in advance, because a node whose disk another program has filled can't report it. */
function disk(status: RaftStatus): readonly DoctorFinding[] {
  const room = ((status as { readonly disk?: unknown }).disk ?? {}) as Partial<DiskSpace>
  const space = fewBytes(status.id, room)
  // Report inodes only if space is fine, because a file system that allocates inodes dynamically runs low on both
  // together.
  return space.length > 0 ? space : fewInodes(status.id, room)
}

function fewInodes(id: string, { freeInodes, inodes }: Partial<DiskSpace>): readonly DoctorFinding[] {
  if (typeof freeInodes !== 'number' || typeof inodes !== 'number') return []
  if (freeInodes >= LOW_DISK_INODES || freeInodes >= LOW_DISK_SHARE * inodes) return []
  const cause = `The disk of '${id}' is nearly out of inodes: ${freeInodes} of ${inodes} inodes are free (df -i).`
  const fix =
    'Remove files there, however small: a node that cannot create files stops, and the others continue without it.'
  return [{ kind: 'lowDisk', severity: 'warning', cause, fix, members: [id] }]
}

function fewBytes(id: string, { freeBytes, sizeBytes }: Partial<DiskSpace>): readonly DoctorFinding[] {
  if (typeof freeBytes !== 'number' || typeof sizeBytes !== 'number') return []
  if (freeBytes >= LOW_DISK_BYTES || freeBytes >= LOW_DISK_SHARE * sizeBytes) return []
  const cause = `The disk of '${id}' is nearly full: ${mebibytes(freeBytes)} of ${mebibytes(sizeBytes)} MiB are free.`
  const fix =
    'Free up space, or give it a larger disk: a node refuses writes near its --disk-reserve, and stops if another program takes the rest.'
  return [{ kind: 'lowDisk', severity: 'warning', cause, fix, members: [id] }]
}

function mebibytes(bytes: number): number {
  return Math.floor(bytes / 2 ** 20)
}

/**
 * Returns why a member gave no usable status. Returns null if it gave one, or has no HTTP port and is otherwise fine.
 */
function problemOf(told: ClusterResponses['told'][number] | undefined): string | null {
  if (typeof told === 'string') return told
  const isStrange = told?.status !== undefined && !isStatus(told.status)
  return isStrange ? 'does not answer like a node of Atlas KV' : null
}

/** Returns whether the finding makes the cluster unhealthy. Advice doesn't. */
export function isProblem({ severity }: Pick<DoctorFinding, 'severity'>): boolean {
  return severity !== 'advice'
}

/** Validates a status response, which may come from another release or from something other than an Atlas KV node. */
function isStatus(answer: unknown): answer is RaftStatus {
  if (typeof answer !== 'object' || answer === null) return false
  const { id, role, configuration, peers, connected, largeMessagesLostTo } = answer as Partial<
    Record<keyof RaftStatus, unknown>
  >
  if (typeof id !== 'string' || typeof role !== 'string' || !areRecords(peers)) return false
  // `diagnose` reads these lists only from running nodes.
  const isRunning = role !== 'stopped' && role !== 'failed'
  if (isRunning && !(Array.isArray(connected) && Array.isArray(largeMessagesLostTo))) return false
  const { members, votersOutgoing } = (configuration ?? {}) as Partial<Record<string, unknown>>
  return areRecords(members) && Array.isArray(votersOutgoing)
}

function areRecords(value: unknown): value is readonly object[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'object' && each !== null)
}
