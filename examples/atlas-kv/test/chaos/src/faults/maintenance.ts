// Operator tasks on a running cluster: membership changes, upgrades and certificate renewal. These tasks follow the documented
// steps, one task at a time, while the other faults continue.
import type { ChaosCluster } from '../cluster/chaos-cluster.js'
import type { Member } from '../cluster/member.js'
import type { MaintenanceKind } from './plan.js'

interface MaintenanceContext {
  readonly cluster: ChaosCluster
  /** The target member. Unlike the victim of a fault, it isn't claimed yet. */
  readonly wanted: Member
  readonly strength: number
  /** Whether an upgrade may replace the last node, after which there is no way back. */
  readonly completesUpgrade: boolean
  /** Resolves when the task has lasted long enough, or the run ends. */
  readonly lasting: () => Promise<void>
  /** Reports a step that has succeeded. */
  readonly onStep: (step: Step, member: Member) => void
}

export const STEPS = ['added', 'removed', 'wiped', 'upgraded', 'rolledBack', 'renewed'] as const
export type Step = (typeof STEPS)[number]

/** The maintenance tasks by kind. A task rejects if one of its steps times out. */
export const MAINTENANCE: Readonly<Record<MaintenanceKind, (context: MaintenanceContext) => Promise<void>>> = {
  demote: async ({ cluster, wanted, lasting }) => {
    const change = (what: string): Promise<number> => cluster.statusCode(wanted, 'POST', `${pathOf(wanted)}/${what}`)
    await cluster.withClaim(wanted, async () => {
      await change('demote')
      await lasting()
      await cluster.until(`${wanted.id} votes again`, async () => (await change('promote')) === 200)
    })
    await waitForVoters(cluster, cluster.members)
  },
  'add-node': async (context) => {
    if (context.cluster.spare === null) await removeNode(context)
    await addNode(context)
  },
  'remove-node': async (context) => {
    if (context.cluster.spare !== null) await addNode(context)
    await removeNode(context)
  },
  'replace-node': (context) => context.cluster.withClaim(context.wanted, () => replaceNode(context)),
  upgrade: async (context) => {
    const { cluster, strength, completesUpgrade } = context
    // While the last node runs the earlier release, the state version can't increase, so the other nodes can still roll
    // back.
    const early = cluster.members.slice(0, -1)
    for (const member of early) await switchRelease(context, member, 'upgraded')
    await switchRelease(context, early[Math.floor(strength * early.length)] as Member, 'rolledBack')
    if (completesUpgrade) for (const member of cluster.members) await switchRelease(context, member, 'upgraded')
  },
  certificate: ({ cluster, wanted, onStep }) =>
    cluster.withClaim(wanted, async () => {
      const { authority } = cluster
      if (authority === null) throw new Error('the run has no TLS')
      // A node that starts between the writes of the two files would find a key that doesn't match.
      await cluster.untilUp(wanted)
      await authority.renew(wanted)
      await cluster.until(`${wanted.id} presents its new certificate`, () => authority.isPresentedBy(wanted))
      onStep('renewed', wanted)
    }),
}

/**
 * Whether the task can run now. Membership changes aren't allowed during an upgrade (see UPGRADING.md), and there is
 * only one upgrade.
 */
export function isPossible(kind: MaintenanceKind, { isUpgrading }: Pick<ChaosCluster, 'isUpgrading'>): boolean {
  if (kind === 'upgrade') return isUpgrading
  return !isUpgrading || kind === 'demote' || kind === 'certificate'
}

async function addNode({ cluster, onStep }: MaintenanceContext): Promise<void> {
  const spare = cluster.spare as Member
  await cluster.withClaim(spare, async () => {
    cluster.members = [...cluster.members, spare]
    cluster.start(spare)
    await waitForVoters(cluster, cluster.members)
  })
  onStep('added', spare)
}

async function removeNode(context: MaintenanceContext): Promise<void> {
  const { cluster, wanted, lasting, onStep } = context
  await cluster.withClaim(wanted, async () => {
    await removeMember(context)
    // Clients keep querying the removed node and must not get stale responses.
    await lasting()
    await cluster.shutDown(wanted)
    cluster.wipe(wanted)
    cluster.members = cluster.others(wanted)
  })
  onStep('removed', wanted)
}

/** Replaces a node that loses its disk while it is still a voter. */
async function replaceNode(context: MaintenanceContext): Promise<void> {
  const { cluster, wanted, strength, lasting, onStep } = context
  await cluster.process(wanted).crash()
  cluster.wipe(wanted)
  // A supervisor such as systemd restarts the node before the operator steps in. The node has lost its votes, so its
  // peers must reject it.
  const startsEarly = strength < 0.5
  if (startsEarly) {
    cluster.start(wanted)
    await cluster.untilUp(wanted)
  }
  await lasting()
  // Otherwise the node could rejoin between two removal attempts and be removed again.
  if (startsEarly) await cluster.process(wanted).crash()
  await removeMember(context)
  cluster.start(wanted)
  await waitForVoters(cluster, cluster.members)
  onStep('wiped', wanted)
}

async function removeMember({ cluster, wanted }: MaintenanceContext): Promise<void> {
  const others = cluster.others(wanted)
  let attempt = 0
  await cluster.until(`${wanted.id} is removed`, async () => {
    const code = await cluster.statusCode(others[attempt++ % others.length] as Member, 'DELETE', pathOf(wanted))
    // 404: an earlier attempt succeeded, but its response was lost.
    return code === 200 || code === 404
  })
  await waitForVoters(cluster, others)
}

/**
 * Waits until every node in `voters` reports exactly that set of voters. Only then can the cluster tolerate losing a
 * disk.
 */
async function waitForVoters(cluster: ChaosCluster, voters: readonly Member[]): Promise<void> {
  const wanted = idsOf(voters)
  for (const member of voters) {
    await cluster.until(`${member.id} knows the voters ${wanted}`, async () => {
      const configuration = (await cluster.status(member))?.configuration
      const known = configuration?.members.filter(({ suffrage }) => suffrage === 'voter') ?? []
      return configuration?.votersOutgoing.length === 0 && idsOf(known) === wanted
    })
  }
}

async function switchRelease(
  { cluster, onStep }: MaintenanceContext,
  member: Member,
  step: 'upgraded' | 'rolledBack',
): Promise<void> {
  const isEarlier = step === 'rolledBack'
  if (cluster.runsEarlier(member) === isEarlier) return
  await cluster.withClaim(member, async () => {
    await cluster.shutDown(member)
    cluster.install(member, { isEarlier })
    cluster.start(member)
    await cluster.untilReady(member)
  })
  onStep(step, member)
}

function idsOf(nodes: readonly { readonly id: string }[]): string {
  return nodes
    .map(({ id }) => id)
    .sort()
    .join()
}

function pathOf({ id }: Member): string {
  return `/admin/nodes/${id}`
}
