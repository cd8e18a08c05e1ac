// Runs all workload clients and moves them from round to round.
import { join } from 'node:path'
import type { SimulationRandom } from '../../../../../../dist/testing/base/prng.js'
import type { Login, Member } from '../cluster/member.js'
import type { Client } from './client.js'
import { HttpActor } from './http-actor.js'
import { RespActor } from './resp-actor.js'
import { Round } from './round.js'
import { Tally } from './tally.js'

const RESP_CLIENTS = 12
const HTTP_CLIENTS = 6
/** Every fourth RESP client uses lease reads. */
const LEASE_CLIENTS = 4
/**
 * Maximum delay between a client's actions. It keeps enough requests in flight while leaving CPU time for the nodes.
 */
const MAX_PAUSE_MS = 40

export interface LoadOptions {
  readonly members: readonly Member[]
  readonly logins: readonly Login[]
  readonly random: SimulationRandom
  /** Directory for the history files. */
  readonly directory: string
  readonly repeatsUnknown: boolean
}

export class Load {
  readonly tally = new Tally()
  readonly #options: LoadOptions
  readonly #clients: readonly Client[]
  #round: Round
  #rounds = 0
  #isStopped = false
  readonly #running: Promise<unknown>

  constructor(options: LoadOptions) {
    this.#options = options
    this.#round = this.#newRound()
    this.#clients = Array.from({ length: RESP_CLIENTS + HTTP_CLIENTS }, (_, number) => this.#newClient(number))
    this.#running = Promise.all(
      this.#clients.map((client, number) => this.#run(client, options.random.fork(`pause ${number}`))),
    )
  }

  /** Switches all clients to fresh keys. Resolves with the previous round once its last call has finished. */
  async nextRound(): Promise<Round> {
    const before = this.#round
    this.#round = this.#newRound()
    await before.close()
    return before
  }

  /** Stops all clients and resolves with the last round. */
  async end(): Promise<Round> {
    this.#isStopped = true
    await this.#running
    for (const client of this.#clients) client.close()
    await this.#round.close()
    return this.#round
  }

  async #run(client: Client, random: SimulationRandom): Promise<void> {
    while (!this.#isStopped) {
      const round = this.#round
      await round.during(() => client.act(round))
      await new Promise((resolve) => setTimeout(resolve, random.between(0, MAX_PAUSE_MS)))
    }
  }

  #newClient(number: number): Client {
    const { members, logins, repeatsUnknown } = this.#options
    const login = logins[number % logins.length] ?? null
    const random = this.#options.random.fork(`client ${number}`)
    const options = { number, random, members, login, tally: this.tally }
    if (number >= RESP_CLIENTS) return new HttpActor(options)
    return new RespActor({ ...options, repeatsUnknown, readsByLease: number % LEASE_CLIENTS === 0 })
  }

  #newRound(): Round {
    this.#rounds += 1
    const path = join(this.#options.directory, `round-${this.#rounds}.ndjson`)
    return new Round({ number: this.#rounds, path, tally: this.tally })
  }
}
