// Findings for certificates that expire, and for secrets or certificates that members refuse. Refused credentials look
// like a partition or a wrong address, so those findings ask here what the credentials already explain.
import type { NodeId } from '../../core/types.js'
import type { RaftStatus } from '../reporting/status.js'
import type { Evidence } from './evidence.js'
import { type Finding, finding, formatIds } from './finding.js'
import { isAbsenceHarmless } from './votes.js'

/** Maximum number of refusals that a finding quotes. */
const MAX_QUOTED = 3

const RELOAD_TEXT =
  'A node reloads changed files within seconds; other credentials need updateCredentials or a restart.'

type Refusal = NonNullable<RaftStatus['credentialRefusals']>[number] & { readonly dialler: NodeId }

export function certificateFindings({ running }: Evidence): readonly Finding[] {
  return running.flatMap((status) => {
    const { id, certificate, wallTimeMs } = status
    if (!certificate || wallTimeMs < certificate.renewAtMs) return []
    const date = new Date(certificate.expiresAtMs).toISOString()
    const isExpired = hasExpiredCertificate(status)
    return finding('certificateExpiry', isExpired ? 'error' : 'warning', {
      cause: isExpired
        ? `The certificate of '${id}' expired on ${date}: open connections last, but new ones are refused, so a restart or a failover can stop the cluster.`
        : `The certificate of '${id}' expires on ${date}: the other members refuse it from then on.`,
      fix: `Renew it before you stop any member, with helios-raft certs if that made it, and copy it to '${id}'. ${RELOAD_TEXT}`,
      members: [id],
    })
  })
}

/** Reports all refusals in one finding, because one member's wrong credential shows on each of its links. */
export function refusalFindings(evidence: Evidence): readonly Finding[] {
  // An expired certificate has its own finding.
  const refusals = refusalsIn(evidence).filter((refusal) =>
    endsOf(refusal).every((id) => !hasExpiredCertificate(evidence.nodes.get(id))),
  )
  if (refusals.length === 0) return []
  const involved = [...new Set(refusals.flatMap(endsOf))]
  const common = involved.filter((id) => refusals.every((refusal) => endsOf(refusal).includes(id)))
  const suspects = common.length > 0 ? common : involved
  const quoted = refusals
    .slice(0, MAX_QUOTED)
    .map(
      ({ dialler, peer, address, reason }) =>
        `'${dialler}' can't connect to '${peer}' at ${address}, because ${reason}`,
    )
  const more = refusals.length > MAX_QUOTED ? [`and ${refusals.length - MAX_QUOTED} more`] : []
  return [
    finding('credentials', 'error', {
      cause: `Credentials are refused: ${[...quoted, ...more].join('; ')}.`,
      fix:
        `Compare the secret, or the certificate and tls.ca, of ${formatIds(suspects)} with those of the other members, and correct what differs. ` +
        `${RELOAD_TEXT} If nothing differs, another program has that address.`,
      members: suspects,
    }),
  ]
}

/** Whether credentials explain why two nodes can't connect. */
export function areCredentialsRefused(pair: readonly [NodeId, NodeId], evidence: Evidence): boolean {
  return (
    pair.some((id) => hasExpiredCertificate(evidence.nodes.get(id))) ||
    refusalsIn(evidence).some((refusal) => pair.every((id) => endsOf(refusal).includes(id)))
  )
}

/** Whether a handshake has shown that some process runs at the member's address. */
export function isRefusedAtItsAddress(id: NodeId, evidence: Evidence): boolean {
  return refusalsIn(evidence).some(({ peer }) => peer === id)
}

function refusalsIn(evidence: Evidence): readonly Refusal[] {
  const { running, members, nodes } = evidence
  // The address of a process that has left may belong to another program by now. A new cluster has no members yet.
  const isExpected = (id: NodeId): boolean =>
    members.length === 0 ||
    (members.some((member) => member.id === id) && (nodes.has(id) || !isAbsenceHarmless(id, evidence)))
  return running.flatMap(({ id: dialler, credentialRefusals }) =>
    (credentialRefusals ?? []).filter(({ peer }) => isExpected(peer)).map((refusal) => ({ ...refusal, dialler })),
  )
}

function endsOf({ dialler, peer }: Refusal): readonly NodeId[] {
  return [dialler, peer]
}

export function hasExpiredCertificate(status: RaftStatus | undefined): boolean {
  return status !== undefined && status.wallTimeMs > (status.certificate?.expiresAtMs ?? Number.POSITIVE_INFINITY)
}
