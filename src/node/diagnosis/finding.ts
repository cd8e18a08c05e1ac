// What `diagnose` finds, and the words that its sentences share.
import type { Member, NodeId } from '../../core/types.js'
import { oneLine } from '../../values.js'
import type { RaftStatus } from '../driver/status.js'

/** Something that is wrong with a cluster, or could be better. */
export interface Finding {
  /** Names the cause for programs. Later releases may know more of them. */
  readonly kind:
    | 'down'
    | 'wrongAddress'
    | 'otherCluster'
    | 'refused'
    | 'clock'
    | 'slowDisk'
    | 'fullDisk'
    | 'failed'
    | 'evenVoters'
    | 'behind'
    | 'distant'
    | 'partition'
    | 'largeMessages'
    | 'noLeader'
    | 'standstill'
    | 'lostEntries'
    | 'diverged'
    | 'waiting'
  /** `error`: the cluster, or a node, can't do its work. `warning`: it can, and bears less than it should. `advice`: nothing is wrong now. */
  readonly severity: 'error' | 'warning' | 'advice'
  /** One sentence, for people. */
  readonly cause: string
  /** What to do about it, for people. */
  readonly mend: string
  /** Ids of the nodes that it is about. */
  readonly members: readonly NodeId[]
}

/** Ids and addresses come from other nodes, and may hold anything. */
export function finding(
  kind: Finding['kind'],
  severity: Finding['severity'],
  { cause, mend, members }: Pick<Finding, 'cause' | 'mend' | 'members'>,
): Finding {
  return { kind, severity, cause: oneLine(cause), mend: oneLine(mend), members }
}

/** Whether a node says that it is at another address than the one by which the members know it. */
export function isElsewhere({ address }: RaftStatus, member: Member): boolean {
  return typeof address === 'string' && address !== member.address
}

/** @param truth - what that node says of itself */
export function wrongAddress({ id, address }: Member, truth: string): Finding {
  return finding('wrongAddress', 'error', {
    cause: `The address of '${id}' is wrong: the members look for it at ${address}, and ${truth}.`,
    mend: `Give the members the address at which they reach '${id}'.`,
    members: [id],
  })
}

/** `'a', 'b' and 'c'`. */
export function named(ids: readonly NodeId[]): string {
  const quoted = ids.map((id) => `'${id}'`)
  return quoted.length < 2 ? quoted.join('') : `${quoted.slice(0, -1).join(', ')} and ${quoted.at(-1)}`
}

export function duration(ms: number): string {
  if (ms < 1_000) return `${Math.round(ms)} ms`
  if (ms < 10_000) return `${(ms / 1_000).toFixed(1)} s`
  return ms < 600_000 ? `${Math.round(ms / 1_000)} s` : `${Math.round(ms / 60_000)} min`
}
