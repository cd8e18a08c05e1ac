// The lines that a node logs at startup: its address, and any disagreement between its options and its stored configuration.
import type { Configuration, Member } from '../../core/types.js'
import { portOf } from '../options/member-spec.js'
import type { FixedOptions } from '../options/options.js'
import { tagsOf } from '../rules/member-tags.js'

/** @param inForce - the active configuration according to the node's stores; null if there is none */
export function logStartup(options: FixedOptions, inForce: Configuration | null): void {
  const { id, bootstrap, logger } = options
  const members = (inForce ?? bootstrap)?.members
  const own = members?.find((member) => member.id === id)
  // A node with the `join` option asks to be added by itself, and logs its own warning if that fails, so don't warn
  // here.
  const level = options.join.length === 0 ? 'warn' : 'info'
  if (members === undefined) logger[level]({ node: id }, 'No configuration: waiting to be added to a cluster')
  else logger.info({ members: members.length }, `Node ${id} started on ${describeAddress(options, own)}`)
  if (inForce === null) return
  if (own !== undefined) warnOfOtherPort(options, own.address)
  warnOfOtherList(options, inForce)
}

function describeAddress({ ownAddress }: FixedOptions, own: Member | undefined): string {
  if (own === undefined) return ownAddress ?? 'an unknown address'
  if (ownAddress === null || ownAddress === own.address) return `${own.address}, the address that the members dial`
  return `${ownAddress}, and the members know it at ${own.address}`
}

/** Warns if the node listens on a different port than the one in the configuration, where the other members dial it. */
function warnOfOtherPort({ id, transport, logger, ownAddress }: FixedOptions, dialled: string): void {
  const { address } = transport
  if (ownAddress !== null && ownAddress !== dialled && transport.answersAt !== undefined) {
    const moved = `The members know this node at ${dialled}, but its own address is ${ownAddress}`
    logger.info(
      { node: id },
      `${moved}: that is changed when the leader reaches it there, and no longer at the old address`,
    )
    return
  }
  // Compare the ports only if the transport's `address` is a string: in a custom transport, that property may mean
  // anything.
  if (typeof address !== 'string' || portOf(address) === portOf(dialled)) return
  logger.warn(
    { node: id },
    `The members dial ${dialled} and this node listens on ${address}: change its address with updateMember, unless something forwards one to the other`,
  )
}

/** Warns that an edited bootstrap list is ignored, because the stored configuration takes precedence. */
function warnOfOtherList({ id, bootstrap, logger }: FixedOptions, { members }: Configuration): void {
  if (bootstrap === null) return
  const [listed, held] = [idsOf(bootstrap.members), idsOf(members)]
  // Don't warn under `openCluster`, where members come and go automatically and the bootstrap list names only the
  // initial ones.
  if (listed === held || bootstrap.members.some((member) => tagsOf(member) !== null)) return
  logger.warn(
    { node: id },
    `The bootstrap list (${listed}) is ignored: the members of this cluster are ${held}; change them with addMember and removeMember`,
  )
}

function idsOf(members: readonly Member[]): string {
  const ids = members.map((member) => member.id)
  return ids.sort().join(', ')
}
