// Carries out one planned fault: finds its victim, waits as long as it lasts, and takes it back.
import type { ChaosCluster } from '../cluster/chaos-cluster.js'
import type { Member } from '../cluster/member.js'
import { FAULTS } from './faults.js'
import type { PlannedFault } from './plan.js'

interface Surroundings {
  readonly cluster: ChaosCluster
  /** No fault lasts longer, on the monotonic clock. */
  readonly endMs: number
  /** Hears what it is, in a few words. */
  readonly onBegin: (text: string) => void
  readonly onProblem: (text: string) => void
}

/** Resolves with the node when it is over; with null, and nothing done, when every node is in the hands of another fault. */
export async function inflict(
  { kind, forMs, onLeader, node, strength }: PlannedFault,
  { cluster, endMs, onBegin, onProblem }: Surroundings,
): Promise<Member | null> {
  const leader = await cluster.leader()
  const wanted = wantedFor(cluster, { isFullDisk: kind === 'full-disk', leader: onLeader ? leader : null, node })
  const victim = cluster.claim(wanted)
  if (victim === null) return null
  onBegin(`${kind} ${victim.id}${victim === leader ? ', the leader' : ''}`)
  const lastsMs = Math.max(0, Math.min(forMs, endMs - performance.now()))
  const lasting = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, lastsMs))
  try {
    await FAULTS[kind]({ cluster, victim, strength, lasting, onProblem })
  } finally {
    cluster.release(victim)
  }
  return victim
}

/** Only one node has a disk that can really be full. */
function wantedFor(
  { members, disks }: ChaosCluster,
  { isFullDisk, leader, node }: { isFullDisk: boolean; leader: Member | null; node: number },
): Member {
  const small = isFullDisk ? members.find((member) => disks.hasSmall(member)) : undefined
  return small ?? leader ?? (members[node] as Member)
}
