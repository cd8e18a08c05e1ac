// Scenario: one state machine hangs in an otherwise healthy cluster. An affected leader keeps sending heartbeats and
// committing but never replies to clients, so another node must take over soon (thesis §3.10). A snapshot that never
// finishes must be abandoned, or the log grows forever.
import type { RaftError } from '../../../../dist/base/errors.js'
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { Caller } from '../../../../dist/testing/cluster/caller.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import { canMakeProgress } from '../../../../dist/testing/cluster/quorum-view.js'

/**
 * Deadline for a new leader, in election timeouts: ten to detect the stall, one more, and slack for failed leadership
 * transfers.
 */
const HUNG_TIMEOUTS = 40

/** Deadline for abandoning a hung snapshot, in ms: the 20 s timeout plus slack for a slow clock. */
const HUNG_SNAPSHOT_MS = 30_000

/** Client id for this scenario's call. */
const HUNG_CLIENT = -3

interface HungMachineOptions<Command, Result, SM extends StateMachine<Command, Result>> {
  readonly cluster: Cluster<Command, Result, SM>
  readonly caller: Caller<Command, Result, SM>
  readonly electionTimeoutMs: number
  readonly nextCommand: () => Command
  /** Makes apply and snapshot hang until the returned function is called. */
  readonly hang: (stateMachine: SM) => () => void
}

/** Fails the run if a leader stays leader while its state machine hangs. All faults must be healed first. */
export async function expectLeaderThatApplies<Command, Result, SM extends StateMachine<Command, Result>>(
  options: HungMachineOptions<Command, Result, SM>,
): Promise<void> {
  const { cluster, caller, electionTimeoutMs, nextCommand, hang } = options
  const { invariants, leader, soundIds } = cluster
  if (invariants.violation !== null || leader === null || leader.current === null) return
  const others = soundIds.filter((id) => id !== leader.id)
  if (!canMakeProgress(cluster, others)) return
  cluster.coverage.count('point.hungMachine')
  const release = hang(leader.current.stateMachine)
  const action = { type: 'propose', commands: [nextCommand()], asMany: false, input: 'hungMachine' } as const
  caller.call({ process: leader, client: HUNG_CLIENT, action, timeoutMs: electionTimeoutMs }, () => undefined)
  const boundMs = HUNG_TIMEOUTS * electionTimeoutMs
  const isReplaced = (): boolean => cluster.leader !== null && cluster.leader !== leader
  await cluster.run(cluster.nowMs + boundMs, isReplaced)
  release()
  if (isReplaced() || invariants.violation !== null) return
  invariants.fail('liveness', `no liveness: ${leader.id} leads although its state machine has hung for ${boundMs} ms`)
}

/** Fails the run if a node waits forever for a hung state machine's snapshot. All faults must be healed first. */
export async function expectSnapshotAbandoned<Command, Result, SM extends StateMachine<Command, Result>>({
  cluster,
  electionTimeoutMs,
  hang,
}: Pick<HungMachineOptions<Command, Result, SM>, 'cluster' | 'electionTimeoutMs' | 'hang'>): Promise<void> {
  const { invariants, leader, processes } = cluster
  const follower = processes.find((process) => process !== leader && process.isUp)
  if (invariants.violation !== null || follower === undefined || follower.current === null) return
  const release = hang(follower.current.stateMachine)
  let isOver = false
  const end = (): void => void (isOver = true)
  follower.current.node.takeSnapshot().then(end, (error: RaftError) => {
    cluster.coverage.count(`hungSnapshot.${error.code}`)
    end()
  })
  await cluster.run(cluster.nowMs + HUNG_SNAPSHOT_MS + 4 * electionTimeoutMs, () => isOver)
  release()
  if (isOver || invariants.violation !== null) return
  invariants.fail(
    'liveness',
    `no liveness: ${follower.id} has waited for a snapshot that hangs for ${HUNG_SNAPSHOT_MS} ms`,
  )
}
