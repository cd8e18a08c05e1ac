// One connection over RESP to one node, and what its answers mean for the one who asked.
import { dial } from '../../../../dist/doors/outbound.js'
import { type Reply, RespClient } from '../../../../dist/resp/resp-client.js'
import type { Login, Member } from '../cluster/member.js'
import type { Answer } from '../judge/operations.js'
import { within } from './deadline.js'
import type { Tally } from './tally.js'

/** Longer than a node tries to find a leader, so that its own verdict is heard. */
const ANSWER_MS = 8_000
const CONNECT_MS = 2_000

/** Errors that mean that nothing was applied. */
const REJECTED = ['CLUSTERDOWN', 'LOADING', 'BUSY', 'TRYAGAIN', 'READONLY', 'EXECABORT', 'NOSCRIPT']
const UNKNOWN = ['TIMEOUT', 'UNKNOWN']
/** What is queued behind a refused MULTI. */
const NOT_QUEUED = 'ERR not run: MULTI was refused'

export class RespCaller {
  readonly #client: RespClient
  readonly #tally: Tally
  /** Whether the connection can't be used any more. */
  isBroken = false

  private constructor(client: RespClient, tally: Tally) {
    this.#client = client
    this.#tally = tally
  }

  /** Null when the node isn't there or doesn't let us in. */
  static async connect(member: Member, login: Login | null, tally: Tally): Promise<RespCaller | null> {
    const { id, host, resp: port, trust } = member
    const connecting = RespClient.over(dial(trust, { address: { host, port }, id }))
    let client: RespClient
    try {
      client = await within(CONNECT_MS, connecting)
    } catch {
      connecting.then(
        (late) => late.close(),
        () => {},
      )
      return null
    }
    const caller = new RespCaller(client, tally)
    if (login === null) return caller
    const answer = await caller.ask('AUTH', login.name, login.password)
    if (answer.outcome === 'ok') return caller
    caller.close()
    return null
  }

  async ask(...args: readonly string[]): Promise<Answer<Reply>> {
    if (this.isBroken) return { outcome: 'rejected' }
    try {
      return this.#meaning(args, await within(ANSWER_MS, this.#client.call(...args)))
    } catch {
      // Without an answer nobody knows, and a late one must not be taken for that of the next call.
      this.close()
      return { outcome: 'unknown' }
    }
  }

  close(): void {
    this.isBroken = true
    this.#client.close()
  }

  #meaning(args: readonly string[], reply: Reply): Answer<Reply> {
    if (!(reply instanceof Error)) return { outcome: 'ok', output: reply }
    const [word = ''] = reply.message.split(' ')
    if (UNKNOWN.includes(word)) return { outcome: 'unknown' }
    const isKnown = REJECTED.includes(word) || reply.message.startsWith(NOT_QUEUED)
    if (!isKnown) this.#tally.surprise(`${args.join(' ')} was answered with: ${reply.message}`)
    return { outcome: 'rejected' }
  }
}
