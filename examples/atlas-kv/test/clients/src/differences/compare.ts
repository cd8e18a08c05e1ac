// Sends the same commands to Atlas KV and a real redis-server, and compares the replies byte for byte. TTLs may differ
// by the time elapsed between the two calls. Known differences are reported with their reason.
import { oneLine } from '../../../../dist/log/one-line.js'
import { isX86 } from './redis-server.js'

/** Sends a command and resolves with the raw reply as a latin-1 string. */
export type SendCommand = (args: readonly Buffer[]) => string | Promise<string>

export interface Compared {
  /** Both replies, or null if the command was skipped because the servers could diverge after it. */
  readonly replies: { readonly atlas: string; readonly redis: string } | null
  /** Known reason for a difference, or null if the replies must match. */
  readonly reason: string | null
}

const TIMES = /^p?(ttl|expiretime)$/i
/** Tolerance for times in replies, in ms. It exceeds the delay between the calls to the two servers. */
const SLACK_MS = 30_000

const MISSING_WATCHED = 'WATCH of a missing key is left out: a key that comes and goes again before EXEC is not noticed'
const VISIBLE_CONTROLS = 'an error shows control characters of what it quotes, and never sends them to a terminal'
const NOT_IN_TRANSACTION = 'what asks the cluster is refused between MULTI and EXEC, and EXEC runs nothing'
const OTHER_FLOATS = 'left out: on this processor Redis computes with another number of digits than on x86-64'
const REFUSED_IN_TRANSACTION = '-ERR Command not allowed inside a transaction\r\n'

/** Compares replies, using one connection to each server. */
export class Comparison {
  readonly #atlas: SendCommand
  readonly #redis: SendCommand
  #isOpen = false
  /** Whether the open transaction has queued a command that returns a TTL or an expiry time. */
  #hasTimes = false

  constructor(atlas: SendCommand, redis: SendCommand) {
    this.#atlas = atlas
    this.#redis = redis
  }

  /** Flushes both servers and resets their connections. */
  async begin(): Promise<void> {
    for (const word of ['RESET', 'FLUSHALL']) {
      await this.#atlas([Buffer.from(word)])
      await this.#redis([Buffer.from(word)])
    }
    this.#isOpen = false
  }

  async send(command: readonly string[]): Promise<Compared> {
    const name = command[0]?.toLowerCase() ?? ''
    if (name === 'watch' && !this.#isOpen && (await this.#watchesMissingKey(command))) {
      return { replies: null, reason: MISSING_WATCHED }
    }
    if (name === 'incrbyfloat' && !isX86) return { replies: null, reason: OTHER_FLOATS }
    const args = command.map((word) => Buffer.from(word, 'latin1'))
    const redis = await this.#redis(args)
    const atlas = await this.#atlas(args)
    const isTimed = TIMES.test(name) || (name === 'exec' && this.#hasTimes)
    this.#follow(name, redis)
    if (atlas === redis || (isTimed && areClose(atlas, redis))) {
      return { replies: { atlas, redis: atlas }, reason: null }
    }
    if (this.#isOpen && atlas === REFUSED_IN_TRANSACTION) {
      await this.#discard()
      return { replies: { atlas, redis }, reason: NOT_IN_TRANSACTION }
    }
    const isEscaped = redis.startsWith('-') && `${oneLine(redis.slice(0, -2))}\r\n` === atlas
    return { replies: { atlas, redis }, reason: isEscaped ? VISIBLE_CONTROLS : null }
  }

  /** Whether any of the keys in a WATCH command doesn't exist. */
  async #watchesMissingKey(command: readonly string[]): Promise<boolean> {
    for (const key of command.slice(1)) {
      if ((await this.#redis([Buffer.from('EXISTS'), Buffer.from(key, 'latin1')])) === ':0\r\n') return true
    }
    return false
  }

  /** Discards the transaction on both servers, so that later commands are compared outside it. */
  async #discard(): Promise<void> {
    const args = [Buffer.from('DISCARD')]
    await this.#atlas(args)
    await this.#redis(args)
    this.#isOpen = false
  }

  #follow(name: string, redis: string): void {
    if (name === 'multi' && redis === '+OK\r\n') {
      this.#isOpen = true
      this.#hasTimes = false
    } else if (this.#isOpen && redis === '+QUEUED\r\n') this.#hasTimes ||= TIMES.test(name)
    // An EXEC with too many arguments leaves the transaction open.
    else if ((name === 'exec' || name === 'discard') && !redis.startsWith('-ERR')) this.#isOpen = false
  }
}

/** Whether two replies differ only in time values, within the tolerance. */
function areClose(atlas: string, redis: string): boolean {
  const ours = atlas.split('\r\n')
  const theirs = redis.split('\r\n')
  return (
    ours.length === theirs.length &&
    ours.every((line, i) => {
      const other = theirs[i] ?? ''
      if (line === other) return true
      return (
        /^:\d/.test(line) && /^:\d/.test(other) && Math.abs(Number(line.slice(1)) - Number(other.slice(1))) < SLACK_MS
      )
    })
  )
}
