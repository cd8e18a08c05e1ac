// What clients over RESP and over HTTP have in common: a number, chance of their own, values that nobody else writes, and a node that
// they leave when it can't be reached, and now and then at random.
import type { SimulationRandom } from '../../../../../../dist/testing/base/prng.js'
import type { Login, Member } from '../cluster/member.js'
import type { Caller, Round } from './round.js'
import type { Tally } from './tally.js'

/** It does one thing at a time. */
export interface Client {
  /** Does one thing in that round; at once when no node can be reached. */
  act(round: Round): Promise<void>
  close(): void
}

export interface ClientOptions {
  readonly number: number
  readonly random: SimulationRandom
  readonly members: readonly Member[]
  /** Null: the nodes have no passwords. */
  readonly login: Login | null
  readonly tally: Tally
}

/** For each action. Without it, faults would drive all clients to one node, and nobody would compare the answers of two. */
const ROAMING = 0.02

export class Identity {
  readonly random: SimulationRandom
  readonly number: number
  readonly #members: readonly Member[]
  #home: number
  #written = 0

  constructor({ number, random, members }: ClientOptions) {
    this.number = number
    this.random = random
    this.#members = members
    this.#home = number % members.length
  }

  get member(): Member {
    return this.#members[this.#home] as Member
  }

  get caller(): Caller {
    return { client: this.number, node: this.member.id }
  }

  /** Whether to leave a node that works. */
  roams(): boolean {
    return this.random.chance(ROAMING)
  }

  moveOn(): void {
    this.#home = (this.#home + 1) % this.#members.length
  }

  newValue(): string {
    this.#written += 1
    return `v${this.number}.${this.#written}`
  }
}

/** One of several things to do, each as likely as its weight says. */
export function chosen<T>(random: SimulationRandom, choices: readonly (readonly [weight: number, choice: T])[]): T {
  const total = choices.reduce((sum, [weight]) => sum + weight, 0)
  let left = random.next() * total
  for (const [weight, choice] of choices) {
    left -= weight
    if (left < 0) return choice
  }
  return (choices[0] as readonly [number, T])[1]
}
