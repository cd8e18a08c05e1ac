// A RESP connection to one node. Classifies each reply as ok, rejected or unknown.
import { dial } from '../../../../dist/net/outbound.js'
import { type Reply, RespClient } from '../../../../dist/resp/resp-client.js'
import type { Login, Member } from '../cluster/member.js'
import type { Answer } from '../checker/operations.js'
import { withTimeout } from './deadline.js'
import type { Tally } from './tally.js'

/** Reply timeout. It is longer than a node's own wait for a leader, so that the client receives the node's error. */
const REPLY_TIMEOUT_MS = 8_000
const CONNECT_MS = 2_000

/** Error prefixes that guarantee the command was not applied. */
const REJECTED = ['CLUSTERDOWN', 'LOADING', 'BUSY', 'TRYAGAIN', 'READONLY', 'EXECABORT', 'NOSCRIPT']
const UNKNOWN = ['TIMEOUT', 'UNKNOWN']
/** Error reply to commands pipelined after a rejected MULTI. */
const NOT_QUEUED = 'ERR not run: MULTI was refused'
/** A node that has noticed a full disk refuses writes. No fault explains the other OOM error, for full memory. */
const NO_SPACE = 'OOM the disks are nearly full'

export class RespCaller {
  readonly #client: RespClient
  readonly #tally: Tally
  /** Whether the connection is no longer usable. */
  isBroken = false

  private constructor(client: RespClient, tally: Tally) {
    this.#client = client
    this.#tally = tally
  }

  /** Connects and authenticates. Returns null if the node is unreachable or authentication fails. */
  static async connect(member: Member, login: Login | null, tally: Tally): Promise<RespCaller | null> {
    const { id, host, resp: port, trust } = member
    const connecting = RespClient.over(dial(trust, { address: { host, port }, id }))
    let client: RespClient
    try {
      client = await withTimeout(CONNECT_MS, connecting)
    } catch {
      connecting.then(
        (late) => late.close(),
        () => {},
      )
      return null
    }
    const caller = new RespCaller(client, tally)
    if (login === null) return caller
    const answer = await caller.send('AUTH', login.name, login.password)
    if (answer.outcome === 'ok') return caller
    caller.close()
    return null
  }

  async send(...args: readonly string[]): Promise<Answer<Reply>> {
    if (this.isBroken) return { outcome: 'rejected' }
    try {
      return this.#classify(args, await withTimeout(REPLY_TIMEOUT_MS, this.#client.call(...args)))
    } catch {
      // Without a reply, the outcome is unknown. Close the connection so that a late reply isn't matched to the next
      // call.
      this.close()
      return { outcome: 'unknown' }
    }
  }

  close(): void {
    this.isBroken = true
    this.#client.close()
  }

  #classify(args: readonly string[], reply: Reply): Answer<Reply> {
    if (!(reply instanceof Error)) return { outcome: 'ok', output: reply }
    const [word = ''] = reply.message.split(' ')
    if (UNKNOWN.includes(word)) return { outcome: 'unknown' }
    const isKnown = REJECTED.includes(word) || [NOT_QUEUED, NO_SPACE].some((text) => reply.message.startsWith(text))
    if (!isKnown) this.#tally.recordUnexpected(`${args.join(' ')} was answered with: ${reply.message}`)
    return { outcome: 'rejected' }
  }
}
