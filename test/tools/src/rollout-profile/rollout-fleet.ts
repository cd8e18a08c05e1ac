// The processes of one run of the `rollouts` profile. It starts each with the release that is installed on its machine,
// makes calls on them, and shows the checker what happens. It makes no decisions itself.
import { isRaftError, type RaftError } from '../../../../dist/base/errors.js'
import { decodeMessage, encodeMessage } from '../../../../dist/codec/message-codec.js'
import type { NodeId } from '../../../../dist/core/types.js'
import type { SnapshotContext } from '../../../../dist/interfaces/state-machine.js'
import { parseStoredAnswer, type StoredAnswer } from '../../../../dist/node/digests/stored-answer.js'
import { AGREED_STATE_MARKER } from '../../../../dist/node/failures/markers.js'
import type { RaftNode } from '../../../../dist/node/raft-node.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import type { Check } from '../../../../dist/testing/checkers/checks.js'
import { Cluster } from '../../../../dist/testing/cluster/cluster.js'
import type { MachineProcess } from '../../../../dist/testing/cluster/process-options.js'
import type { SimulatedProcess } from '../../../../dist/testing/cluster/simulated-process.js'
import type { VirtualDisk } from '../../../../dist/testing/disk/virtual-disk.js'
import type { MachineHost } from '../../../../dist/testing/world/machine-host.js'
import type { LayerRunOptions } from '../cluster-profile/run-layer.js'
import { MemberRecord } from './member-record.js'
import { checkPromotions } from './promotion-checker.js'
import { BROKEN_APPLY, createLedger, type Deposit, type Ledger, type LedgerMachine, type Release } from './releases.js'
import { RolloutChecker, type RolloutCluster } from './rollout-checker.js'
import { type RolloutSettings, UNIT_MS } from './rollout-settings.js'

export type Process = SimulatedProcess<Deposit, Ledger, LedgerMachine>
export type Node = RaftNode<Deposit, Ledger>

/** The time limit of a client's call. It is longer than a starting member waits for its first verdict. */
const CALL = { timeoutMs: 10 * UNIT_MS }
/** The time within which a repeated call must succeed once the faults have ended, in election timeouts. */
const RECOVERY = 40

/** The longest `apply` of a slow machine, which must still count as making progress. */
const MAX_APPLY_MS = UNIT_MS / 2

interface Repetition {
  readonly random: SimulationRandom
  /** The mean time between two calls. */
  readonly intervalMs: number
  readonly isOver: () => boolean
}

export class RolloutFleet {
  readonly cluster: RolloutCluster
  readonly checker: RolloutChecker
  /** The release on each machine that has had another than the original. */
  readonly releases: Map<NodeId, Release> = new Map()
  /** The time that each slow machine takes to apply the entries that were committed before its start, in ms. */
  readonly replayMs: Map<NodeId, number> = new Map()
  readonly #settings: RolloutSettings
  readonly #records = new WeakMap<Ledger, MemberRecord>()
  /** The node that has answered last, and the index of that answer. */
  #answeredBy: Node | null = null
  #answeredIndex = 0

  constructor(settings: RolloutSettings, random: SimulationRandom, { internals, wrappers, writerOf }: LayerRunOptions) {
    this.#settings = settings
    this.cluster = new Cluster({
      shape: settings.shape,
      random,
      internals,
      wrappers,
      stateMachine: (host, process) => this.#createMachine(host, process),
      onCommand: (command, { index }) => this.checker.onCommand(command, index),
      carry: (message) => decodeMessage(encodeMessage(message)),
      onIncarnation: ({ node, stateMachine }) => {
        node.on('fatal', () => {
          const record = this.#records.get(stateMachine.state)
          if (record?.answered.length === 0 && record.contradiction === null) this.checker.witness('replayStopped')
        })
        return () => undefined
      },
      traceWriter: writerOf(settings.shape),
    })
    this.checker = new RolloutChecker(this.cluster, settings)
    checkPromotions(this.cluster, (id) => {
      // No affected command preceded its addition, so nothing could reveal its release.
      if (this.releases.get(id) !== 'original') this.checker.adopt('changeAfterAddition')
    })
    const { invariants } = this.cluster
    // States differ, and the broken release stops, on purpose. All other checks of a simulated cluster apply.
    const fail = invariants.fail.bind(invariants)
    invariants.fail = (check, problem) => {
      if (check === 'unexpected-end' && problem.includes(BROKEN_APPLY)) return
      if (check !== 'same-results' && check !== 'same-states') fail(check, problem)
    }
    const stored = invariants.snapshots.stored.bind(invariants.snapshots)
    invariants.snapshots.stored = (id, snapshot) => {
      stored(id, snapshot)
      this.checker.onSnapshotStored(id, { index: snapshot.meta.lastIncludedIndex, digest: snapshot.digest })
    }
  }

  /** Whether a check has failed, or the acknowledged state has been given up with an excuse. */
  get hasEnded(): boolean {
    return this.cluster.invariants.violation !== null || this.checker.isChangeAdopted
  }

  /** Proposes a command, or reads the state. Resolves with whether the member has answered. */
  use(process: Process, action: Deposit | 'linearizable' | 'lease'): Promise<boolean> {
    const state = process.current?.stateMachine.state
    const record = state && this.#records.get(state)
    if (state === undefined || record === undefined) return Promise.resolve(false)
    return this.call(process, async (node) => {
      const answer =
        typeof action === 'string'
          ? await node.read(() => ({ ...state }), { ...CALL, consistency: action })
          : await node.propose(action, CALL)
      if (process.current?.node !== node) return
      this.#answeredBy = node
      this.#answeredIndex = answer.index
      this.checker.onAnswer(record, 'value' in answer ? answer.value : answer.result)
    })
  }

  /** Stops a member cleanly. A sole member needs no peer, so its stored answer must then cover what it had answered. */
  stop(process: Process, transferMs: number): void {
    const { cluster } = this
    const { current, disk, id } = process
    const answeredIndex = this.#answeredIndex
    process.stop(transferMs)
    if (cluster.ids.length > 1 || current === null || this.#answeredBy !== current.node) return
    void current.node.stop().then(() => {
      if (current.gate.isDead || (storedAnswerOn(disk)?.index ?? 0) >= answeredIndex) return
      cluster.invariants.fail('change-is-contained', `${id} has stopped without an answer for index ${answeredIndex}`)
    })
  }

  /** Resolves with whether the call has succeeded. It never settles if the process crashes meanwhile. */
  call(
    { current, isUp }: Process,
    call: (node: Node) => Promise<unknown>,
    onError?: (error: RaftError) => void,
  ): Promise<boolean> {
    if (current === null || !isUp) return Promise.resolve(false)
    return call(current.node).then(
      () => true,
      (error: unknown) => {
        if (!isRaftError(error)) this.cluster.invariants.fail('call-error', `a call failed with ${String(error)}`)
        else onError?.(error)
        if (isRaftError(error, 'RAFT_DIVERGED')) this.checker.witness('refused')
        return false
      },
    )
  }

  /** Runs for up to `unitCount` election timeouts, or until `isDone` holds or the run has ended. */
  async run(unitCount: number, isDone: () => boolean = () => false): Promise<void> {
    const { cluster } = this
    // Time must pass even if no node has a timer left.
    cluster.timeline.after(unitCount * UNIT_MS, () => undefined)
    await cluster.run(cluster.nowMs + unitCount * UNIT_MS, () => this.hasEnded || isDone())
  }

  /** Runs until a call has settled, for up to `unitCount` election timeouts. Returns whether it has succeeded. */
  async succeeds(unitCount: number, call: Promise<boolean>): Promise<boolean> {
    let outcome: boolean | null = null
    void call.then((hasSucceeded) => (outcome = hasSucceeded))
    await this.run(unitCount, () => outcome !== null)
    return outcome === true
  }

  /** Repeats a call until it succeeds, and fails the check if that takes too long. */
  async expect(check: Check, problem: string, call: () => Promise<boolean>): Promise<void> {
    const { cluster } = this
    const endsAtMs = cluster.nowMs + RECOVERY * UNIT_MS
    while (!this.hasEnded && !(await this.succeeds(RECOVERY, call()))) {
      if (cluster.nowMs >= endsAtMs) cluster.invariants.fail(check, problem)
      await this.run(0.5)
    }
  }

  /** Calls `act` at random intervals until `isOver` holds. */
  repeat({ random, intervalMs, isOver }: Repetition, act: (random: SimulationRandom) => void): void {
    this.cluster.timeline.after(random.between(0, 2 * intervalMs), () => {
      if (isOver()) return
      act(random)
      this.repeat({ random, intervalMs, isOver }, act)
    })
  }

  /** Crashes one of these processes, or partitions them, for a while. */
  injectFault(random: SimulationRandom, ids: readonly NodeId[], mayRestart: (id: NodeId) => boolean): void {
    const { cluster, checker } = this
    const [first, ...rest] = random.shuffle(ids) as [NodeId, ...NodeId[]]
    const forMs = random.between(0.2, 6) * UNIT_MS
    if (random.chance(0.5)) {
      cluster.inject({ type: 'crash', node: first })
      cluster.timeline.after(forMs, () => {
        if (mayRestart(first)) cluster.process(first)?.start()
      })
      return
    }
    const minority = [first, ...rest.splice(0, random.integer(0, Math.floor(rest.length / 3)))]
    cluster.inject({ type: 'partition', groups: [minority, rest] })
    checker.disturbedAtMs = Math.max(checker.disturbedAtMs, cluster.nowMs + forMs)
    cluster.timeline.after(forMs, () => cluster.inject({ type: 'heal' }))
  }

  #createMachine(host: MachineHost, { id, disk, gate }: MachineProcess): LedgerMachine {
    const { hasDigest, shape } = this.#settings
    const machine = createLedger(this.releases.get(id) ?? 'original', hasDigest)
    const replayMs = this.replayMs.get(id) ?? 0
    const replayedIndex = this.cluster.invariants.committed.lastIndex
    const record = new MemberRecord({
      id,
      isVoter: this.cluster.ids.indexOf(id) < shape.voters,
      atMs: this.cluster.nowMs,
      state: machine.state,
      snapshotIndex: disk.snapshots.latestIndex,
      stored: storedAnswerOn(disk),
    })
    this.#records.set(machine.state, record)
    this.checker.onStart(record)
    return {
      ...machine,
      apply: (command, context) => {
        if (replayMs === 0 || context.index > replayedIndex) return machine.apply(command, context)
        const delayMs = Math.min(replayMs / replayedIndex, MAX_APPLY_MS)
        return host.wait(delayMs).then(() => machine.apply(command, context))
      },
      snapshot: (context: SnapshotContext) => {
        if (!gate.isDead) this.checker.onSnapshot(record, context.index)
        return machine.snapshot(context)
      },
    }
  }
}

function storedAnswerOn({ markers }: VirtualDisk): StoredAnswer | null {
  const text = markers.get(AGREED_STATE_MARKER)
  return text === undefined ? null : parseStoredAnswer(text)
}
