// Atlas KV clients that write continuously and track acknowledged writes, unknown outcomes and the longest gap between
// acknowledgements. A rejected INCR is not counted. A client switches nodes when its node is down or
// removed.
import { RespClient } from '../../src/resp/resp-client.js'

interface AtlasLoadOptions {
  readonly clients: number
  /** Returns the RESP ports that clients can currently use. */
  readonly ports: () => readonly number[]
  /** @defaultValue a plaintext connection without a password */
  readonly connect?: ((port: number) => Promise<RespClient>) | undefined
}

export class AtlasLoad {
  /** Number of acknowledged INCRs of the key `n`. */
  acknowledged = 0
  unknown = 0
  /** Keys whose SET was acknowledged, with their values. */
  readonly values = new Map<string, string>()
  /** Unexpected errors that no client should ever receive. */
  readonly unexpectedErrors: string[] = []
  /** The longest time without an acknowledged INCR, ms. */
  longestGapMs = 0
  #lastAt = performance.now()
  #isStopped = false
  readonly #connect: (port: number) => Promise<RespClient>
  readonly #waiting = new Set<() => void>()
  readonly #running: Promise<unknown>

  constructor({ clients, ports, connect = (port) => RespClient.connect(port) }: AtlasLoadOptions) {
    this.#connect = connect
    this.#running = Promise.all(Array.from({ length: clients }, (_, i) => this.#client(i, ports)))
  }

  /** Resolves after `count` more INCRs are acknowledged. */
  async waitForMore(count: number): Promise<void> {
    const target = this.acknowledged + count
    while (this.acknowledged < target) await new Promise<void>((resolve) => this.#waiting.add(resolve))
  }

  async end(): Promise<void> {
    this.#isStopped = true
    await this.#running
  }

  async #client(number: number, ports: () => readonly number[]): Promise<void> {
    for (let turn = number; !this.#isStopped; turn++) {
      const open = ports()
      const client = await this.#connect(open[turn % open.length] ?? 0).catch(() => null)
      if (client === null) continue
      await this.#write(client, `${number}-${turn}`)
      client.close()
    }
  }

  /** Writes until the node stops serving or the load is stopped. */
  async #write(client: RespClient, prefix: string): Promise<void> {
    for (let i = 0; !this.#isStopped; i++) {
      const key = `${prefix}-${i}`
      const [counted, set] = await Promise.all([
        client.call('INCR', 'n').catch(() => new Error('UNKNOWN connection lost')),
        client.call('SET', key, `value ${key}`).catch(() => new Error('UNKNOWN connection lost')),
      ])
      if (set === 'OK') this.values.set(key, `value ${key}`)
      if (typeof counted === 'number') this.#acknowledge()
      else if (counted instanceof Error && this.#refused(counted.message)) return
    }
  }

  #acknowledge(): void {
    const now = performance.now()
    this.longestGapMs = Math.max(this.longestGapMs, now - this.#lastAt)
    this.#lastAt = now
    this.acknowledged += 1
    for (const resolve of this.#waiting) resolve()
    this.#waiting.clear()
  }

  /** Records an error and returns whether the client should switch nodes. */
  #refused(message: string): boolean {
    if (/^(UNKNOWN|TIMEOUT) /.test(message)) this.unknown += 1
    else if (!/^(CLUSTERDOWN|BUSY|LOADING) /.test(message)) this.unexpectedErrors.push(message)
    return !message.startsWith('BUSY')
  }
}
