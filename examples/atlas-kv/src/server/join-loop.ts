// Brings a node that was started with --raft-join into its cluster. It asks the given members in turn until the node is a
// member, and waits for none that hangs. A node that has been a member asks nobody: its cluster tells it whether it still is one.
//
// The option `join` of RaftNode can't do this: it asks at the Raft port, which knows no passwords, and the only request over HTTP and
// RESP that checks a new node's right to join is the one that adds it. Also, `join` needs a member's Raft address before the node is
// made, while this node must start, and can be added by hand, even if none of the given members answers.
import { setTimeout as wait } from 'node:timers/promises'
import type { Logger, RaftNode } from 'helios-raft'
import { formatAddress, type Address } from '../config/values.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import { type Joiner, joinFailure, requestJoin } from './join-request.js'

const FIRST_DELAY_MS = 250
const MAX_DELAY_MS = 5_000
/** A member answers when the new node has caught up and votes. After this time it is asked again. */
const REQUEST_MS = 60_000
/** The leader contacts a new member at once. Without a sign of it by then, the next member is asked as well. */
const PATIENCE_MS = 2_000
/** The leader contacts a new member at once, unless it refuses the node's store. */
const SETTLE_MS = 5_000
const LOOK_MS = 50
/** Marks the refusal sent when someone else has added this node, perhaps as localhost. A node that is already in needs no other address. */
const OTHER_ADDRESS = /is already a member at /

interface JoinLoopOptions {
  readonly node: Pick<RaftNode<KvCommand, KvResult>, 'status' | 'read'>
  /** HTTP or RESP addresses, at least one. */
  readonly members: readonly Address[]
  readonly joiner: Joiner
  readonly logger: Logger
  /** How long a node that is told that it is a member waits for the leader to contact it. @defaultValue 5000 */
  readonly settleMs?: number | undefined
  /** How long a member may stay silent before the next one is asked as well. @defaultValue 2000 */
  readonly patienceMs?: number | undefined
}

export class JoinLoop {
  readonly #options: JoinLoopOptions
  /** Also when the node has joined: requests that are still open end then. */
  readonly #ended = new AbortController()

  constructor(options: JoinLoopOptions) {
    this.#options = options
  }

  /** Resolves when the node is a member and votes, or at `stop`. Never rejects. */
  async run(): Promise<void> {
    const { node, members, logger, joiner } = this.#options
    const { configuration, suffrage } = node.status()
    if (configuration.members.length > 0) {
      const fate =
        suffrage === 'none' ? 'Was removed from its cluster: add it again with RAFT ADD' : 'Is a member already'
      return logger.info({ node: joiner.id }, fate)
    }
    const { signal } = this.#ended
    const open = new Map<Address, Promise<void>>()
    let delayMs = FIRST_DELAY_MS
    for (let attempt = 0; !signal.aborted; attempt++) {
      const member = members[attempt % members.length]
      if (member === undefined) return
      if (!open.has(member)) {
        const asked = this.#ask(member, delayMs).finally(() => open.delete(member))
        open.set(member, asked)
      }
      const isAnswered = await this.#hears([...open.values()])
      if (signal.aborted) return
      if (!isAnswered && open.size < members.length) {
        logger.info({ member: formatAddress(member) }, 'No answer yet: asking the next member, too')
        continue
      }
      await this.#pause(delayMs)
      delayMs = Math.min(MAX_DELAY_MS, 2 * delayMs)
      // Somebody else may have added it.
      if (await this.#votes()) this.#finish()
    }
  }

  stop(): void {
    this.#ended.abort()
  }

  /** Resolves when the member has answered or can't; the loop has ended then if the node has joined. Never rejects. */
  async #ask(member: Address, retryMs: number): Promise<void> {
    const { joiner, logger } = this.#options
    const { signal } = this.#ended
    const from = formatAddress(member)
    try {
      logger.info({ node: joiner.id, member: from }, 'Asking to join')
      const answer = await requestJoin(member, joiner, AbortSignal.any([signal, AbortSignal.timeout(REQUEST_MS)]))
      if (answer === 'added' || this.#isInside() || (await this.#settles(from))) return this.#finish()
      if (!signal.aborted) logger.warn({ node: joiner.id, member: from, retryMs }, strangerAdvice(joiner.id))
    } catch (error) {
      if (signal.aborted) return
      const reason = joinFailure(error)
      if (this.#isInside() && OTHER_ADDRESS.test(reason)) return this.#finish()
      logger.warn({ member: from, reason, retryMs }, 'Not joined yet')
    }
  }

  /** While it catches up, a node may see an old configuration in which an earlier member with its id voted. The read waits for the current one. */
  async #votes(): Promise<boolean> {
    const { node } = this.#options
    const isVoter = (): boolean => node.status().suffrage === 'voter'
    if (!isVoter()) return false
    const current = await node.read(isVoter, { signal: this.#ended.signal }).catch(() => null)
    return current?.value === true
  }

  #finish(): void {
    if (this.#ended.signal.aborted) return
    this.#options.logger.info({ node: this.#options.joiner.id }, 'Joined the cluster')
    this.#ended.abort()
  }

  /** Whether one of the requests has ended. While the leader contacts this node, it is catching up, and one of them will. */
  async #hears(requests: readonly Promise<void>[]): Promise<boolean> {
    const { node, patienceMs = PATIENCE_MS } = this.#options
    const answered = Promise.race(requests).then(() => true)
    for (;;) {
      if (await Promise.race([answered, this.#pause(patienceMs).then(() => false)])) return true
      const { leaderContactMs } = node.status()
      if (this.#ended.signal.aborted || leaderContactMs === null || leaderContactMs > PATIENCE_MS) return false
    }
  }

  /** Whether the cluster treats this node as the member that it is said to be. */
  async #settles(from: string): Promise<boolean> {
    const { joiner, logger, settleMs = SETTLE_MS } = this.#options
    logger.info({ node: joiner.id, member: from }, 'Is a member already: waiting for the cluster')
    const until = performance.now() + settleMs
    while (!this.#isInside() && performance.now() < until && !this.#ended.signal.aborted) {
      await this.#pause(LOOK_MS)
    }
    return this.#isInside()
  }

  /** Ends early at `stop`. */
  #pause(ms: number): Promise<void> {
    return wait(ms, undefined, { signal: this.#ended.signal }).catch(() => {})
  }

  /** Whether it knows the membership, which only its leader can have told it. */
  #isInside(): boolean {
    return this.#options.node.status().configuration.members.length > 0
  }
}

/** The members send nothing to a store that they don't know, because it has lost its votes. */
function strangerAdvice(id: string): string {
  return (
    `'${id}' is a member, but the cluster doesn't contact this node: the id is known with another store (was its disk lost?), ` +
    `or the member has another address. RAFT REMOVE ${id} on a member; this node joins by itself then`
  )
}
