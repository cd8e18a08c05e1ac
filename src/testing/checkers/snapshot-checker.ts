// Compares every snapshot of a simulated cluster with the committed log (§7). A snapshot must contain exactly the
// entries applied up to its index, its metadata must match the log, and snapshots at the same index must be equal on
// all nodes. A log may discard only entries that a durable snapshot covers.
import { isDeepStrictEqual } from 'node:util'
import type { CoreView } from '../../core/state.js'
import type { LogIndex, NodeId } from '../../core/types.js'
import type { StoredSnapshot } from '../../interfaces/snapshot-store.js'
import type { SnapshotContext, SnapshotMeta } from '../../interfaces/state-machine.js'
import { ignore, isThenable } from '../../base/promises.js'
import { hex } from '../../stores/snapshot-rules.js'
import { ORIGINS } from '../disk/states-on-disk.js'
import { printSorted } from '../states/difference.js'
import { BYTES_ADVICE } from '../states/snapshot-difference.js'
import type { Check } from './checks.js'
import type { CheckerContext } from './committed-log.js'

/** For each log index, the digest of the snapshot taken there, and the node that first reported that digest. */
type Contents = Map<LogIndex, { readonly digest: string; readonly by: NodeId }>

/** Checks the snapshots of one simulation. */
export class SnapshotChecker {
  /** Calls the user's option `digest` with a node's state machine; null without that option. */
  userDigestOf: ((id: NodeId) => unknown) | null = null
  readonly #context: CheckerContext
  /**
   * Digests of the first snapshot taken at each index. Snapshots that omit different states on disk are tracked
   * separately.
   */
  readonly #contents = new Map<string, Contents>()
  /** Digests of only the state machine's data in the first snapshot taken at each index. */
  readonly #states: Contents = new Map()
  /** The distinct values of the option `digest` on the nodes that took a snapshot at each index. */
  readonly #userDigests = new Map<LogIndex, Set<string>>()

  constructor(context: CheckerContext) {
    this.#context = context
  }

  /**
   * Called when a state machine is asked for a snapshot. `lastApplied` is the index of the last command it received
   * (H51, H52).
   */
  checkRequest(id: NodeId, lastApplied: LogIndex, { index, term }: SnapshotContext): void {
    const { committed } = this.#context
    this.#recordUserDigest(id, index)
    if (index < lastApplied) {
      return this.#fail(
        'snapshot-place',
        `${id}: a snapshot of ${index} was asked of a state that holds ${lastApplied}`,
      )
    }
    for (let skipped = lastApplied + 1; skipped <= index; skipped++) {
      if (committed.at(skipped)?.entry.type !== 'command') continue
      return this.#fail('snapshot-place', `${id}: a snapshot of ${index} was asked before ${skipped} was applied`)
    }
    if (committed.at(index)?.entry.term !== term) {
      this.#fail('snapshot-place', `${id}: a snapshot of ${index} in term ${term} was asked, which is not committed`)
    }
  }

  /** Called when a snapshot has become durable. */
  stored(id: NodeId, snapshot: StoredSnapshot): void {
    const { meta, digest } = snapshot
    const problem = this.#problemOf(meta)
    if (problem !== null) this.#fail('snapshot-place', `${id}: its snapshot of ${meta.lastIncludedIndex} ${problem}`)
    const omitted = ORIGINS.get(snapshot)?.omitted.join() ?? ''
    const contents = this.#contents.getOrInsert(omitted, new Map())
    this.#compare(contents, id, { index: meta.lastIncludedIndex, digest })
  }

  /** Called when a state machine has streamed out its whole state, or has been restored from a snapshot. */
  checkStateDigest(id: NodeId, index: LogIndex, digest: Uint8Array): void {
    this.#compare(this.#states, id, { index, digest })
  }

  /**
   * Called when a log discards entries up to `index`. `snapshotIndex` is the index of its newest durable snapshot
   * (H53).
   */
  checkCompaction(
    id: NodeId,
    index: LogIndex,
    { snapshotIndex, trailingEntries }: { readonly snapshotIndex: LogIndex; readonly trailingEntries: number },
  ): void {
    if (index <= Math.max(0, snapshotIndex - trailingEntries)) return
    if (index <= snapshotIndex) {
      let kept = 0
      for (let at = index + 1; at <= snapshotIndex; at++) kept += this.#context.committed.weightAt(at)
      if (kept >= trailingEntries) return
      const due = `${trailingEntries} entries are to be kept behind the snapshot of ${snapshotIndex}`
      return this.#fail('kept-for-others', `${id}: the log forgets up to ${index}, and ${due}`)
    }
    const held = snapshotIndex === 0 ? 'no snapshot is durable' : `the durable snapshot ends at ${snapshotIndex}`
    this.#fail('snapshot-is-durable', `${id}: the log forgets up to ${index}, and ${held}`) // H53
  }

  /**
   * Called after a core learns that its snapshot is complete. Checks that the log retains at most `trailingBytes` of
   * the entries that the snapshot covers (H86). A leader (whose peers may need the entries) and a node that is
   * installing a snapshot may delay compaction, so for them the limit is measured from `compactableIndex` instead of
   * the start of the log.
   */
  checkTrailingBytes(id: NodeId, state: CoreView, trailingBytes: number): void {
    const { role, installing, snapshotIndex, compactableIndex, log } = state
    const baseIndex = role === 'leader' || installing !== null ? compactableIndex : log.baseIndex
    const kept = this.#context.committed.entries.slice(baseIndex, snapshotIndex)
    const bytes = kept.reduce((sum, { entry }) => sum + entry.data.length, 0)
    if (bytes <= trailingBytes) return
    const problem = `${id}: the log keeps ${bytes} bytes that the snapshot of ${snapshotIndex} holds`
    this.#fail('log-is-bounded', `${problem}, and at most ${trailingBytes} may stay`) // H86
  }

  /**
   * Called after each step of a core. Checks that snapshot ≤ applied ≤ commit ≤ last, and that any snapshot that the
   * core relies on is durable.
   */
  observe(id: NodeId, state: CoreView, snapshotIndex: LogIndex): void {
    const { log, lastApplied, commitIndex } = state
    const places = [log.baseIndex, state.snapshotIndex, lastApplied, commitIndex, log.lastIndex]
    if (places.some((place, at) => place < (places[at - 1] ?? 0))) {
      this.#fail('snapshot-place', `${id}: base, snapshot, applied, commit and last are ${places.join(', ')}`)
    }
    if (state.snapshotIndex > snapshotIndex) {
      this.#fail(
        'snapshot-is-durable',
        `${id}: its core has a snapshot of ${state.snapshotIndex}, durable is that of ${snapshotIndex}`, // H53
      )
    }
  }

  #recordUserDigest(id: NodeId, index: LogIndex): void {
    if (this.userDigestOf === null) return
    const texts = this.#userDigests.getOrInsert(index, new Set())
    try {
      const value = this.userDigestOf(id)
      // An asynchronous digest may see later commands, so it is compared only after the run.
      if (isThenable(value)) value.then(ignore, ignore)
      else texts.add(printSorted(value))
    } catch {
      // The checks after the run report a digest that throws. Here it would only make the node's snapshot fail.
    }
  }

  /** Describes how a snapshot's metadata differs from the committed log, or returns null if they match (H59). */
  #problemOf(meta: SnapshotMeta): string | null {
    const { committed } = this.#context
    const entry = committed.at(meta.lastIncludedIndex)?.entry
    if (entry === undefined) return 'is not committed'
    if (meta.lastIncludedTerm !== entry.term) return `says term ${meta.lastIncludedTerm}, the log ${entry.term}`
    if (meta.lastIncludedTimestamp !== entry.timestamp) {
      return `says log time ${meta.lastIncludedTimestamp}, the log ${entry.timestamp}`
    }
    const inForce = committed.configurationAt(meta.lastIncludedIndex)
    const configurationIndex = inForce?.index ?? 0
    if (meta.configurationIndex !== configurationIndex) {
      return `has the configuration of ${meta.configurationIndex}, in force was that of ${configurationIndex}` // H59
    }
    if (inForce === undefined || isDeepStrictEqual(meta.configuration, inForce.configuration)) return null
    return `has another configuration than the entry at ${configurationIndex}` // H59
  }

  #compare(
    contents: Contents,
    id: NodeId,
    { index, digest }: { readonly index: LogIndex; readonly digest: Uint8Array },
  ): void {
    const found = hex(digest)
    const first = contents.get(index)
    if (first === undefined) contents.set(index, { digest: found, by: id })
    else if (first.digest !== found) {
      const userDigests = this.#userDigests.get(index)
      if (userDigests !== undefined && userDigests.size <= 1) return
      const problem = `${id}: the snapshot of ${index} has other content than that of ${first.by}: ${found}, ${first.digest}`
      this.#fail('same-states', this.userDigestOf === null ? problem + BYTES_ADVICE : problem)
    }
  }

  #fail(check: Check, problem: string): void {
    this.#context.fail(check, problem)
  }
}
