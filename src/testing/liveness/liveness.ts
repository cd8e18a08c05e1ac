// After the faults the cluster must work again. Within ten election timeouts every healed node accepts writes and answers
// linearizable reads, and leadership hardly moves. First only a random quorum is healed, then all nodes.
import type { NodeId } from '../../core/types.js'
import type { Caller, CallerAction } from '../cluster/caller.js'
import type { Cluster } from '../cluster/cluster.js'
import type { CallRecord } from '../checkers/history.js'
import type { SimulatedProcess } from '../cluster/simulated-process.js'
import type { StateMachine } from '../../interfaces/state-machine.js'
import { canGoOn, isMember, whileUnchanged } from '../cluster/quorum-view.js'
import { CALM_LINKS } from '../world/link-faults.js'

/** What a cluster must do after the faults. */
interface LivenessPace {
  /** Election timeouts within which healed nodes must serve. */
  readonly timeouts: number
  /** Number of writes, and of reads, that each healed node must answer in that time. */
  readonly callsPerNode: number
  /** Deadline of each call, in election timeouts. A failed call is repeated. */
  readonly callTimeouts: number
  /** Maximum number of changes of leader meanwhile. */
  readonly maxLeaderChanges: number
}

/** For calm disks and links. */
const CALM_PACE: LivenessPace = { timeouts: 10, callsPerNode: 3, callTimeouts: 2, maxLeaderChanges: 2 }

/** For disks on which each write takes longer than an election timeout, on all nodes and permanently (H125). */
export const SLOW_DISKS_PACE: LivenessPace = { timeouts: 100, callsPerNode: 1, callTimeouts: 30, maxLeaderChanges: 6 }

/** Client number of these calls. */
const LIVENESS_CLIENT = -1

export interface LivenessOptions<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly cluster: Cluster<Command, Result, SM>
  readonly caller: Caller<Command, Result, SM>
  readonly electionTimeoutMs: number
  /** The next write. Null for none, so that only the workload changes the user's state machine. */
  readonly nextWrite: (() => CallerAction<Command, SM>) | null
  readonly query: (stateMachine: SM) => unknown
  /** The nodes that must serve. @defaultValue all */
  readonly nodes?: readonly NodeId[] | undefined
  /** @defaultValue the pace for calm disks */
  readonly pace?: LivenessPace | undefined
}

/** Ends every fault: all links and disks are calm, and every process runs. */
export function healAll<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
): void {
  cluster.network.heal()
  cluster.setLinks(CALM_LINKS)
  for (const process of cluster.processes) heal(process)
}

/** Lets the process run with a calm disk, whatever its state. */
export function heal<Command, Result, SM extends StateMachine<Command, Result>>(
  process: SimulatedProcess<Command, Result, SM>,
): void {
  process.disk.calm()
  process.crashAfter(Number.POSITIVE_INFINITY)
  process.resume()
  const isOnItsWayOut = process.state === 'failed' || process.state === 'stopping'
  if (process.isDiskBroken || isOnItsWayOut) process.crash()
  process.start()
}

/** Runs until every healed node serves, or fails the run. */
export async function expectLiveness<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
): Promise<void> {
  const { cluster, electionTimeoutMs, nextWrite, query, pace = CALM_PACE } = options
  const { invariants } = cluster
  const boundMs = pace.timeouts * electionTimeoutMs + catchUpMs(cluster)
  const read: CallerAction<Command, SM> = { type: 'read', query, consistency: 'linearizable', input: 'liveness' }
  const write = (): CallerAction<Command, SM> | null => nextWrite?.() ?? null
  const calls = (): (CallerAction<Command, SM> | null)[] => {
    return Array.from({ length: 2 * pace.callsPerNode }, (_, at) => (at % 2 === 0 ? write() : read))
  }
  const [leadersBefore, configurationsBefore] = [invariants.leaderChanges, invariants.configurations.version]
  await everyNodeServes(options, { what: 'its writes and linearizable reads', boundMs, actions: calls() })
  if (invariants.violation !== null) return
  const changes = invariants.leaderChanges - leadersBefore
  // A leader that isn't in the configuration any more hands over.
  const reconfigured = invariants.configurations.version - configurationsBefore
  if (changes > pace.maxLeaderChanges + reconfigured)
    invariants.fail('leader-changes', `no liveness: ${changes} changes of leader while nothing new went wrong (H14)`)
  const known = cluster.history.knownIndex
  const catchUp: CallerAction<Command, SM> = { ...read, consistency: 'local', minIndex: known }
  await everyNodeServes(options, { what: `a local read at ${known}`, boundMs, actions: [catchUp] })
}

/** Longer than one range of entries and its answer take with calm links and disks. */
const MS_PER_RANGE = 6

/** Longest time to send the whole log, range by range, to a node that holds none of it. */
function catchUpMs<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
): number {
  const entries = Math.max(...cluster.processes.map(({ disk }) => disk.lastIndex))
  return MS_PER_RANGE * Math.ceil(entries / cluster.appendEntries)
}

/** Election timeouts within which a membership change must end when all nodes run. */
const SETTLE_TIMEOUTS = 40

/**
 * With all nodes healed and no new requests, every listed node must have been added, and an open membership change must
 * end and leave no joint configuration.
 */
export async function expectSettledMembership<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  electionTimeoutMs: number,
): Promise<void> {
  await expectFounded(cluster, electionTimeoutMs)
  if (!cluster.changes.wereAsked) return
  const isSettled = (): boolean => {
    const held = cluster.leader?.current?.witness
    const inForce = held?.configuration ?? null
    return inForce !== null && inForce.configuration.votersOutgoing.length === 0 && held?.isChanging === false
  }
  await cluster.run(cluster.nowMs + SETTLE_TIMEOUTS * electionTimeoutMs, isSettled)
  // A change that was appended before a disk was lost may need the node with that disk. Then nothing can be committed.
  if (isSettled() || !canGoOn(cluster, cluster.soundIds)) return
  const states = cluster.processes.map(describe).join(', ')
  cluster.invariants.fail('liveness', `no liveness: a change of the membership does not end: ${states}`)
}

/** The founder adds every listed node, however often it died meanwhile. */
async function expectFounded<Command, Result, SM extends StateMachine<Command, Result>>(
  cluster: Cluster<Command, Result, SM>,
  electionTimeoutMs: number,
): Promise<void> {
  if (cluster.wasFounded || !cluster.canFound(cluster.soundIds)) return
  await cluster.run(cluster.nowMs + SETTLE_TIMEOUTS * electionTimeoutMs, () => cluster.wasFounded)
  if (!cluster.wasFounded)
    cluster.invariants.fail('liveness', 'no liveness: some of the first members were never brought in')
}

interface Expectation<Command, SM> {
  readonly what: string
  readonly boundMs: number
  /** The calls that each node must answer, one after the other. A failed one is repeated. Null is left out. */
  readonly actions: readonly (CallerAction<Command, SM> | null)[]
}

async function everyNodeServes<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
  { what, boundMs, actions }: Expectation<Command, SM>,
): Promise<void> {
  const { cluster, nodes = cluster.soundIds } = options
  // A link that was clogged when it was healed is free only then.
  const untilMs = cluster.network.clearAtMs + boundMs
  const waiting = new Set(nodes)
  let isOver = false
  for (const process of cluster.processes) {
    if (waiting.has(process.id))
      serve(options, process, actions, { onServed: () => waiting.delete(process.id), isOver: () => isOver })
  }
  const members = whileUnchanged(cluster, () => nodes.filter((id) => isMember(cluster, id)))
  // A change that was under way may have added nodes that stay broken. Then these nodes alone can't work.
  const suffice = whileUnchanged(cluster, () => canGoOn(cluster, nodes))
  const isDone = (): boolean => !members().some((id) => waiting.has(id)) || !suffice()
  await cluster.run(untilMs, isDone)
  isOver = true
  if (!suffice()) cluster.coverage.count('liveness.needsOthers')
  if (isDone()) return
  const states = cluster.processes.map(describe).join(', ')
  cluster.invariants.fail(
    'liveness',
    `no liveness: ${Math.round(boundMs)} ms after ${[...nodes].join(', ')} were healed, ${[...waiting].join(', ')} did not serve ${what}: ${states}`,
  )
}

/** Attempts on one node until each action succeeded once. */
function serve<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
  process: SimulatedProcess<Command, Result, SM>,
  actions: readonly (CallerAction<Command, SM> | null)[],
  { onServed, isOver }: { readonly onServed: () => void; readonly isOver: () => boolean },
): void {
  const { cluster, caller, electionTimeoutMs, pace = CALM_PACE } = options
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
  const state = process.current?.witness.state
  if (state === undefined || state === null) return `${process.id} ${process.state}`
  const { role, currentTerm, commitIndex, lastApplied, lastIndex } = state
  return `${process.id} ${process.state} ${role} term ${currentTerm} applied ${lastApplied} commit ${commitIndex} last ${lastIndex}`
}
