// State shared by the RESP and HTTP clients: a client number, a private random generator, unique values to write, and a
// current node. A client switches nodes when its node is unreachable, and occasionally at random.
import type { SimulationRandom } from '../../../../../../dist/testing/base/prng.js'
import type { Login, Member } from '../cluster/member.js'
import type { Caller, Round } from './round.js'
import type { Tally } from './tally.js'

/** A workload client, which performs one action at a time. */
export interface Client {
  /** Performs one action in the given round. Returns immediately if no node is reachable. */
  act(round: Round): Promise<void>
  close(): void
}

export interface ClientOptions {
  readonly number: number
  readonly random: SimulationRandom
  readonly members: readonly Member[]
  /** Credentials, or null if the nodes have no passwords. */
  readonly login: Login | null
  readonly tally: Tally
}

/**
 * Probability of switching nodes before each action. Without it, faults would drive all clients to one node, and
 * responses from different nodes would never be compared.
 */
const NODE_SWITCH_PROBABILITY = 0.02

export class ClientState {
  readonly random: SimulationRandom
  readonly number: number
  readonly #members: readonly Member[]
  #nodeIndex: number
  #written = 0

  constructor({ number, random, members }: ClientOptions) {
    this.number = number
    this.random = random
    this.#members = members
    this.#nodeIndex = number % members.length
  }

  get member(): Member {
    return this.#members[this.#nodeIndex] as Member
  }

  get caller(): Caller {
    return { client: this.number, node: this.member.id }
  }

  /** Decides at random whether to switch away from a healthy node. */
  shouldSwitchNode(): boolean {
    return this.random.chance(NODE_SWITCH_PROBABILITY)
  }

  switchNode(): void {
    this.#nodeIndex = (this.#nodeIndex + 1) % this.#members.length
  }

  newValue(): string {
    this.#written += 1
    return `v${this.number}.${this.#written}`
  }
}

/** Picks one of the choices at random, with probability proportional to its weight. */
export function pickWeighted<T>(
  random: SimulationRandom,
  choices: readonly (readonly [weight: number, choice: T])[],
): T {
  const total = choices.reduce((sum, [weight]) => sum + weight, 0)
  let left = random.next() * total
  for (const [weight, choice] of choices) {
    left -= weight
    if (left < 0) return choice
  }
  return (choices[0] as readonly [number, T])[1]
}
