// Implements how each kind of fault is injected and healed.
import type { ChaosCluster } from '../cluster/chaos-cluster.js'
import type { Member } from '../cluster/member.js'
import type { LinkFault, Link } from '../network/network.js'
import type { FaultKind, MaintenanceKind } from './plan.js'

/** The context in which a fault is injected. */
interface FaultContext {
  readonly cluster: ChaosCluster
  /** The target node. No other process fault hits it until this fault is healed. */
  readonly victim: Member
  readonly strength: number
  /** Resolves when the fault has lasted long enough, or the run ends. */
  readonly lasting: () => Promise<void>
}

type Fault = (context: FaultContext) => Promise<void>

const MAX_DELAY_MS = 400
/** Largest clock jump, modeling a clock set wrongly by hand or by a faulty time server. */
const MAX_CLOCK_JUMP_MS = 60 * 60 * 1_000
/** Value written repeatedly until a node with a full disk runs out of space. */
const BIG_VALUE = 'x'.repeat(900_000)
const NOTICE_MS = 15_000
const NO_WAIT_THRESHOLD = 0.25

export const FAULTS: Readonly<Record<Exclude<FaultKind, MaintenanceKind>, Fault>> = {
  kill: async (context) => {
    await context.cluster.process(context.victim).crash()
    await context.lasting()
    await started(context, [context.victim])
  },
  'kill-all': async (context) => {
    const { cluster, victim, lasting } = context
    const others = cluster.members.map((member) => cluster.claim(member)).filter((member) => member !== null)
    const all = [victim, ...others]
    try {
      await Promise.all(all.map((member) => cluster.process(member).crash()))
      await lasting()
      await started(context, all)
    } finally {
      for (const member of others) cluster.release(member)
    }
  },
  stop: async ({ cluster, victim, lasting }) => {
    cluster.process(victim).signal('SIGSTOP')
    await lasting()
    cluster.process(victim).signal('SIGCONT')
  },
  restart: async (context) => {
    const { cluster, victim, lasting } = context
    await cluster.shutDown(victim)
    await lasting()
    await started(context, [victim])
  },
  partition: (context) =>
    injectLinkFault(context, [...linksFrom(context), ...linksTo(context)], { isCut: true, delayMs: 0 }),
  'one-way': (context) =>
    injectLinkFault(context, context.strength < 0.5 ? linksFrom(context) : linksTo(context), {
      isCut: true,
      delayMs: 0,
    }),
  'lost-link': (context) => {
    const { id: from } = context.victim
    const others = othersOf(context)
    const { id: to } = others[Math.floor(context.strength * others.length)] as Member
    return injectLinkFault(
      context,
      [
        { from, to },
        { from: to, to: from },
      ],
      { isCut: true, delayMs: 0 },
    )
  },
  'slow-links': (context) =>
    injectLinkFault(context, [...linksFrom(context), ...linksTo(context)], {
      isCut: false,
      delayMs: Math.ceil(context.strength * MAX_DELAY_MS),
    }),
  clock: async ({ cluster, victim, strength, lasting }) => {
    cluster.setClock(victim, Math.round((2 * strength - 1) * MAX_CLOCK_JUMP_MS))
    await lasting()
    cluster.setClock(victim, 0)
  },
  'full-disk': async (context) => {
    const { cluster, victim, lasting } = context
    const process = cluster.process(victim)
    const isSmall = cluster.disks.hasSmall(victim)
    // The node is expected to exit once it can no longer persist writes.
    process.isEnding = true
    if (isSmall) {
      cluster.disks.fill(victim)
      await writeUntilDiskFull(context)
    }
    // Also simulate ENOSPC, in case the disk isn't really full or no write has needed new space yet.
    process.order({ chaos: 'disk', isFull: true })
    await lasting()
    if (isSmall) cluster.disks.free(victim)
    await process.end('SIGKILL')
    await started(context, [victim])
  },
  transfer: async ({ cluster, victim }) => {
    await cluster.request(victim, 'POST', '/admin/transfer').catch(() => null)
  },
  snapshot: async ({ cluster, victim }) => {
    await cluster.request(victim, 'POST', '/admin/snapshot').catch(() => null)
  },
}

/**
 * Restarts the members. Usually waits until they are up; otherwise the next fault may hit while they read their logs.
 */
async function started({ cluster, strength }: FaultContext, members: readonly Member[]): Promise<void> {
  for (const member of members) cluster.start(member)
  if (strength > NO_WAIT_THRESHOLD) await Promise.all(members.map((member) => cluster.untilUp(member)))
}

async function injectLinkFault(
  { cluster, lasting }: FaultContext,
  links: readonly Link[],
  how: Omit<LinkFault, 'links'>,
): Promise<void> {
  const end = await cluster.network.injectFault({ links, ...how })
  await lasting()
  await end()
}

function othersOf({ cluster, victim }: FaultContext): readonly Member[] {
  return cluster.others(victim)
}

function linksFrom(context: FaultContext): readonly Link[] {
  return othersOf(context).map(({ id }) => ({ from: context.victim.id, to: id }))
}

function linksTo(context: FaultContext): readonly Link[] {
  return othersOf(context).map(({ id }) => ({ from: id, to: context.victim.id }))
}

/**
 * Writes large values until the victim exits. Log files are preallocated, so a node notices a full disk only when it
 * needs a new file.
 */
async function writeUntilDiskFull({ cluster, victim }: FaultContext): Promise<void> {
  const [other = victim] = cluster.others(victim)
  const endMs = performance.now() + NOTICE_MS
  const write = async (): Promise<void> => {
    while (performance.now() < endMs && !cluster.process(victim).hasExited) {
      await cluster.request(other, 'PUT', '/kv/big', { body: { value: BIG_VALUE }, forMs: 3_000 }).catch(() => null)
    }
  }
  await Promise.all([write(), write(), write()])
}
