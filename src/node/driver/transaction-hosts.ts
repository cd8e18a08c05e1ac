// Finds the state machines with transactions among a node's parts, and gives each its host. So every node can lead them,
// even if its program makes no call.
import type { Term } from '../../core/types.js'
import { ORIGIN, type Subtree } from '../application/machine-tree.js'
import { isCutOff } from '../proposals/forwards.js'
import type { RunningOptions } from '../runtime/runtime.js'
import type { Driver } from './driver.js'
import type { AttachableOrigin, RunningHost, TransactionHost, TransactionLayer } from './transaction-host.js'
import type { WriteEncoder } from './write-encoder.js'

interface HostOwner {
  readonly driver: Driver | null
  readonly encoder: WriteEncoder
  requireMember(): Driver
}

/** One level of `combine` on the way to a state machine. */
interface Step {
  readonly name: string
  readonly isAdopted: boolean
  /** Whether this `combine` has the option `adopt`, which changes the form of all its commands in the log. */
  readonly adopts: boolean
}

interface Found {
  readonly origin: AttachableOrigin
  readonly steps: readonly Step[]
}

type Start = Pick<RunningHost, 'boot' | 'isSimulated'>

export class TransactionHosts {
  readonly #owner: HostOwner
  readonly #attached: readonly { readonly layer: TransactionLayer; readonly steps: readonly Step[] }[]
  #driver: Driver | null = null

  constructor(node: object, options: RunningOptions, owner: HostOwner) {
    this.#owner = owner
    this.#attached = find(options.stateMachine.tree, []).map(({ origin, steps }) => ({
      layer: origin.attach(hostOf(node, options, owner, steps)),
      steps,
    }))
  }

  /** @throws RaftError RAFT_INVALID_OPTION */
  check(): void {
    for (const { layer } of this.#attached) layer.check()
  }

  start(driver: Driver, start: Start): void {
    this.#driver = driver
    for (const { layer, steps } of this.#attached) layer.start(runningHostOf(driver, this.#owner.encoder, steps, start))
  }

  /** Called after each turn, and once more when the driver closes. */
  endTurn(leaderTerm: Term | null): void {
    for (const { layer } of this.#attached) {
      if (this.#driver?.isClosed === false) layer.endTurn(leaderTerm)
      else layer.close()
    }
  }
}

function find({ given }: Subtree, steps: readonly Step[]): readonly Found[] {
  const { transactions, parts = new Map<string, Subtree>() } = given[ORIGIN] ?? {}
  if (transactions !== undefined && 'attach' in transactions) {
    return [{ origin: transactions as AttachableOrigin, steps }]
  }
  const adopts = parts.values().some(({ isAdopted }) => isAdopted === true)
  return [...parts].flatMap(([name, part]) =>
    find(part, [...steps, { name, isAdopted: part.isAdopted === true, adopts }]),
  )
}

function hostOf(node: object, options: RunningOptions, owner: HostOwner, steps: readonly Step[]): TransactionHost {
  const { clock, codec, settings } = options
  const enveloped = steps.filter(({ isAdopted }) => !isAdopted)
  return {
    node,
    clock,
    path: enveloped.map(({ name }) => name),
    get commandBytes() {
      return settings.limits.commandBytes
    },
    roundTrip(command) {
      const stored = enveloped.reduceRight(
        (inner, { name, adopts }) => ({ [adopts ? '$part' : 'part']: name, command: inner }),
        command,
      )
      const decoded = codec.decode(codec.encode(stored))
      return enveloped.reduce((outer) => (outer as { readonly command: unknown }).command, decoded)
    },
    admit() {
      const driver = owner.requireMember()
      driver.calls.digests.requireAgreement()
      const notLeader = notLeaderOf(driver)
      if (notLeader !== null) throw notLeader
      // A node with a full disk couldn't apply the batch, and so would never learn the outcome.
      if (driver.diskSpace.isFull) driver.reserve.admit([null], [])
    },
    onFailed: (error) => owner.driver?.proposals.meter?.failed(error),
  }
}

function runningHostOf(driver: Driver, encoder: WriteEncoder, steps: readonly Step[], start: Start): RunningHost {
  const { state, settings, calls, clock } = driver
  const addressed = (command: unknown): unknown =>
    steps.reduceRight((inner, { name }) => ({ part: name, command: inner }), command)
  return {
    id: driver.options.id,
    boot: start.boot,
    isSimulated: start.isSimulated,
    calls: calls.pending,
    channels: driver.channels,
    get term() {
      return state.currentTerm
    },
    get leaderId() {
      return state.role !== 'leader' && isCutOff(state) ? null : state.leaderId
    },
    get isServing() {
      return calls.readiness.wasReady && calls.digests.phase === 'serving' && calls.digests.refusal === null
    },
    get electionTimeoutMs() {
      return settings.electionTimeoutMs
    },
    get heartbeatIntervalMs() {
      return settings.heartbeatIntervalMs
    },
    logTime: () => clock.now() + state.logAheadMs,
    notLeader: () => notLeaderOf(driver),
    check: (command) => encoder.check(addressed(command)),
    propose(command, ifTerm) {
      const proposal = encoder.proposalOfBatch(addressed(command), driver)
      const options = { signal: undefined, timeoutMs: Number.POSITIVE_INFINITY, ifTerm }
      return driver.proposals.propose(proposal, options).promise as ReturnType<RunningHost['propose']>
    },
    wake: () => driver.wake(),
    warn: (text, fields, kind) => driver.report('warn', text, fields, kind),
  }
}

function notLeaderOf(driver: Driver): ReturnType<RunningHost['notLeader']> {
  if (driver.options.forwardProposals || driver.state.role === 'leader') return null
  return driver.notLeader('forwardProposals is off and this node does not lead: call on the leader')
}
