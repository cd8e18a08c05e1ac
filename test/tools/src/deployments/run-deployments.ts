// One run of the `deployments` profile: a cluster is bootstrapped, processes join, leave and fail, and then the cluster
// must converge on its own. The `churn` profile does the same while each process uses locks, roles, jobs, a map and a
// queue.
import { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { Application } from '../cluster-profile/application.js'
import type { LayerCluster } from '../cluster-profile/recovery.js'
import type { LayerRunOptions } from '../cluster-profile/run-layer.js'
import { expectAgreement, stopAll } from '../../../../dist/testing/liveness/final-checks.js'
import { damageCoveredEntry } from './covered-damage.js'
import { DurabilityChecker } from './durability-checker.js'
import { emptyFounders } from './empty-founders.js'
import { excludeAndReadmit } from './exclusions.js'
import { FaultBudget } from './fault-budget.js'
import { Fleet } from './fleet.js'
import { DeploymentFaults } from './faults.js'
import { watchHang } from './hang-faults.js'
import { returnOldMembers } from './old-members.js'
import { Operator } from './operator.js'
import { greetFromEarlierCluster, meetSecondCluster } from './other-clusters.js'
import { isReady } from './pod.js'
import { ReadinessChecker } from './readiness-checker.js'
import { drawChurn, drawDeployments, GONE, LONG_GONE, type Operation } from './settings.js'
import { unsettled } from './settled.js'
import { SmallClusters } from './small-clusters.js'
import { loseAllInitialMembers } from './total-loss.js'
import { VotesChecker } from './votes-checker.js'
import { Writer } from './writer.js'

/**
 * Time allowed for convergence on top of the silence thresholds, as a multiple of `aliveMs`. Covers elections and the
 * backoff of a joining process.
 */
const SETTLING = 25
/** Time allowed for an upgrade, as a multiple of `aliveMs`. It waits six for a replaced process that may return. */
const UPGRADING = 8
/** The leader polls ten times per `aliveMs`, so after this fraction of `aliveMs` without a change, none is pending. */
const AT_REST = 0.25
/** Fraction of runs that stay idle until a new leader's grace period has passed. */
const LONG_REST_RATIO = 0.1
/** Fraction of runs that end with the loss of all initial members' disks. */
const TOTAL_LOSS_RATIO = 0.15
/**
 * Of the runs that don't end with a total loss, the fraction that end by wiping the initial members' disks while
 * processes that joined later survive.
 */
const EMPTY_FOUNDERS_RATIO = 0.25
/**
 * Of the runs that draw none of the final faults above, the fraction that end with a corrupt old log entry on the
 * leader.
 */
const COVERED_DAMAGE_RATIO = 0.15
/**
 * Of the runs that draw none of the final faults above, the fraction in which members of an abandoned cluster return
 * and meet a new cluster.
 */
const OLD_MEMBERS_RATIO = 0.2
/** Fraction of runs in which a node of an earlier cluster contacts an initial member during the bootstrap. */
const BYSTANDER_RATIO = 0.1

/** Runs one seed, and returns the cluster with the checkers' findings. */
export async function runDeployments(seed: bigint, options: LayerRunOptions): Promise<LayerCluster> {
  const random = new SimulationRandom(seed)
  return run(new Fleet(drawDeployments(random.fork('deployments')), random, options), random)
}

/** Runs one seed of the profile `churn`. */
export async function runChurn(seed: bigint, options: LayerRunOptions): Promise<LayerCluster> {
  const random = new SimulationRandom(seed)
  const { hasQueue, upgrades, ...settings } = drawChurn(random.fork('churn'))
  const fleet = new Fleet(settings, random, options)
  const times = { aliveMs: settings.aliveMs, electionTimeoutMs: settings.shape.options.electionTimeoutMs }
  fleet.application = new Application(fleet.cluster, { ...times, random, hasQueue, replace: null })
  if (upgrades) fleet.programVersion = 1
  const cluster = await run(fleet, random)
  if (upgrades && (fleet.configuration.stateVersion ?? 1) > 1) cluster.coverage.count('churn.upgraded')
  return cluster
}

async function run(fleet: Fleet, random: SimulationRandom): Promise<LayerCluster> {
  const beginsOnOldVersion = fleet.programVersion !== undefined
  await bootstrapFleet(fleet, random.fork('bystander'))
  const checker = new VotesChecker(fleet)
  const readiness = new ReadinessChecker(fleet)
  const durability = new DurabilityChecker(fleet)
  fleet.onConfirmed = (index) => durability.check(index)
  fleet.onEvent = () => {
    checker.look()
    readiness.check()
  }
  const writer = new Writer(fleet, random.fork('writer'))
  writer.begin()
  await operate(fleet, checker, random.fork('operations'))
  fleet.recordEvent('world', 'settle')
  await settle(fleet)
  await expectRest(fleet, checker, random.fork('rest'))
  if (beginsOnOldVersion) await fleet.poll(UPGRADING, () => (fleet.configuration.stateVersion ?? 1) > 1)
  writer.end()
  await expectApplication(fleet, checker)
  await expectService(fleet, writer)
  checker.finish()
  fleet.onConfirmed = () => {}
  if (!fleet.hasFailed) await injectFinalFault(fleet, random.fork('loss'))
  await stopAll(fleet.cluster)
  return fleet.cluster
}

/** Ends some runs with a fault that is too severe for the checks of the earlier phases. */
async function injectFinalFault(fleet: Fleet, random: SimulationRandom): Promise<void> {
  if (random.chance(TOTAL_LOSS_RATIO)) await loseAllInitialMembers(fleet, random)
  else if (random.chance(EMPTY_FOUNDERS_RATIO)) await emptyFounders(fleet, random)
  else if (random.chance(COVERED_DAMAGE_RATIO)) await damageCoveredEntry(fleet, random)
  else if (random.chance(OLD_MEMBERS_RATIO)) await returnOldMembers(fleet, random)
  else await meetSecondCluster(fleet, random)
}

async function bootstrapFleet(fleet: Fleet, random: SimulationRandom): Promise<void> {
  while (fleet.pods.size < fleet.settings.shape.voters) await fleet.add('may')
  // Never contact the first member: if it learns of an earlier cluster, it correctly refuses to create a new cluster.
  if (fleet.pods.size > 1 && random.chance(BYSTANDER_RATIO)) {
    await fleet.run(1, () => greetFromEarlierCluster(fleet, `n${fleet.pods.size}`))
    fleet.cluster.coverage.count('deployments.bystander')
  }
  if (await fleet.poll(SETTLING, () => unsettled(fleet) === null && fleet.running.every(isReady))) return
  fleet.cluster.invariants.fail('liveness', `no liveness: the founders are not ready: ${unsettled(fleet)}`)
}

async function operate(fleet: Fleet, checker: VotesChecker, random: SimulationRandom): Promise<void> {
  const allowance = new FaultBudget(fleet, random.fork('allowance'))
  const operator = new Operator(fleet, { allowance, checker, random })
  const deploymentFaults = new DeploymentFaults(fleet, allowance, random)
  const small = new SmallClusters(fleet, operator, random)
  const whenCalm = async (act: () => Promise<void>): Promise<void> => {
    if (await fleet.poll(1, () => deploymentFaults.areOver && allowance.isCalm && fleet.running.every(isReady))) {
      await act()
    }
  }
  const acts: Readonly<Record<Operation, () => Promise<void>>> = {
    oneMore: () => operator.roll('oneMore'),
    oneLess: () => operator.roll('oneLess'),
    restartEach: () => operator.roll('restartEach'),
    newFirst: () => operator.replace('newFirst'),
    allAtOnce: () => operator.replace('allAtOnce'),
    calledOff: () => operator.abortRollout(),
    hungPod: () => operator.rollPast((pod) => deploymentFaults.isolate('pause', pod)),
    scaleUp: () => operator.scaleUp(),
    scaleDown: () => operator.scaleDown(),
    leave: () => operator.leave(),
    outage: () => operator.outage(),
    kill: () => deploymentFaults.kill(),
    cut: () => deploymentFaults.isolate('cut'),
    pause: () => deploymentFaults.isolate('pause'),
    lostDisk: () => deploymentFaults.loseDisk(),
    oldDisk: () => deploymentFaults.rollBackDisk(),
    damagedDisk: () => deploymentFaults.damageDisk(),
    copiedDisk: () => deploymentFaults.startClone(),
    hungDisk: () => deploymentFaults.isolate('hungDisk'),
    hungApply: () => deploymentFaults.isolate('hungApply'),
    watchedHang: () => whenCalm(() => watchHang(fleet, allowance, random)),
    zoneOutage: () => deploymentFaults.loseZone(),
    exclude: () => whenCalm(() => excludeAndReadmit(fleet, allowance, random)),
    grow: () => whenCalm(() => small.grow()),
    replaceSmall: () => whenCalm(() => small.replace()),
    restartSmall: () => whenCalm(() => small.restart()),
    failedRollout: () => whenCalm(() => small.failRollout()),
    restartInOutage: () => whenCalm(() => operator.restartInOutage()),
    misconfigure: () => whenCalm(() => operator.misconfigure()),
    shrink: () => whenCalm(() => small.shrink()),
  }
  await operator.scaleUp(fleet.settings.joiners)
  deploymentFaults.copyDisks()
  fleet.programVersion = undefined
  for (const operation of fleet.settings.operations) {
    await fleet.run(random.between(0, random.pick([0.05, 0.5])))
    if (fleet.hasFailed) return
    fleet.recordEvent('world', operation)
    await acts[operation]()
  }
  await fleet.run(LONG_GONE + SETTLING, () => deploymentFaults.areOver)
}

async function settle(fleet: Fleet): Promise<void> {
  const { cluster, settings } = fleet
  const within = Math.max(settings.patience, GONE) + SETTLING
  const isAtRest = (): boolean => {
    const changedAtMs = cluster.invariants.committed.at(
      cluster.invariants.configurations.newest?.index ?? 0,
    )?.committedAtMs
    const heardAt = fleet.running.map(({ heardAtMs }) => heardAtMs ?? cluster.nowMs)
    // A new leader can't choose the voters until the non-voters have responded, so wait from the election too.
    const lastMs = Math.max(changedAtMs ?? 0, fleet.electedAtMs, ...heardAt)
    return cluster.nowMs - lastMs >= AT_REST * settings.aliveMs
  }
  if (await fleet.poll(within, () => isAtRest() && unsettled(fleet) === null)) return
  const problem = unsettled(fleet) ?? 'the members still change'
  cluster.invariants.fail('votes-settle', `${within} times aliveMs after the last fault: ${problem}`)
}

/**
 * Transfers leadership and expects no membership change: a new leader with the same information must choose the same
 * voters.
 */
async function expectRest(fleet: Fleet, checker: VotesChecker, random: SimulationRandom): Promise<void> {
  checker.isQuiet = true
  fleet.recordEvent('world', 'rest')
  const others = fleet.running.filter((pod) => fleet.votes(pod) && pod.id !== fleet.cluster.leader?.id)
  if (others.length > 0) fleet.cluster.inject({ type: 'transfer', node: 'leader', to: random.pick(others).id })
  await fleet.run(random.chance(LONG_REST_RATIO) ? random.pick([1.2, 1.2, GONE + 0.2]) : 0.2)
}

async function expectApplication({ application, running }: Fleet, checker: VotesChecker): Promise<void> {
  if (application === null) return
  // This can take long enough for the leader to give up on a silent voter.
  checker.isQuiet = false
  application.end()
  const ids = running.map(({ id }) => id)
  await application.expectService(ids, 'the members had settled')
}

/** Checks that each process can write and has all acknowledged writes. */
async function expectService(fleet: Fleet, writer: Writer): Promise<void> {
  const { cluster, settings } = fleet
  const waiting = new Set(fleet.running)
  for (const pod of waiting) void writer.write(pod).then((isWritten) => isWritten && waiting.delete(pod))
  if (!(await fleet.run(SETTLING, () => waiting.size === 0))) {
    cluster.invariants.fail(
      'liveness',
      `no liveness: ${[...waiting].map(({ id }) => id).join()} can't write at the end`,
    )
  }
  await expectAgreement(cluster, { withinMs: SETTLING * settings.aliveMs, query: (machine) => machine.digest() })
  writer.check()
}
