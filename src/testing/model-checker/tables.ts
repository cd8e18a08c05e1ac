// Interns everything in a search under a numeric id: node states, packets, histories and transitions. A cluster state
// is then just a few numbers, and the core runs only once for each pair of node state and action.
import type { ReadOutcome } from '../../core/output.js'
import type { Term } from '../../core/types.js'
import { type Action, FIRST_DELIVERY, localActionOf } from './action.js'
import { symmetriesOf } from './configurations.js'
import type { Environment } from './environment.js'
import { PairMap } from './hash-tables.js'
import { type History, historyText } from './history.js'
import type { BrokenInvariant } from './invariants.js'
import { nodeNumber } from './model.js'
import type { Commit } from './node-run.js'
import { type NodeState, nodeText } from './node-state.js'
import { messageText, namesNodes, type Packet } from './packet.js'
import { termsHeld } from './snapshots.js'
import { HashTable, type Permutation } from './symmetry.js'

/** Cached properties of a node's state that the search reads often. */
export interface NodeFacts {
  readonly state: NodeState
  readonly isLeader: boolean
  readonly isCandidate: boolean
  readonly term: Term
  readonly terms: readonly Term[]
  /** Id of the log; logs with equal terms share an id. */
  readonly log: number
  readonly commitIndex: number
  readonly durableTerm: Term
  readonly durableTerms: readonly Term[]
  /** Codes of the enabled local actions. */
  readonly actions: readonly number[]
}

/** Returns whether the node's disk was rolled back. */
export function hasRolledBackDisk({ state }: NodeFacts): boolean {
  return state.ghost.termBefore !== null
}

/** The result of one action on one node. */
export interface Transition {
  /** Id of the node's resulting state. */
  readonly to: number
  /** Ids of the packets sent. */
  readonly sent: readonly number[]
  readonly reads: readonly ReadOutcome[]
  /** Each advance of the commit index that the node made as leader during this action. */
  readonly commits: readonly Commit[]
  readonly broken: BrokenInvariant | null
  /** Whether the action changes nothing and sends nothing. */
  readonly isEmpty: boolean
}

export class Tables {
  readonly permutations: readonly Permutation[]
  readonly nodes: NodeFacts[] = []
  readonly packets: Packet[] = []
  /**
   * Indexed by packet id: `receivers` holds the receiving node, and `deadFrom` the term from which that node ignores
   * the packet, once the term is durable.
   */
  readonly receivers: number[] = []
  readonly deadFrom: number[] = []
  readonly mayBeLate: boolean[] = []
  /** For each packet, whether it is delivered at most once. */
  readonly isUnique: boolean[] = []
  readonly histories: History[] = []
  readonly nodeHashes: HashTable
  readonly packetHashes: HashTable
  readonly historyHashes: HashTable
  /** Whether pre-votes are sent. */
  readonly hasPreVotes: boolean
  /** Whether nodes exchange state machine versions. */
  readonly hasVersions: boolean
  readonly #environment: Environment
  readonly #nodeNumbers = new Map<string, number>()
  readonly #packetNumbers = new Map<string, number>()
  readonly #historyNumbers = new Map<string, number>()
  readonly #logNumbers = new Map<string, number>()
  readonly #transitions: Transition[] = []
  readonly #transitionNumbers = new PairMap()

  constructor(environment: Environment) {
    this.#environment = environment
    this.hasPreVotes = environment.model.preVote === 'real'
    this.hasVersions = environment.model.programs.length > 0
    this.permutations = symmetriesOf(environment.model)
    this.nodeHashes = new HashTable(this.permutations.length)
    this.packetHashes = new HashTable(this.permutations.length)
    this.historyHashes = new HashTable(this.permutations.length)
  }

  /** Returns the memoized result of an action on a node state. @param code - code of a local action or a delivery */
  transition(node: number, code: number): Transition {
    const known = this.#transitionNumbers.get(node, code)
    if (known !== undefined) return this.#transitions[known] as Transition
    const stepped = this.#environment.step((this.nodes[node] as NodeFacts).state, this.action(code))
    const to = stepped.broken === null ? this.node(stepped.state) : node
    const sent = stepped.sent.map((packet) => this.packet(packet))
    const { reads, commits, broken } = stepped
    const isEmpty = to === node && sent.length === 0 && reads.length === 0 && broken === null
    this.#transitionNumbers.set(node, code, this.#transitions.length)
    const transition = { to, sent, reads, commits, broken, isEmpty }
    this.#transitions.push(transition)
    return transition
  }

  /** Decodes an action code. */
  action(code: number): Action {
    const local = localActionOf(code)
    if (local !== undefined) return { type: 'local', ...local }
    const packet = this.packets[this.packetOf(code)] as Packet
    return { type: 'deliver', packet, isLate: ((code - FIRST_DELIVERY) & 1) === 1 }
  }

  /** Returns the id of the packet that a code delivers, or -1 for a local action. */
  packetOf(code: number): number {
    return code < FIRST_DELIVERY ? -1 : (code - FIRST_DELIVERY) >> 1
  }

  deliveryCode(packet: number, isLate: boolean): number {
    return FIRST_DELIVERY + packet * 2 + (isLate ? 1 : 0)
  }

  node(state: NodeState): number {
    const textOf = (permutation: Permutation): string => nodeText(state, permutation)
    return this.#intern(this.#nodeNumbers, this.nodeHashes, textOf, () => this.nodes.push(this.#factsOf(state)))
  }

  packet(packet: Packet): number {
    const { from, to, message } = packet
    const text = messageText(message)
    const hasNames = namesNodes(message)
    const textOf = (permutation: Permutation): string => {
      const reported = hasNames ? messageText(message, (id) => String(permutation[nodeNumber(id)])) : text
      return `${permutation[from]}>${permutation[to]} ${reported}`
    }
    return this.#intern(this.#packetNumbers, this.packetHashes, textOf, () => {
      this.packets.push(packet)
      this.receivers.push(to)
      this.deadFrom.push(this.#environment.deadFromTerm(packet))
      this.mayBeLate.push(this.#environment.mayBeLate(packet))
      this.isUnique.push(message.type === 'readIndexRequest')
    })
  }

  history(history: History): number {
    const textOf = (permutation: Permutation): string => historyText(history, permutation)
    return this.#intern(this.#historyNumbers, this.historyHashes, textOf, () => this.histories.push(history))
  }

  #factsOf(state: NodeState): NodeFacts {
    const { core, disk } = state
    const terms = termsHeld(core, disk)
    const text = terms.join()
    const log = this.#logNumbers.getOrInsert(text, this.#logNumbers.size)
    return {
      state,
      isLeader: core.role === 'leader',
      isCandidate: core.role === 'candidate',
      term: core.currentTerm,
      terms,
      log,
      commitIndex: core.commitIndex,
      durableTerm: disk.hardState.currentTerm,
      durableTerms: disk.terms,
      actions: this.#environment.localActions(state),
    }
  }

  #intern(
    numbers: Map<string, number>,
    hashes: HashTable,
    textOf: (permutation: Permutation) => string,
    add: () => void,
  ): number {
    const identity = textOf(this.permutations[0] ?? [])
    const known = numbers.get(identity)
    if (known !== undefined) return known
    const number = hashes.add(this.permutations.map(textOf))
    numbers.set(identity, number)
    add()
    return number
  }
}
