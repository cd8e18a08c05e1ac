// Requests membership changes from the nodes of a simulated cluster, as an operator would, and checks the results
// against the committed log. Each call must settle in time, and a call that resolves must have been committed as
// requested.
import { isDeepStrictEqual } from 'node:util'
import type { Configuration, MemberSpec, NodeId } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import type { StateMachine } from '../../interfaces/state-machine.js'
import type { MembershipOptions } from '../../node/options/call-options.js'
import type { RaftNode } from '../../node/raft-node.js'
import type { Coverage } from '../checkers/coverage.js'
import type { ChangeFault } from './fault-plan.js'
import type { Incarnation } from './incarnation.js'
import type { Invariants } from '../checkers/invariants.js'
import type { SimulatedProcess } from './simulated-process.js'
import type { Timeline } from '../world/timeline.js'
import { VirtualNetwork } from '../world/virtual-network.js'
import { withArticle } from '../../base/values.js'

/** Default timeout of a membership change, as a multiple of the election timeout. */
const CHANGE_TIMEOUTS = 20

/** How late a call may settle after its deadline, in ms. Nodes check deadlines at intervals. */
const DEADLINE_SLACK_MS = 50

/** Error codes that indicate a bug in the library rather than a bad request. */
const UNEXPECTED_CODES: readonly string[] = ['RAFT_INVARIANT', 'RAFT_CORRUPTION', 'RAFT_IDENTITY', 'RAFT_STATE_MACHINE']

interface ChangesWorld {
  readonly timeline: Timeline
  readonly invariants: Invariants
  readonly coverage: Coverage
  readonly electionTimeoutMs: number
  readonly slowestRate: number
  /** Whether the node lost its store, in which case the cluster correctly rejects it with RAFT_IDENTITY. */
  readonly wasWiped: (node: NodeId) => boolean
}

interface OpenChange {
  readonly node: NodeId
  /** Whether the process that received the request has neither ended nor failed since. */
  readonly isAlive: () => boolean
  /**
   * Whether the process that received the request has run without interruption since. If so, the request must settle.
   */
  readonly isHeard: () => boolean
  readonly abort: AbortController
}

/** Tracks the membership changes of one cluster. */
export class MembershipChanges {
  readonly #world: ChangesWorld
  readonly #open = new Set<OpenChange>()
  #wereRequested = false

  constructor(world: ChangesWorld) {
    this.#world = world
  }

  /** Whether any membership change has been requested. */
  get wereRequested(): boolean {
    return this.#wereRequested
  }

  /** Whether a process that is still running has yet to settle a request. */
  get hasOpenRequest(): boolean {
    return [...this.#open].some(({ isAlive }) => isAlive())
  }

  /** Sends the change request to `process`. The caller must already have resolved `leader` to a node id. */
  request<Command, Result, SM extends StateMachine<Command, Result>>(
    process: SimulatedProcess<Command, Result, SM>,
    fault: ChangeFault,
  ): void {
    const { current } = process
    if (current === null || !process.isUp || process.isPaused) return
    const { timeline, invariants, electionTimeoutMs, slowestRate, wasWiped } = this.#world
    const { timeoutMs = CHANGE_TIMEOUTS * electionTimeoutMs } = fault
    const pauses = current.pauseCount
    const isAlive = (): boolean => process.current === current && process.state !== 'failed'
    const isHeard = (): boolean => isAlive() && current.pauseCount === pauses
    const abort = new AbortController()
    const open: OpenChange = { node: process.id, isAlive, isHeard, abort }
    this.#open.add(open)
    this.#wereRequested = true
    const latestMs = timeline.nowMs + timeoutMs / slowestRate + DEADLINE_SLACK_MS
    const settled = (end: string): void => {
      this.#open.delete(open)
      this.#world.coverage.count(`change.${fault.type}.${end}`)
      if (timeline.nowMs > latestMs && isHeard()) {
        invariants.fail('call-deadline', `${process.id}: ${withArticle(fault.type)} settled after its deadline`)
      }
    }
    begin(current, fault, { timeoutMs, signal: abort.signal }).then(
      (configuration) => {
        settled('resolved')
        this.#checkResult(process.id, fault, configuration)
      },
      (error: unknown) => {
        settled(isRaftError(error) ? error.code : 'error')
        if (isRaftError(error) && !UNEXPECTED_CODES.includes(error.code)) return
        if (isRaftError(error, 'RAFT_IDENTITY') && 'node' in fault && wasWiped(fault.node)) return
        invariants.fail('call-error', `${process.id}: ${withArticle(fault.type)} rejected with ${String(error)}`)
      },
    )
  }

  /** Aborts all pending membership requests. Changes that aren't in the log yet are cancelled. */
  end(): void {
    for (const { abort } of this.#open) abort.abort(new Error('the part with faults is over'))
  }

  /** Checks that every membership request has settled, unless the process that received it was interrupted. */
  checkSettled(): void {
    for (const { node, isHeard } of this.#open) {
      if (isHeard()) this.#world.invariants.fail('call-settles', `${node}: a change of the membership never settled`)
    }
  }

  #checkResult(id: NodeId, fault: ChangeFault, configuration: Configuration): void {
    const { invariants } = this.#world
    const all = invariants.committed.configurations
    const fail = (problem: string): void =>
      invariants.fail(
        'change-result',
        `${id}: ${withArticle(fault.type)} resolved with a configuration that ${problem}`,
      )
    if (!all.some((held) => isDeepStrictEqual(held.configuration, configuration))) fail('is not committed')
    else if (configuration.votersOutgoing.length > 0) fail('is joint')
    else if (!matchesRequest(fault, configuration)) fail('is not what was asked for')
  }
}

function begin<Command, Result, SM>(
  { node }: Incarnation<Command, Result, SM>,
  fault: ChangeFault,
  options: MembershipOptions,
): Promise<Configuration> {
  switch (fault.type) {
    case 'add':
      return node.addMember(memberOf(fault.node, fault.suffrage), options)
    case 'promote':
      return node.promote(fault.node, options)
    case 'demote':
      return node.demote(fault.node, options)
    case 'remove':
      return node.removeMember(fault.node, options)
    case 'members':
      return replace(node, fault, options)
  }
}

function replace<Command, Result>(
  node: RaftNode<Command, Result>,
  { voters, learners = [] }: Extract<ChangeFault, { type: 'members' }>,
  options: MembershipOptions,
): Promise<Configuration> {
  const members = [...voters.map((id) => memberOf(id)), ...learners.map((id) => memberOf(id, 'learner'))]
  return node.changeMembership(members, options)
}

function memberOf(id: NodeId, suffrage: 'voter' | 'learner' = 'voter'): MemberSpec {
  return { id, address: VirtualNetwork.addressOf(id), suffrage }
}

function matchesRequest(fault: ChangeFault, { members }: Configuration): boolean {
  const suffrageOf = (id: NodeId) => members.find((member) => member.id === id)?.suffrage
  switch (fault.type) {
    case 'add':
      // The added node must be a voter or have the requested suffrage (voter by default). For a non-member,
      // `suffrageOf` returns undefined.
      return suffrageOf(fault.node) === 'voter' || suffrageOf(fault.node) === (fault.suffrage ?? 'voter')
    case 'promote':
      return suffrageOf(fault.node) === 'voter'
    case 'demote':
      return suffrageOf(fault.node) === 'learner'
    case 'remove':
      return suffrageOf(fault.node) === undefined
    case 'members': {
      const { voters, learners = [] } = fault
      if (members.length !== voters.length + learners.length) return false
      return voters.every((id) => suffrageOf(id) === 'voter') && learners.every((id) => suffrageOf(id) === 'learner')
    }
  }
}
