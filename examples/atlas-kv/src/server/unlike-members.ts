// Detects settings that are valid on each node but inconsistent across the cluster. Every node checks the member
// metadata and logs a warning.
import type { Configuration, Logger, Member } from 'helios-raft'
import { addressesOf } from '../node/addresses.js'

/** Whether a node requires a password, as published in its metadata. Older releases don't publish it. */
export type LoginFact = 'password' | 'none'

interface UnlikeMembersOptions {
  readonly logger: Pick<Logger, 'warn'>
  /** How this node handles writes when it is not the leader. */
  readonly followerWrites: 'forward' | 'reject' | 'moved'
}

/** Returns a configuration listener that warns once about each inconsistency. */
export function unlikeMembers({
  logger,
  followerWrites,
}: UnlikeMembersOptions): (configuration: Configuration) => void {
  let told: readonly string[] = []
  return ({ members }) => {
    const warnings = [...openMembers(members), ...(followerWrites === 'moved' ? namesakes(members) : [])]
    for (const { about, text } of warnings) if (!told.includes(about)) logger.warn({}, text)
    told = warnings.map(({ about }) => about)
  }
}

interface Warning {
  /** Deduplication key, so that the warning repeats only when the problem changes, not for each new node. */
  readonly about: string
  readonly text: string
}

function openMembers(members: readonly Member[]): readonly Warning[] {
  const idsOf = (login: LoginFact): string =>
    members
      .filter(({ metadata }) => metadata?.['login'] === login)
      .map(({ id }) => id)
      .join(', ')
  const [open, closed] = [idsOf('none'), idsOf('password')]
  if (open === '' || closed === '') return []
  const text = `Clients need no password at ${open}, and one at ${closed}: anyone who connects there without one can read and write the same data. Give all nodes the same --requirepass-file`
  return [{ about: `open ${open}`, text }]
}

/** Warns about members that advertise the same RESP address, which sends redirected clients back to the same node. */
function namesakes(members: readonly Member[]): readonly Warning[] {
  const places = new Map<string, string[]>()
  for (const member of members) {
    const { resp } = addressesOf(member)
    if (resp !== '') places.set(resp, [...(places.get(resp) ?? []), member.id])
  }
  return [...places].flatMap(([resp, ids]) => {
    if (ids.length < 2) return []
    const text = `${ids.join(', ')} tell clients the same address, ${resp}, so --follower-writes moved sends them round in circles: give each node its own --announce, or leave --follower-writes at forward`
    return { about: `place ${resp}`, text }
  })
}
