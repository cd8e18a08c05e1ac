// Checks that the cluster recovers once the faults end. Within ten election timeouts every healed node must accept
// writes and serve linearizable reads, with few leader changes. First only a random quorum is healed, then all nodes.
import type { NodeId } from '../../core/types.js'
import type { Caller, CallerAction } from '../cluster/caller.js'
import type { Cluster } from '../cluster/cluster.js'
import type { CallRecord } from '../checkers/history.js'
import type { SimulatedProcess } from '../cluster/simulated-process.js'
import type { StateMachine } from '../../interfaces/state-machine.js'
import { canMakeProgress, isMember, memoizeUntilChange } from '../cluster/quorum-view.js'
import { HEALTHY_LINKS } from '../world/link-faults.js'

/** The recovery targets that a cluster must meet after the faults. */
interface RecoveryTargets {
  /** Number of election timeouts within which healed nodes must serve calls. */
  readonly timeouts: number
  /** Number of writes, and of reads, that each healed node must complete in that time. */
  readonly callsPerNode: number
  /** Timeout of each call, in election timeouts. A failed call is retried. */
  readonly callTimeouts: number
  /** Maximum number of leader changes during recovery. */
  readonly maxLeaderChanges: number
}

/** Targets for healthy disks and links. */
const HEALTHY_TARGETS: RecoveryTargets = { timeouts: 10, callsPerNode: 3, callTimeouts: 2, maxLeaderChanges: 2 }

/** Client number used for the liveness calls. */
const LIVENESS_CLIENT = -1

/** Narrows what a membership change excuses. The project's own profiles use it; `simulate` doesn't. */
export interface Excuses {
  /** Returns whether these nodes needn't serve, given that a configuration has no quorum among them. */
  mayLackQuorum(nodes: readonly NodeId[]): boolean
  /** Returns how many leader changes the membership changes so far can explain. */
  leaderChanges(): number
}

export interface LivenessOptions<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly cluster: Cluster<Command, Result, SM>
  readonly caller: Caller<Command, Result, SM>
  readonly electionTimeoutMs: number
  /** Creates the next write. Null to skip writes, so that only the workload modifies the user's state machine. */
  readonly nextWrite: (() => CallerAction<Command, SM>) | null
  readonly query: (stateMachine: SM) => unknown
  /** The nodes that must serve. @defaultValue all */
  readonly nodes?: readonly NodeId[] | undefined
  /** The recovery targets that the cluster must meet. @defaultValue the targets for healthy disks */
  readonly pace?: RecoveryTargets | undefined
  /** @defaultValue any lack of a quorum, and a leader change whenever a node's configuration changes */
  readonly excuses?: Excuses | undefined
}

/** Clears every fault: makes all links and disks healthy, and gets every process running. */
export function healAll<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
): void {
  cluster.network.heal()
  cluster.setLinks(HEALTHY_LINKS)
  for (const process of cluster.processes) heal(process)
}

/** Gets the process running on a healthy disk, whatever state it was in. */
export function heal<Command, Result, SM extends StateMachine<Command, Result>>(
  process: SimulatedProcess<Command, Result, SM>,
): void {
  process.disk.calm()
  process.crashAfter(Number.POSITIVE_INFINITY)
  process.resume()
  const isLeaving = process.state === 'failed' || process.state === 'stopping'
  if (process.isDiskBroken || isLeaving) process.crash()
  process.start()
}

/** Runs until every healed node serves calls, or else reports a violation. */
export async function expectLiveness<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
): Promise<void> {
  const { cluster, electionTimeoutMs, nextWrite, query, pace = HEALTHY_TARGETS } = options
  const { invariants } = cluster
  const boundMs = pace.timeouts * electionTimeoutMs + catchUpMs(cluster)
  const read: CallerAction<Command, SM> = { type: 'read', query, consistency: 'linearizable', input: 'liveness' }
  const write = (): CallerAction<Command, SM> | null => nextWrite?.() ?? null
  const calls = (): (CallerAction<Command, SM> | null)[] => {
    return Array.from({ length: 2 * pace.callsPerNode }, (_, at) => (at % 2 === 0 ? write() : read))
  }
  // Count leaders only from the highest current term on: delayed votes may still elect a leader for an earlier term.
  const term = Math.max(0, ...cluster.processes.map(({ current }) => current?.observer.state?.currentTerm ?? 0))
  const leadersBefore = invariants.leadersFrom(term)
  const excusedChanges = (): number => options.excuses?.leaderChanges() ?? invariants.configurations.version
  const excusedBefore = excusedChanges()
  await everyNodeServes(options, { what: 'its writes and linearizable reads', boundMs, actions: calls() })
  if (invariants.violation !== null) return
  const changes = invariants.leadersFrom(term) - leadersBefore
  // Allow one extra leader change per configuration change, because a removed leader transfers leadership.
  const reconfigured = excusedChanges() - excusedBefore
  // Allow one requested leadership transfer per node. A node may mistake an injected fault for a snapshot that blocked
  // its event loop, and transfer leadership before its next snapshot. That snapshot shows the node that its snapshots
  // don't block.
  const requested = invariants.transfers.requestersFrom(term + leadersBefore)
  if (changes > pace.maxLeaderChanges + reconfigured + requested) {
    invariants.fail('leader-changes', `no liveness: ${changes} changes of leader while nothing new went wrong`) // H14
  }
  const known = cluster.history.knownIndex
  const catchUp: CallerAction<Command, SM> = { ...read, consistency: 'local', minIndex: known }
  await everyNodeServes(options, { what: `a local read at ${known}`, boundMs, actions: [catchUp] })
}

/** Upper bound on the round trip of one range of entries, with healthy links and disks. */
const MS_PER_RANGE = 6

/** Returns an upper bound on the time to replicate the whole log, range by range, to an empty node. */
function catchUpMs<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
): number {
  const entries = Math.max(...cluster.processes.map(({ disk }) => disk.lastIndex))
  return MS_PER_RANGE * Math.ceil(entries / cluster.appendEntries)
}

/** Number of election timeouts within which a membership change must finish when all nodes are running. */
const SETTLE_TIMEOUTS = 40

/**
 * Checks that, with all nodes healed and no new requests, every node in the bootstrap list gets added, and any pending
 * membership change finishes without leaving a joint configuration.
 */
export async function expectSettledMembership<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  electionTimeoutMs: number,
): Promise<void> {
  await expectBootstrapped(cluster, electionTimeoutMs)
  if (!cluster.changes.wereRequested) return
  const isSettled = (): boolean => {
    const held = cluster.leader?.current?.observer
    const inForce = held?.configuration ?? null
    return inForce !== null && inForce.configuration.votersOutgoing.length === 0 && held?.isChanging === false
  }
  await cluster.run(cluster.nowMs + SETTLE_TIMEOUTS * electionTimeoutMs, isSettled)
  // A membership change may be stuck for good reason: its quorum may require a node that has since lost its disk.
  if (isSettled() || !canMakeProgress(cluster, cluster.soundIds)) return
  const states = cluster.processes.map(describe).join(', ')
  cluster.invariants.fail('liveness', `no liveness: a change of the membership does not end: ${states}`)
}

/** Checks that the bootstrap node adds every listed node, however often it crashed along the way. */
async function expectBootstrapped<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  electionTimeoutMs: number,
): Promise<void> {
  if (cluster.wasBootstrapped || !cluster.canBootstrap(cluster.soundIds)) return
  await cluster.run(cluster.nowMs + SETTLE_TIMEOUTS * electionTimeoutMs, () => cluster.wasBootstrapped)
  if (!cluster.wasBootstrapped) {
    cluster.invariants.fail('liveness', 'no liveness: some of the first members were never brought in')
  }
}

interface Expectation<Command, SM> {
  readonly what: string
  readonly boundMs: number
  /** The calls that each node must complete, in sequence. Failed calls are retried, and null items are skipped. */
  readonly actions: readonly (CallerAction<Command, SM> | null)[]
}

async function everyNodeServes<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
  { what, boundMs, actions }: Expectation<Command, SM>,
): Promise<void> {
  const { cluster, excuses, nodes = cluster.soundIds } = options
  // Start the time limit only once all delayed messages have been delivered. They still arrive after the faults have
  // ended, even over a link that is now cut, and make a lost leader or quorum appear alive.
  const untilMs = cluster.network.clearAtMs + boundMs
  const waiting = new Set(nodes)
  let isOver = false
  for (const process of cluster.processes) {
    if (waiting.has(process.id)) {
      serve(options, process, actions, { onServed: () => waiting.delete(process.id), isOver: () => isOver })
    }
  }
  const members = memoizeUntilChange(cluster, () => nodes.filter((id) => isMember(cluster, id)))
  // Stop waiting if the healed nodes no longer form a quorum, because a pending membership change may have added nodes
  // that stay broken.
  const isExcused = memoizeUntilChange(
    cluster,
    () => !canMakeProgress(cluster, nodes) && (excuses?.mayLackQuorum(nodes) ?? true),
  )
  const isDone = (): boolean => !members().some((id) => waiting.has(id)) || isExcused()
  await cluster.run(untilMs, isDone)
  isOver = true
  if (isExcused()) cluster.coverage.count('liveness.needsOthers')
  if (isDone()) return
  const states = cluster.processes.map(describe).join(', ')
  cluster.invariants.fail(
    'liveness',
    `no liveness: ${Math.round(boundMs)} ms after ${[...nodes].join(', ')} were healed, ${[...waiting].join(', ')} did not serve ${what}: ${states}`,
  )
}

/** Retries the actions on one node until each has succeeded once. */
function serve<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
  process: SimulatedProcess<Command, Result, SM>,
  actions: readonly (CallerAction<Command, SM> | null)[],
  { onServed, isOver }: { readonly onServed: () => void; readonly isOver: () => boolean },
): void {
  const { cluster, caller, electionTimeoutMs, pace = HEALTHY_TARGETS } = options
  let step = 0
  const attempt = (): void => {
    if (isOver()) return
    const action = actions[step]
    if (action === undefined) return onServed()
    if (action === null) return next()
    const isReady = process.isUp && !process.isPaused
    if (!isReady) return again()
    caller.call({ process, client: LIVENESS_CLIENT, action, timeoutMs: pace.callTimeouts * electionTimeoutMs }, onEnd)
  }
  const onEnd = (record: CallRecord): void => (record.outcome === 'ok' ? next() : again())
  const next = (): void => {
    step += 1
    attempt()
  }
  const again = (): void => void cluster.timeline.after(electionTimeoutMs / 10, attempt)
  attempt()
}

function describe<Command, Result, SM extends StateMachine<Command, Result>>(
  process: SimulatedProcess<Command, Result, SM>,
): string {
  const state = process.current?.observer.state
  if (state === undefined || state === null) return `${process.id} ${process.state}`
  const { role, currentTerm, commitIndex, lastApplied, lastIndex } = state
  return `${process.id} ${process.state} ${role} term ${currentTerm} applied ${lastApplied} commit ${commitIndex} last ${lastIndex}`
}
