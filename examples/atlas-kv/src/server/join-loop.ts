// Joins a node started with --raft-join to its cluster. It asks the given members in turn until the node is a member,
// without blocking on an unresponsive one. A node that has already been a member sends no requests; it learns from its
// cluster whether it still is one.
// RaftNode's `join` option can't be used here. It goes through the Raft port, which doesn't check passwords, and over
// HTTP and RESP the only request that checks a node's permission to join is the one that adds it. `join` also needs a
// member's Raft address before the node is constructed, whereas this node must start, so that it can be added manually,
// even if none of the given members responds.
import { setTimeout as wait } from 'node:timers/promises'
import type { Logger, RaftNode } from 'helios-raft'
import { formatAddress, type Address } from '../config/values.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import { type Joiner, joinFailure, requestJoin } from './join-request.js'

const FIRST_DELAY_MS = 250
const MAX_DELAY_MS = 5_000
/**
 * Timeout of a join request, after which it is retried. A member responds only once the new node has caught up and is a
 * voter.
 */
const REQUEST_MS = 60_000
/** The leader contacts a new member immediately. If it hasn't within this time, the next member is asked as well. */
const NEXT_MEMBER_MS = 2_000
/**
 * Default wait for the leader to contact an existing member. It does so immediately, unless it rejects the node's
 * store.
 */
const SETTLE_MS = 5_000
const POLL_MS = 50
/**
 * Matches the error returned when this node was already added under another address, such as localhost. That is
 * harmless once the node is in the cluster.
 */
const OTHER_ADDRESS = /is already a member at /

interface JoinLoopOptions {
  readonly node: Pick<RaftNode<KvCommand, KvResult>, 'status' | 'read'>
  /** HTTP or RESP addresses, at least one. */
  readonly members: readonly Address[]
  readonly joiner: Joiner
  readonly logger: Logger
  /**
   * How long to wait for the leader to make contact after being told that this node is already a member.
   * @defaultValue 5000
   */
  readonly settleMs?: number | undefined
  /** How long to wait for a member's response before also asking the next one. @defaultValue 2000 */
  readonly patienceMs?: number | undefined
}

export class JoinLoop {
  readonly #options: JoinLoopOptions
  /** Aborted on `stop` or once the node has joined, which cancels in-flight requests. */
  readonly #ended = new AbortController()

  constructor(options: JoinLoopOptions) {
    this.#options = options
  }

  /** Resolves when the node is a voting member, or on `stop`. Never rejects. */
  async run(): Promise<void> {
    const { node, members, logger, joiner } = this.#options
    const { configuration, suffrage } = node.status()
    if (configuration.members.length > 0) {
      const fate = suffrage === 'none' ? 'Removed from the cluster: add it again with RAFT ADD' : 'Already a member'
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
      const isAnswered = await this.#waitForResponse([...open.values()])
      if (signal.aborted) return
      if (!isAnswered && open.size < members.length) {
        logger.info({ member: formatAddress(member) }, 'No answer yet: asking the next member, too')
        continue
      }
      await this.#pause(delayMs)
      delayMs = Math.min(MAX_DELAY_MS, 2 * delayMs)
      // An operator may have added the node in the meantime.
      if (await this.#isVoter()) this.#finish()
    }
  }

  stop(): void {
    this.#ended.abort()
  }

  /**
   * Sends one join request, and ends the loop if the node has joined. Resolves on a response or a failure; never
   * rejects.
   */
  async #ask(member: Address, retryMs: number): Promise<void> {
    const { joiner, logger } = this.#options
    const { signal } = this.#ended
    const from = formatAddress(member)
    try {
      logger.info({ node: joiner.id, member: from }, 'Asking to join')
      const answer = await requestJoin(member, joiner, AbortSignal.any([signal, AbortSignal.timeout(REQUEST_MS)]))
      if (answer === 'added' || this.#knowsMembership() || (await this.#waitForLeader(from))) return this.#finish()
      if (!signal.aborted) logger.warn({ node: joiner.id, member: from, retryMs }, unknownStoreAdvice(joiner.id))
    } catch (error) {
      if (signal.aborted) return
      const reason = joinFailure(error)
      if (this.#knowsMembership() && OTHER_ADDRESS.test(reason)) return this.#finish()
      logger.warn({ member: from, reason, retryMs }, 'Not joined yet')
    }
  }

  /**
   * Returns whether this node is a voter. Confirms it with a read, because a node that is catching up may see an old
   * configuration in which a former member with its id was a voter.
   */
  async #isVoter(): Promise<boolean> {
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

  /**
   * Waits for any request to finish, and returns false on timeout. Keeps waiting while the leader is in contact,
   * because the node is then catching up.
   */
  async #waitForResponse(requests: readonly Promise<void>[]): Promise<boolean> {
    const { node, patienceMs = NEXT_MEMBER_MS } = this.#options
    const answered = Promise.race(requests).then(() => true)
    for (;;) {
      if (await Promise.race([answered, this.#pause(patienceMs).then(() => false)])) return true
      const { leaderContactMs } = node.status()
      if (this.#ended.signal.aborted || leaderContactMs === null || leaderContactMs > NEXT_MEMBER_MS) return false
    }
  }

  /** Waits for the leader to contact this node after it was reported to be a member. Returns false on timeout. */
  async #waitForLeader(from: string): Promise<boolean> {
    const { joiner, logger, settleMs = SETTLE_MS } = this.#options
    logger.info({ node: joiner.id, member: from }, 'Already a member: waiting for the cluster')
    const until = performance.now() + settleMs
    while (!this.#knowsMembership() && performance.now() < until && !this.#ended.signal.aborted) {
      await this.#pause(POLL_MS)
    }
    return this.#knowsMembership()
  }

  /** Sleeps for `ms`, or until `stop`. */
  #pause(ms: number): Promise<void> {
    return wait(ms, undefined, { signal: this.#ended.signal }).catch(() => {})
  }

  /** Returns whether the node knows the membership, which it can only have learned from its leader. */
  #knowsMembership(): boolean {
    return this.#options.node.status().configuration.members.length > 0
  }
}

/**
 * Returns advice for a node whose id is a member but that the cluster ignores. Members don't replicate to an unknown
 * store, because it has lost its vote history.
 */
function unknownStoreAdvice(id: string): string {
  return (
    `'${id}' is a member, but the cluster doesn't contact this node: the id is known with another store (was its disk lost?), ` +
    `or the member has another address. RAFT REMOVE ${id} on a member; this node joins by itself then`
  )
}
