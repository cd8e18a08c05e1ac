// Detects settings that are valid on each node but inconsistent across the cluster. Every node checks the member
// metadata and logs a warning.
import type { Configuration, Logger, Member } from 'helios-raft'
import { addressesOf } from '../node/addresses.js'

/** Whether a node requires a password, as published in its metadata. It is missing until the node publishes it. */
export type LoginMode = 'password' | 'none'

interface MemberMismatchOptions {
  readonly logger: Pick<Logger, 'warn'>
  /** How this node handles writes when it is not the leader. */
  readonly followerWrites: 'forward' | 'reject' | 'moved'
}

/** Returns a configuration listener that warns once about each inconsistency. */
export function memberMismatchWarner({
  logger,
  followerWrites,
}: MemberMismatchOptions): (configuration: Configuration) => void {
  let logged: readonly string[] = []
  return ({ members }) => {
    const warnings = [...openMembers(members), ...(followerWrites === 'moved' ? duplicateAddresses(members) : [])]
    for (const { about, text } of warnings) if (!logged.includes(about)) logger.warn({}, text)
    logged = warnings.map(({ about }) => about)
  }
}

interface Warning {
  /** Deduplication key, so that the warning repeats only when the problem changes, not for each new node. */
  readonly about: string
  readonly text: string
}

function openMembers(members: readonly Member[]): readonly Warning[] {
  const idsOf = (login: LoginMode): string =>
    members
      .filter(({ metadata }) => metadata?.['login'] === login)
      .map(({ id }) => id)
      .join(', ')
  const open = idsOf('none')
  const closed = idsOf('password')
  if (open === '' || closed === '') return []
  const text = `Clients need no password at ${open}, and one at ${closed}: anyone who connects there without one can read and write the same data. Give all nodes the same --requirepass-file`
  return [{ about: `open ${open}`, text }]
}

/** Warns about members that advertise the same RESP address, which sends redirected clients back to the same node. */
function duplicateAddresses(members: readonly Member[]): readonly Warning[] {
  const idsByAddress = new Map<string, string[]>()
  for (const member of members) {
    const { resp } = addressesOf(member)
    if (resp !== '') idsByAddress.getOrInsert(resp, []).push(member.id)
  }
  return [...idsByAddress].flatMap(([resp, ids]) => {
    if (ids.length < 2) return []
    const text = `${ids.join(', ')} announce the same client address, ${resp}, so --follower-writes moved redirects clients in a loop: give each node its own --announce, or leave --follower-writes at forward`
    return { about: `place ${resp}`, text }
  })
}
