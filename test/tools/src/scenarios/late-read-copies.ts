// Reproduces the stale read that etcd had until 2026 (etcd issue 20418) step by step (H65). A follower's read
// completes, but duplicates of its request and of the heartbeat responses that confirmed it stay in the network. The
// leader stalls and is replaced. It resumes and accepts a new read, and then the duplicates arrive. They must not
// confirm that read. Random faults almost never produce this sequence.
import type { Message } from '../../../../dist/core/messages.js'
import type { NodeId } from '../../../../dist/core/types.js'
import type { StateMachine } from '../../../../dist/interfaces/state-machine.js'
import type { CallerAction } from '../../../../dist/testing/cluster/caller.js'
import { canMakeProgress, isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import type { SimulatedProcess } from '../../../../dist/testing/cluster/simulated-process.js'
import { VirtualNetwork } from '../../../../dist/testing/world/virtual-network.js'
import { expectLiveness, healAll, type LivenessOptions } from '../../../../dist/testing/liveness/liveness.js'

/**
 * Length of the leader's stall, in election timeouts. Meanwhile the other nodes elect a new leader and commit a write.
 */
const PAUSE_TIMEOUTS = 12

/** Delay in ms that exceeds any message's latency on a fault-free link. */
const AFTER_REQUEST_MS = 3

/** Client id for this scenario's calls. */
const LATE_COPIES_CLIENT = -7

type Copy = readonly [from: NodeId, message: Message]

/**
 * Runs the scenario; the call checker detects any stale read. All faults must be healed first. Does nothing if there is
 * no quorum without the leader.
 */
export async function expectNoStaleReadFromDuplicates<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
): Promise<void> {
  const { cluster, electionTimeoutMs } = options
  await expectLiveness(options)
  const { invariants, leader, network } = cluster
  const others = cluster.soundIds.filter((id) => id !== leader?.id)
  const asker = cluster.processes.find(({ id, isUp }) => others.includes(id) && isUp && isMember(cluster, id))
  if (invariants.violation !== null || leader === null || asker === undefined || !canMakeProgress(cluster, others)) {
    return
  }
  const copies: Copy[] = []
  cluster.onArrival = (from, to, message) => {
    const isOfRead = message.type === 'readIndexRequest' || (copies.length > 0 && message.type === 'heartbeatResponse')
    if (to === leader.id && isOfRead) copies.push([from, message])
  }
  await read(options, asker)
  cluster.onArrival = null
  const pauseMs = PAUSE_TIMEOUTS * electionTimeoutMs
  const wakesAtMs = cluster.nowMs + pauseMs
  for (const [from, message] of copies) {
    network.clog(from, leader.id, pauseMs + electionTimeoutMs / 4 + (from === asker.id ? 0 : AFTER_REQUEST_MS))
    const sender = network.listenerAt(from)
    if (sender !== null) network.send(sender, { id: leader.id, address: VirtualNetwork.addressOf(leader.id) }, message)
  }
  network.partition([[leader.id], cluster.ids.filter((id) => id !== leader.id)])
  leader.pause(pauseMs, 'pause')
  await cluster.run(wakesAtMs - pauseMs / 2)
  await call(options, asker, options.nextWrite?.() ?? null)
  await cluster.run(wakesAtMs + 1)
  cluster.coverage.count('point.lateReadCopies')
  await read(options, leader)
  healAll(cluster)
  await expectLiveness(options)
}

function read<Command, Result, SM extends StateMachine<Command, Result>>(
  options: LivenessOptions<Command, Result, SM>,
  process: SimulatedProcess<Command, Result, SM>,
): Promise<void> {
  return call(options, process, { type: 'read', query: options.query, consistency: 'linearizable', input: 'copies' })
}

async function call<Command, Result, SM extends StateMachine<Command, Result>>(
  { cluster, caller, electionTimeoutMs }: LivenessOptions<Command, Result, SM>,
  process: SimulatedProcess<Command, Result, SM>,
  action: CallerAction<Command, SM> | null,
): Promise<void> {
  if (action === null || !process.isUp || process.isPaused) return
  let isOver = false
  caller.call({ process, client: LATE_COPIES_CLIENT, action, timeoutMs: electionTimeoutMs }, () => (isOver = true))
  await cluster.run(cluster.nowMs + 2 * electionTimeoutMs, () => isOver)
}
