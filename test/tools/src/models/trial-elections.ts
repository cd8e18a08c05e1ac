// Finds out what a node would do in a future election, by running a copy of its core. A copy of the election rules
// would miss a new reason to refuse a vote. These steps are not part of the search, and ignore its bounds.
import type { LocalAction } from '../../../../dist/testing/model-checker/action.js'
import { Environment } from '../../../../dist/testing/model-checker/environment.js'
import type { Model } from '../../../../dist/testing/model-checker/model.js'
import type { StepResult } from '../../../../dist/testing/model-checker/node-run.js'
import type { NodeState } from '../../../../dist/testing/model-checker/node-state.js'
import type { Packet } from '../../../../dist/testing/model-checker/packet.js'
import type { RemovedGuard } from '../../../../dist/testing/model-checker/removed-guards.js'

/** A term above that of any model, so that no node has voted in it. */
const FUTURE_TERM = 1_000

/** One node's part in a future election. */
export interface Participant {
  /** The node once nothing temporary keeps it from campaigning or voting. */
  readonly settled: NodeState
  readonly campaigns: boolean
  /** The messages that its campaign sends. */
  readonly requests: readonly Packet[]
  /** Cached results of `wouldVote`, by candidate. */
  readonly votes: Map<number, boolean>
  /** Equal for states of a node that have the same log and the same campaign. */
  readonly key: number
}

export class TrialElections {
  readonly #environment: Environment
  readonly #participants = new Map<NodeState, Participant>()
  readonly #keys = new Map<string, number>()

  constructor(model: Model, guard: RemovedGuard | null) {
    this.#environment = new Environment({ ...model, preVote: 'assumed', disks: 'instant' }, guard)
  }

  /** Lets the node's election timeout expire. Cached for each interned state. */
  participant(state: NodeState): Participant {
    const known = this.#participants.get(state)
    if (known !== undefined) return known
    const settled = this.#settle(state)
    const { state: after, sent } = this.#act(settled, 'electionTimeout')
    // A sole voter never steps down.
    const campaigns = after.core.role === 'leader' || after.core.currentTerm > settled.core.currentTerm
    const requests = sent.filter(({ message }) => message.type === 'requestVote')
    const text = JSON.stringify([state.node, state.core.log, settled.core.log, campaigns, requests])
    const key = this.#keys.get(text) ?? this.#keys.size
    this.#keys.set(text, key)
    const participant = { settled, campaigns, requests, votes: new Map(), key }
    this.#participants.set(state, participant)
    return participant
  }

  /** Returns a key that is equal for clusters with the same logs, campaigns and votes. */
  keyOf(participants: readonly Participant[]): string {
    let votes = 0
    for (const voter of participants) {
      for (const candidate of participants) votes = 2 * votes + Number(this.wouldVote({ voter, candidate }))
    }
    return `${participants.map(({ key }) => key).join()} ${votes}`
  }

  /** Returns whether the candidate asks the voter, and gets both its pre-vote and its vote. */
  wouldVote({ voter, candidate }: { voter: Participant; candidate: Participant }): boolean {
    if (voter === candidate) return true
    let isGranted = voter.votes.get(candidate.key)
    if (isGranted === undefined) {
      isGranted = candidate.requests.some((request) => this.#grants(voter.settled, request))
      voter.votes.set(candidate.key, isGranted)
    }
    return isGranted
  }

  #grants(voter: NodeState, { from, to, message: request }: Packet): boolean {
    if (to !== voter.node || request.type !== 'requestVote') return false
    const vote = { ...request, term: FUTURE_TERM }
    const preVote = { ...vote, type: 'preVote', round: 0 } as const
    return [preVote, vote].every((message) => {
      const { sent } = this.#environment.step(voter, { type: 'deliver', packet: { from, to, message }, isLate: true })
      return sent.some(({ message: response }) => 'voteGranted' in response && response.voteGranted)
    })
  }

  /** Ends what ends by itself on a node that stays up and hears nothing: leadership, writes, installs and promises. */
  #settle(before: NodeState): NodeState {
    let state = before
    while (state.disk.running !== null) state = this.#act(state, 'persist').state
    while (state.disk.installing !== null) state = this.#act(state, 'install').state
    if (state.core.role === 'leader') state = this.#act(state, 'quorumLost').state
    while (state.core.promisedUntil > state.core.now) state = this.#act(state, 'timePasses').state
    return state
  }

  #act(state: NodeState, action: LocalAction): StepResult {
    const result = this.#environment.step(state, { type: 'local', action, parameter: 0 })
    if (result.broken !== null) throw new Error(`${action} in a trial election fails: ${result.broken.detail}`)
    return result
  }
}
