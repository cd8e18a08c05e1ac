// What an operator does to a running cluster: change its members, upgrade it, renew certificates. These tasks follow the documented
// steps, one task at a time, while the other faults continue.
import type { ChaosCluster } from '../cluster/chaos-cluster.js'
import type { Member } from '../cluster/member.js'
import type { MaintenanceKind } from './plan.js'

interface MaintenanceScene {
  readonly cluster: ChaosCluster
  /** A member. Unlike the victim of a fault, it isn't claimed yet. */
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

/** Each rejects if a step doesn't succeed in time. */
export const MAINTENANCE: Readonly<Record<MaintenanceKind, (scene: MaintenanceScene) => Promise<void>>> = {
  demote: async ({ cluster, wanted, lasting }) => {
    const change = (what: string): Promise<number> => cluster.statusCode(wanted, 'POST', `${pathOf(wanted)}/${what}`)
    await cluster.holding(wanted, async () => {
      await change('demote')
      await lasting()
      await cluster.until(`${wanted.id} votes again`, async () => (await change('promote')) === 200)
    })
    await agreedOn(cluster, cluster.members)
  },
  'add-node': async (scene) => {
    if (scene.cluster.spare === null) await removeNode(scene)
    await addNode(scene)
  },
  'remove-node': async (scene) => {
    if (scene.cluster.spare !== null) await addNode(scene)
    await removeNode(scene)
  },
  'replace-node': (scene) => scene.cluster.holding(scene.wanted, () => replaceNode(scene)),
  upgrade: async (scene) => {
    const { cluster, strength, completesUpgrade } = scene
    // While the last node runs the earlier release, the state version can't rise, and the others can go back.
    const early = cluster.members.slice(0, -1)
    for (const member of early) await switchRelease(scene, member, 'upgraded')
    await switchRelease(scene, early[Math.floor(strength * early.length)] as Member, 'rolledBack')
    if (completesUpgrade) for (const member of cluster.members) await switchRelease(scene, member, 'upgraded')
  },
  certificate: ({ cluster, wanted, onStep }) =>
    cluster.holding(wanted, async () => {
      const { authority } = cluster
      if (authority === null) throw new Error('the run has no TLS')
      // A node that starts between the writes of the two files would find a key that doesn't match.
      await cluster.untilUp(wanted)
      await authority.renew(wanted)
      await cluster.until(`${wanted.id} presents its new certificate`, () => authority.isPresentedBy(wanted))
      onStep('renewed', wanted)
    }),
}

/** Members change only before or after an upgrade, as UPGRADING.md demands, and an upgrade happens once. */
export function isPossible(kind: MaintenanceKind, { isUpgrading }: Pick<ChaosCluster, 'isUpgrading'>): boolean {
  if (kind === 'upgrade') return isUpgrading
  return !isUpgrading || kind === 'demote' || kind === 'certificate'
}

async function addNode({ cluster, onStep }: MaintenanceScene): Promise<void> {
  const spare = cluster.spare as Member
  await cluster.holding(spare, async () => {
    cluster.members = [...cluster.members, spare]
    cluster.start(spare)
    await agreedOn(cluster, cluster.members)
  })
  onStep('added', spare)
}

async function removeNode(scene: MaintenanceScene): Promise<void> {
  const { cluster, wanted, lasting, onStep } = scene
  await cluster.holding(wanted, async () => {
    await removeMember(scene)
    // Its clients still ask it, and must get no stale answers.
    await lasting()
    await cluster.shutDown(wanted)
    cluster.wipe(wanted)
    cluster.members = cluster.others(wanted)
  })
  onStep('removed', wanted)
}

/** The disk is lost while the node is still a voter. */
async function replaceNode(scene: MaintenanceScene): Promise<void> {
  const { cluster, wanted, strength, lasting, onStep } = scene
  await cluster.process(wanted).crash()
  cluster.wipe(wanted)
  // Something like systemd restarts it before the operator arrives. It has lost its votes, so the others must refuse it.
  const startsEarly = strength < 0.5
  if (startsEarly) {
    cluster.start(wanted)
    await cluster.untilUp(wanted)
  }
  await lasting()
  // Otherwise it could rejoin between two attempts to remove it, and be removed again.
  if (startsEarly) await cluster.process(wanted).crash()
  await removeMember(scene)
  cluster.start(wanted)
  await agreedOn(cluster, cluster.members)
  onStep('wiped', wanted)
}

async function removeMember({ cluster, wanted }: MaintenanceScene): Promise<void> {
  const others = cluster.others(wanted)
  let attempt = 0
  await cluster.until(`${wanted.id} is removed`, async () => {
    const code = await cluster.statusCode(others[attempt++ % others.length] as Member, 'DELETE', pathOf(wanted))
    // 404: an earlier attempt succeeded, but its answer was lost.
    return code === 200 || code === 404
  })
  await agreedOn(cluster, others)
}

/** Waits until each of these nodes knows exactly them as the voters. Only then can the cluster afford to lose a disk. */
async function agreedOn(cluster: ChaosCluster, voters: readonly Member[]): Promise<void> {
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
  { cluster, onStep }: MaintenanceScene,
  member: Member,
  step: 'upgraded' | 'rolledBack',
): Promise<void> {
  const isEarlier = step === 'rolledBack'
  if (cluster.runsEarlier(member) === isEarlier) return
  await cluster.holding(member, async () => {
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
