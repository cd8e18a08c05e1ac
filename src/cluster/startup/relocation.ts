// Makes a process that listens on loopback also listen on a network address, when its cluster turns out to have members
// on other machines. A process that joins through a member on its own machine starts on loopback, whether `join` is
// `localhost` or a name that resolves to 127.0.1.1, as a machine's own name does on Debian. A process without `tls` or
// `secret` stays on loopback, and logs why it can't be reached.
import { isRaftError, textOf } from '../../base/errors.js'
import type { Logger } from '../../interfaces/logger.js'
import type { Relocation } from '../../node/layer-access.js'
import { type Route, routeToOtherMachine } from '../../transports/tcp/own-address.js'
import { formatHostPort } from '../../transports/tcp/options.js'
import { listenAlsoOf } from '../../transports/tcp/second-listener.js'

interface RelocationOptions {
  readonly id: string
  readonly transport: object
  /** Whether `tls` or `secret` is given. */
  readonly hasCredentials: boolean
}

export class LoopbackRelocation implements Relocation {
  readonly #options: RelocationOptions
  #address: string | null = null
  #lastWarning = ''
  /** The latest call of `follow`. Calls are chained on it, so that concurrent calls can't each open a port. */
  #following: Promise<boolean> = Promise.resolve(true)

  constructor(options: RelocationOptions) {
    this.#options = options
  }

  get address(): string | null {
    return this.#address
  }

  follow(addresses: readonly string[], logger: Logger): Promise<boolean> {
    this.#following = this.#following.then(async () => {
      if (this.#address !== null) return true
      const route = await routeToOtherMachine(addresses).catch(() => 'unknown' as const)
      return typeof route === 'string' ? route === 'none' : this.#move(route, logger)
    })
    return this.#following
  }

  async #move({ member, source }: Route, logger: Logger): Promise<boolean> {
    const { id, transport, hasCredentials } = this.#options
    const problem = `This process listens on loopback only, where the member at ${member} can't reach it`
    const listen = `listen: '${formatHostPort({ host: source, port: 0 })}'`
    if (!hasCredentials) {
      const advice = `Give all members secret or tls, or on a trusted network give this one insecure: true and ${listen}`
      this.#warn(logger, `${problem}, because it has neither secret nor tls. ${advice}`)
      return true
    }
    try {
      this.#address = (await listenAlsoOf.get(transport)?.(source)) ?? null
      logger.info(
        { node: id, address: this.#address, member },
        'Listening on the network for a member on another machine',
      )
      return true
    } catch (error) {
      if (!isRaftError(error, 'RAFT_STOPPED')) {
        this.#warn(logger, `${problem}. ${textOf(error)} Set listen to an address that the members can reach`)
      }
      return false
    }
  }

  #warn(logger: Logger, text: string): void {
    if (text !== this.#lastWarning) logger.warn({ node: this.#options.id }, text)
    this.#lastWarning = text
  }
}
