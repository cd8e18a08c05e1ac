// Checks on full snapshots and checkpoints (snapshots that omit the states on disk). A node must send only full
// snapshots, keep the log that follows a full snapshot for the receiving peer, and replace a full snapshot with a
// checkpoint once the full snapshot is no longer needed.
import type { CoreEvent, CoreView } from '../../../../dist/core/index.js'
import type { Message } from '../../../../dist/core/messages.js'
import type { LogIndex, NodeId } from '../../../../dist/core/types.js'
import { isRaftError, textOf } from '../../../../dist/base/errors.js'
import { BackupReader } from '../../../../dist/node/recovery/backup-reader.js'
import { FULL_SNAPSHOT_KEPT_TIMEOUTS } from '../../../../dist/node/snapshots/full-snapshots.js'
import { MAX_SNAPSHOT_RETRY_MS } from '../../../../dist/node/snapshots/snapshotter.js'
import type { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import { isMember } from '../../../../dist/testing/cluster/quorum-view.js'
import { omittedBy, ORIGINS } from '../../../../dist/testing/disk/states-on-disk.js'
import type { ChainMachine, ChainState } from '../swarm/chain-machine.js'
import { omittedOn } from './stored-states.js'
import type { VirtualStates } from './virtual-states.js'

type ChainCluster = Cluster<Uint8Array, ChainState, ChainMachine>
type Process = ChainCluster['processes'][number]

/** Extra time for writing the checkpoint, and for a slow clock, in election timeouts. */
const SLACK_TIMEOUTS = 6

/** Checks that a message doesn't carry a checkpoint. Called with each message that a node sends. */
export function checkSent({ invariants }: ChainCluster, from: NodeId, message: Message): void {
  if (message.type !== 'installSnapshot' || message.offset > 0 || omittedBy(message.chunk).length === 0) return
  invariants.fail('checkpoint-stays', `${from}: it sent its checkpoint of ${message.meta.lastIncludedIndex}`)
}

/** Streams a backup from a running node, and checks the backup. */
export function checkBackup(
  { invariants, history, coverage }: ChainCluster,
  process: Process,
  timeoutMs: number,
): void {
  const { id, current, isUp } = process
  if (current === null || !isUp) return
  const read = async (): Promise<void> => {
    const { knownIndex } = history
    const reader = new BackupReader(current.node.backup({ timeoutMs }))
    const { lastIncludedIndex: index } = (await reader.header()).meta
    const chunks: Uint8Array[] = []
    for await (const chunk of reader.chunks()) chunks.push(chunk)
    if (index < knownIndex) invariants.fail('stale-read', `${id}: its backup ends at ${index}, before ${knownIndex}`)
    if (omittedBy(Buffer.concat(chunks)).length > 0) {
      invariants.fail('checkpoint-stays', `${id}: its backup of ${index} is a checkpoint`)
    }
    coverage.count('state.backup.done')
  }
  const onError = (error: unknown): void => {
    if (isRaftError(error)) coverage.count(`state.backup.${error.code}`)
    else invariants.fail('call-error', `${id}: its backup failed with something that is no RaftError: ${textOf(error)}`)
  }
  current.gate.enter('call', () => void read().catch(onError))
}

/**
 * Checks that a node keeps the log entries after a full snapshot, so that a peer that receives the snapshot can catch
 * up. The node may drop the entries once they are larger than the snapshot.
 */
export class LogForPeersChecker {
  readonly #cluster: ChainCluster
  /** The last full snapshot that each node has written, keyed by the node's core. */
  readonly #full = new WeakMap<CoreView, { readonly index: LogIndex; readonly sizeBytes: number }>()

  constructor(cluster: ChainCluster) {
    this.#cluster = cluster
  }

  /** Called after each step of the core of a node that has states on disk. */
  onStep({ id, disk }: VirtualStates, event: CoreEvent, state: CoreView): void {
    if (event.type === 'snapshotInstalled') this.#full.delete(state)
    // Skip a node that has read a damaged log entry: its repair discards entries early, and they are of no use to a
    // peer.
    if (event.type !== 'snapshotTaken' || disk.isDamageRead) return
    const { invariants, coverage } = this.#cluster
    const { lastIncludedIndex: index, expendableIndex = 0 } = event
    const full = this.#full.get(state)
    const { latest } = disk.snapshots
    if (latest !== null && ORIGINS.get(latest)?.omitted.length === 0) {
      this.#full.set(state, { index, sizeBytes: latest.sizeBytes })
    }
    if (full === undefined || index <= full.index) return
    const since = invariants.committed.entries.slice(full.index, index)
    const bytes = since.reduce((sum, { entry }) => sum + entry.data.length, 0)
    if (bytes > full.sizeBytes) return
    if (expendableIndex <= full.index) return coverage.count('state.logKeptForPeer')
    const after = `only ${bytes} bytes follow its full snapshot of ${full.index}, which has ${full.sizeBytes}`
    invariants.fail('kept-for-others', `${id}: it gives up the log up to ${expendableIndex}, although ${after} (H58)`)
  }
}

/** Checks that no member of a healed and idle cluster keeps a full snapshot next to its states on disk. */
export async function expectCheckpoints(
  cluster: ChainCluster,
  states: ReadonlyMap<NodeId, VirtualStates>,
  electionTimeoutMs: number,
): Promise<void> {
  const holdsCopy = ({ id, disk, isUp }: Process): boolean => {
    if (!isUp || disk.snapshots.latestIndex === 0 || omittedOn(disk).length > 0) return false
    return (states.get(id)?.stored.size ?? 0) > 0 && isMember(cluster, id)
  }
  if (!cluster.processes.some(holdsCopy)) return
  // Allow for the retry delay if an earlier snapshot failed.
  const hasFailed = cluster.processes.some((process) => holdsCopy(process) && states.get(process.id)?.hasLostSnapshot)
  const withinMs =
    (FULL_SNAPSHOT_KEPT_TIMEOUTS + SLACK_TIMEOUTS) * electionTimeoutMs + (hasFailed ? MAX_SNAPSHOT_RETRY_MS : 0)
  await cluster.run(cluster.nowMs + withinMs, () => !cluster.processes.some(holdsCopy))
  const late = cluster.processes.find(holdsCopy)
  if (late === undefined) return cluster.coverage.count('state.copyReplaced')
  const problem = `it still holds the full snapshot of ${late.disk.snapshots.latestIndex} after ${withinMs} idle ms`
  cluster.invariants.fail('copy-is-replaced', `${late.id}: ${problem}`)
}
