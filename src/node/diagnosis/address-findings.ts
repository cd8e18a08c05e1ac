// Findings for members that are heard, because they dial, but can't be dialled at their stored addresses.
import { areCredentialsRefused } from './credential-findings.js'
import type { Evidence } from './evidence.js'
import { addressAdvice, type Finding, finding, formatIds, hasOtherAddress } from './finding.js'

export function unreachableAddressFindings(evidence: Evidence): readonly Finding[] {
  const { members, running, nodes } = evidence
  return members.flatMap((member) => {
    const { id, address } = member
    const diallers = running
      .filter((status) => status.unreachable?.includes(id) && !areCredentialsRefused([status.id, id], evidence))
      .map((status) => status.id)
    if (diallers.length === 0) return []
    const own = nodes.get(id)
    const claim = own !== undefined && hasOtherAddress(own, member) ? ` It gives its address as ${own.address}.` : ''
    return finding('wrongAddress', 'warning', {
      cause: `'${id}' is connected, but ${formatIds(diallers)} can't reach it at its stored address, ${address}, so a failover may fail.${claim}`,
      fix: `${addressAdvice(member)} Do that before you stop any member. If ${address} is right, check firewalls, routes and name resolution towards it.`,
      members: [id],
    })
  })
}
