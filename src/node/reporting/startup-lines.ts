// The lines that a node logs at startup: its address, and any disagreement between its options and its stored configuration.
import type { Configuration, LogIndex, Member } from '../../core/types.js'
import { portOf } from '../options/member-spec.js'
import type { FixedOptions } from '../options/options.js'
import { bootstrapDigest } from '../identity/store-identity.js'
import { tagsOf } from '../options/member-tags.js'
import { reportMistake } from '../platform/fallback-logger.js'

interface StoredConfiguration {
  readonly configuration: Configuration
  readonly index: LogIndex
}

/** @param inForce - the active configuration according to the node's stores; null if there is none */
export function logStartup(options: FixedOptions, inForce: StoredConfiguration | null, clusterId: string): void {
  const { id, bootstrap, logger } = options
  const members = (inForce?.configuration ?? bootstrap)?.members
  const own = members?.find((member) => member.id === id)
  // A node with the `join` option asks to be added by itself, and logs its own warning if that fails, so don't warn
  // here.
  const level = options.join.length === 0 ? 'warn' : 'info'
  if (members === undefined) logger[level]({ node: id }, 'No configuration: waiting to be added to a cluster')
  else logger.info({ members: members.length }, `Node ${id} started on ${describeAddress(options, own)}`)
  if (inForce === null) return
  if (own !== undefined) warnOfOtherPort(options, own.address)
  logOtherList(options, inForce, clusterId)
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
    `The members dial ${dialled} and this node listens on ${address}: change its address with members update or updateMember, unless something forwards one to the other`,
  )
}

/**
 * Logs that the stored configuration differs from the bootstrap list. That is normal once members have been added or
 * removed, so the line is a warning only if the operator seems to have edited the list in an attempt to change the
 * members.
 */
function logOtherList({ id, bootstrap, logger }: FixedOptions, inForce: StoredConfiguration, clusterId: string): void {
  if (bootstrap === null) return
  const { members } = inForce.configuration
  const listed = idsOf(bootstrap.members)
  const held = idsOf(members)
  // Log nothing under `openCluster`, where members come and go automatically and the bootstrap list names only the
  // initial ones.
  if (listed === held || bootstrap.members.some((member) => tagsOf(member) !== null)) return
  // By default, a cluster's id is the digest of the list that it was created with.
  if (bootstrapDigest(bootstrap) === clusterId || hasOnlyGrown(bootstrap, members)) {
    logger.info(
      { node: id },
      `The members of this cluster are now ${held}; the bootstrap list (${listed}) can stay as it is`,
    )
    return
  }
  const text = `The bootstrap list (${listed}) is ignored: the members of this cluster are ${held}; change them with addMember and removeMember, or make the list match`
  // Nodes that were each tried alone, and then given one list, remain separate clusters that all accept writes. Only
  // the first configuration proves that: a removal or a restored backup also leaves fewer members than the list has.
  if (inForce.index === 1) reportMistake(logger, { node: id }, text)
  else logger.warn({ node: id }, text)
}

/** Whether every listed node is a member, and every other member was added after the cluster was created. */
function hasOnlyGrown(list: Configuration, members: readonly Member[]): boolean {
  const listed = new Set(list.members.map(({ id }) => id))
  const others = members.filter(({ id }) => !listed.has(id))
  return members.length - others.length === listed.size && others.every(({ addedAt = 0 }) => addedAt > 1)
}

function idsOf(members: readonly Member[]): string {
  const ids = members.map((member) => member.id)
  return ids.sort().join(', ')
}
