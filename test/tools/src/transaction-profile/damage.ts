// Scenario: a value in one member's state is changed outside the log, under load. That member must be outvoted and
// stop, while no other does. Then an operator replaces it.
//
// Only a majority that has been compared before can outvote it. So the scenario begins in a healed cluster, and at most
// one voter crashes or is cut off.
import type { NodeId } from '../../../../dist/core/types.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { currentMembers } from '../../../../dist/testing/cluster/quorum-view.js'
import { healAll } from '../../../../dist/testing/liveness/liveness.js'
import { replaceWiped } from '../scenarios/replace-wiped.js'
import { Nemesis } from '../swarm/nemesis.js'
import { type Account, accountOf, ACCOUNTS, type BankState } from './bank.js'
import type { Clients } from './clients.js'
import { countAtCaller } from './fault-coverage.js'
import type { Fleet, Process, TransactionCluster } from './fleet.js'
import { type TransactionSettings, UNIT_MS } from './transaction-settings.js'

/** The time within which the damaged member must stop once the faults have ended: two periodic comparisons. */
const VERDICT_MS = 50 * UNIT_MS
/** The share of the runs that damage a value which no transaction replaces. */
const UNUSED_VALUE_RATIO = 0.2
/** The share of the runs in which a voter crashes or is cut off meanwhile. */
const OUTAGE_RATIO = 0.5
/** No account has this many transfers, so the wrong value never equals the right one. */
const WRONG_COUNT = 1_000_000

interface DamageScenario {
  readonly fleet: Fleet
  readonly clients: Clients
  readonly settings: TransactionSettings
  readonly random: SimulationRandom
}

/** Returns false if another member has installed the damaged one's snapshot, so the wrong value may have a majority. */
export async function damageAndReplace(scenario: DamageScenario): Promise<boolean> {
  const { fleet, clients, settings, random } = scenario
  const { cluster } = fleet
  const victim = pickVictim(scenario)
  if (victim === undefined) return true
  const nemesis = new Nemesis(cluster, { ...settings.nemesis, kinds: ['clog', 'transfer'] }, random.fork('nemesis'))
  const others = cluster.processes.filter((process) => process !== victim)
  const incarnations = new Map(others.map((process) => [process, process.current]))
  const hasSpread = (): boolean => others.some((process) => isDamaged(fleet, process))
  const hasStopped = (): boolean => victim.state === 'failed'
  cluster.setLinks(settings.links)
  clients.begin()
  await cluster.run(cluster.nowMs + random.between(0, UNIT_MS))
  damage(scenario, victim)
  nemesis.begin()
  await cluster.run(cluster.nowMs + random.between(0, UNIT_MS / 2), hasStopped)
  const endOutage = random.chance(OUTAGE_RATIO) && !hasStopped() ? beginOutage(cluster, random) : null
  await cluster.run(cluster.nowMs + random.between(0, 8 * UNIT_MS), () => hasStopped() || hasSpread())
  endOutage?.()
  await cluster.run(cluster.nowMs + 4 * UNIT_MS, () => hasStopped() || hasSpread())
  nemesis.end()
  clients.end()
  cluster.setLinks({ ...settings.links, lossRatio: 0, straggleRatio: 0 })
  const isRepaired = (): boolean => victim.isUp && !isDamaged(fleet, victim)
  await cluster.run(cluster.nowMs + VERDICT_MS, () => hasStopped() || isRepaired() || hasSpread())
  if (hasSpread()) {
    fleet.count('damage.excuse.spreadSnapshot')
    return false
  }
  if (hasStopped()) fleet.count(`damage.stopped.${settings.damaged}`)
  else if (isRepaired()) fleet.count('damage.repaired')
  else if (isSplit(fleet, victim, incarnations)) fleet.count('damage.excuse.split')
  else cluster.invariants.fail('change-is-contained', `${victim.id} still runs with a wrong value`)
  if (hasStopped() && !hasAnySkipped(fleet)) fleet.count('damage.noSkip')
  await replace(fleet, victim)
  return true
}

/** Returns undefined if the other voters would be no majority. */
function pickVictim({ fleet, settings, random }: DamageScenario): Process | undefined {
  const { cluster } = fleet
  const voters = votersOf(cluster)
  if (voters.length < 3) return undefined
  const isDue = (process: Process): boolean =>
    voters.includes(process.id) && (process === cluster.leader) === (settings.damaged === 'leader')
  return random.shuffle(cluster.processes).find(isDue)
}

function damage({ fleet, clients, random }: DamageScenario, victim: Process): void {
  const { cluster } = fleet
  const { invariants } = cluster
  const bank = random.pick(fleet.bankNames)
  const state = fleet.banksOf(victim).get(bank)?.state as BankState
  if (random.chance(UNUSED_VALUE_RATIO)) state.books.motto = 'waste'
  else accountOf(state, random.pick(ACCOUNTS)).debitCount += WRONG_COUNT
  fleet.damagedId = victim.id
  fleet.wasDamaged = true
  cluster.coverage.count('fault.damage')
  // States and results differ on purpose now. The final checks compare them once the member has been replaced.
  const fail = invariants.fail.bind(invariants)
  invariants.fail = (check, problem) => {
    if (check !== 'same-results' && check !== 'same-states') fail(check, problem)
  }
  const skippers = new Set<Process>()
  fleet.onApplied = (process) => {
    if (process !== victim && isDamaged(fleet, process)) {
      invariants.fail('change-is-contained', `effects have spread the wrong value of ${victim.id} to ${process.id}`)
    }
    if (skippers.has(process) || !fleet.hasSkipped(process)) return
    skippers.add(process)
    fleet.count(`damage.skippedBy.${process === victim ? 'damaged' : 'healthy'}`)
    countAtCaller(fleet, process.id, 'skip')
    // The verdict follows within a few round trips, and random calls and faults would rarely fall between the two.
    cluster.timeline.after(0, () => {
      if (process !== victim) clients.inquire(victim, bank)
      else if (random.chance(0.5)) cluster.inject({ type: 'transfer', node: 'leader' })
    })
  }
}

/** Crashes or cuts off one voter, and returns a function that ends this. */
function beginOutage(cluster: TransactionCluster, random: SimulationRandom): () => void {
  const node = random.pick(votersOf(cluster))
  if (random.chance(0.5)) {
    cluster.inject({ type: 'partition', groups: [[node], cluster.ids.filter((id) => id !== node)] })
    return () => cluster.inject({ type: 'heal' })
  }
  cluster.inject({ type: 'crash', node })
  return () => cluster.inject({ type: 'restart', node })
}

function votersOf(cluster: TransactionCluster): readonly NodeId[] {
  return currentMembers(cluster).members.flatMap(({ id, suffrage }) => (suffrage === 'voter' ? [id] : []))
}

/**
 * Whether the members rightly wait for an operator: without a skip, a restarted voter can't outvote an established one.
 * @param incarnations - those of the other processes at the time of the damage
 */
function isSplit(fleet: Fleet, victim: Process, incarnations: ReadonlyMap<Process, Process['current']>): boolean {
  const hasRestarted = incarnations.entries().some(([{ current }, before]) => current !== before)
  return hasRestarted && !hasAnySkipped(fleet) && victim.current?.node.status().divergence !== null
}

function hasAnySkipped(fleet: Fleet): boolean {
  return fleet.cluster.processes.some((process) => fleet.hasSkipped(process))
}

function isDamaged(fleet: Fleet, process: Process): boolean {
  const isWrong = ({ debitCount }: Account): boolean => debitCount >= WRONG_COUNT
  return fleet
    .banksOf(process)
    .values()
    .some(({ state: { books } }) => books.motto === 'waste' || books.accounts.values().some(isWrong))
}

async function replace(fleet: Fleet, victim: Process): Promise<void> {
  const { cluster } = fleet
  if (cluster.invariants.violation !== null) return
  victim.wipe()
  fleet.damagedId = null
  healAll(cluster)
  if (await replaceWiped(cluster, UNIT_MS)) fleet.count('damage.replaced')
}
