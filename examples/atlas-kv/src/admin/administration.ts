// Handles admin requests from both RESP and HTTP: listing and changing the members. Adds retries and validation to
// RaftNode's public methods. Stateless except for some snapshot bookkeeping.
import { setTimeout as wait } from 'node:timers/promises'
import type { Logger, Member, MembershipOptions, MemberSpec, RaftNode, SnapshotMeta } from 'helios-raft'
import { isRaftError, RaftError } from 'helios-raft'
import { addressOf, isWildcard } from '../config/values.js'
import { UsageError } from '../config/usage-error.js'
import { withAtlasDiskAdvice } from '../log/disk-advice.js'
import { badRequest, HttpError } from './http-error.js'
import { NodeClient } from '../net/node-client.js'
import { addressesOf } from '../node/addresses.js'
import type { KvCommand, KvResult } from '../state-machine/command.js'
import { forwardToLeader, LIST_TIMEOUT_MS } from './forward-to-leader.js'
import { type ClusterView, clusterView } from './node-view.js'

/** The RaftNode methods that admin requests use. */
type AdminNode = Pick<
  RaftNode<KvCommand, KvResult>,
  | 'status'
  | 'read'
  | 'addMember'
  | 'updateMember'
  | 'promote'
  | 'demote'
  | 'removeMember'
  | 'transferLeadership'
  | 'takeSnapshot'
  | 'leader'
>

/** Timeout after which the outcome of a change is reported as unknown. Retrying is safe. */
const CHANGE_TIMEOUT_MS = 120_000
/** Default wait for a pending membership change. Most changes take only a few round trips. */
const PENDING_CHANGE_WAIT_MS = 1_000
const RETRY_MS = 50

interface AdministrationOptions {
  readonly node: AdminNode
  /** Client for requests to other nodes. @defaultValue a client without TLS or a password */
  readonly client?: NodeClient | undefined
  /** How long to wait for a pending membership change to finish. @defaultValue 1000 */
  readonly patienceMs?: number | undefined
  readonly logger?: Pick<Logger, 'debug'> | undefined
}

export class Administration {
  readonly #node: AdminNode
  readonly #client: NodeClient
  readonly #patienceMs: number
  readonly #logger: AdministrationOptions['logger']
  #snapshotsInProgress = 0
  #lastSaveAt = Math.floor(Date.now() / 1000)

  constructor({ node, client = new NodeClient(), patienceMs = PENDING_CHANGE_WAIT_MS, logger }: AdministrationOptions) {
    this.#node = node
    this.#client = client
    this.#patienceMs = patienceMs
    this.#logger = logger
  }

  /** Unix time in seconds when the last snapshot became durable, or the server's start time if none has yet. */
  get lastSaveAt(): number {
    return this.#lastSaveAt
  }

  /** Updates `lastSaveAt`. Call it when a local snapshot becomes durable. */
  observeSnapshot(): void {
    this.#lastSaveAt = Math.floor(Date.now() / 1000)
  }

  /**
   * Returns the leader's view of the members, because only the leader tracks their progress. Falls back to the local
   * view if the leader is unreachable.
   * @param wasForwarded - true if another node forwarded the request here as the presumed leader; it is not forwarded
   * again
   */
  async members(wasForwarded = false): Promise<ClusterView> {
    const { id, role, leader } = this.#node.status()
    const { http } = addressesOf(leader)
    if (role !== 'leader' && leader !== null && http !== '' && !wasForwarded) {
      const target = { client: this.#client, id: leader.id, http, from: id }
      const request = { path: '/admin/nodes', method: 'GET', timeoutMs: LIST_TIMEOUT_MS } as const
      const seen = await forwardToLeader({ ...target, ...request }).catch((error: unknown) => {
        // Not a warning: cluster clients poll the members throughout a failover.
        this.#logger?.debug({ leader: leader.id, error }, 'The leader did not list the members; using the local view')
      })
      if (isClusterView(seen)) return seen
    }
    return clusterView(this.#node.status())
  }

  /**
   * Adds a member.
   * @returns the resulting member, and whether it is new
   * @throws HttpError, RaftError
   */
  async add(spec: MemberSpec): Promise<{ readonly member: Member; readonly isNew: boolean }> {
    checkAddress(spec.address)
    await this.#confirmQuorum()
    const isNew = this.#find(spec.id) === null
    const adding = this.#change(spec.id, (options) => this.#node.addMember(spec, options))
    const member = await adding.catch((error: unknown) => this.#throwPartialAdd(error, isNew ? spec.id : null))
    return { member: member ?? { ...spec, suffrage: spec.suffrage ?? 'voter' }, isNew }
  }

  /**
   * A node that is down, or whose state differs, still gets added, as a learner. Report that case as an unknown outcome,
   * because a rejection would imply that nothing changed.
   */
  async #throwPartialAdd(error: unknown, added: string | null): Promise<never> {
    const isRefusedVote = isRaftError(error, 'RAFT_TIMEOUT', 'RAFT_DIVERGED') && error.outcome !== 'unknown'
    if (added === null || !isRefusedVote) throw error
    const isIn = await this.#confirmQuorum()
      .then(() => this.#find(added) !== null)
      .catch(() => true)
    throw isIn ? new HttpError(error.code === 'RAFT_TIMEOUT' ? 504 : 503, error.code, error.message, 'unknown') : error
  }

  /** Changes the address of a member that keeps its store. @throws HttpError 404 for an unknown id, RaftError */
  async update(id: string, address: string): Promise<Member | null> {
    checkAddress(address)
    await this.#expectMember(id)
    return this.#change(id, (options) => this.#node.updateMember(id, { address }, options))
  }

  /**
   * Removes a member.
   * @param force - remove it even if too few of the remaining members are reachable; nothing is committed until enough
   * are
   * @throws HttpError 404 for an unknown id, RaftError
   */
  async remove(id: string, { force = false }: { readonly force?: boolean } = {}): Promise<void> {
    await this.#expectMember(id)
    await this.#change(id, (options) => {
      const forced: MembershipOptions = force ? { ...options, force } : options
      return this.#node.removeMember(id, forced)
    })
  }

  /** @throws HttpError 404 for an unknown id, RaftError */
  async promote(id: string): Promise<Member | null> {
    await this.#expectMember(id)
    return this.#change(id, (options) => this.#node.promote(id, options))
  }

  /** @throws HttpError 404 for an unknown id, RaftError */
  async demote(id: string): Promise<Member | null> {
    await this.#expectMember(id)
    return this.#change(id, (options) => this.#node.demote(id, options))
  }

  /**
   * Transfers leadership to the given voter, or to the best candidate. A follower forwards the request over HTTP if it
   * knows the leader's address.
   * @param wasForwarded - true if another node forwarded the request here as the presumed leader; it is not forwarded
   * again
   * @returns the id of the leader after the transfer
   * @throws HttpError, RaftError
   */
  async transfer(to: string | undefined, wasForwarded = false): Promise<string | null> {
    const { id, role, leader } = this.#node.status()
    if (role === 'leader' || wasForwarded) {
      await this.#node.transferLeadership(to)
      return this.#node.leader?.id ?? null
    }
    if (leader === null) throw new RaftError('RAFT_NO_LEADER', `'${id}' is not the leader, and no leader is known`)
    const { http, resp } = addressesOf(leader)
    if (http !== '') {
      const target = { client: this.#client, id: leader.id, http, from: id }
      const answer = (await forwardToLeader({ ...target, path: '/admin/transfer', method: 'POST', body: { to } })) as {
        readonly leader?: unknown
      }
      return typeof answer.leader === 'string' ? answer.leader : null
    }
    const where = resp === '' ? `'${leader.id}'` : `'${leader.id}' at ${resp}`
    throw new HttpError(
      503,
      'RAFT_NOT_LEADER',
      `'${id}' is not the leader, and only the leader can transfer leadership: ask ${where}`,
    )
  }

  /** Whether a snapshot requested through this object is in progress. */
  get isSaving(): boolean {
    return this.#snapshotsInProgress > 0
  }

  /** @throws RaftError */
  async snapshot(): Promise<SnapshotMeta> {
    this.#snapshotsInProgress += 1
    try {
      return await this.#node.takeSnapshot()
    } finally {
      this.#snapshotsInProgress -= 1
    }
  }

  async #expectMember(id: string): Promise<void> {
    await this.#confirmQuorum()
    if (this.#find(id) === null) throw new HttpError(404, 'NOT_FOUND', `'${id}' is not a member of this cluster`)
  }

  /** Confirms that there is a leader with a quorum, and brings this node's view of the membership up to date. */
  async #confirmQuorum(): Promise<void> {
    try {
      await this.#node.read(() => undefined)
    } catch (error) {
      if (!isRaftError(error, 'RAFT_TIMEOUT')) throw error
      const { explanation } = withAtlasDiskAdvice(this.#node.status())
      const reason = explanation === null ? 'retry when a majority is available' : explanation
      throw new RaftError('RAFT_NO_LEADER', `no quorum answered: ${reason}`, { cause: error })
    }
  }

  /**
   * Runs a membership change. Retries briefly while another change or a leadership transfer is in progress, because
   * those usually finish quickly.
   */
  async #change(
    id: string,
    ask: (options: { readonly timeoutMs: number }) => Promise<{ readonly members: readonly Member[] }>,
  ): Promise<Member | null> {
    const deadline = performance.now() + this.#patienceMs
    for (;;) {
      try {
        const { members } = await ask({ timeoutMs: CHANGE_TIMEOUT_MS })
        return members.find((member) => member.id === id) ?? null
      } catch (error) {
        const isBusy = isRaftError(error, 'RAFT_CONFIGURATION_PENDING', 'RAFT_TRANSFERRING')
        if (!isBusy || performance.now() >= deadline) throw error
        await wait(RETRY_MS)
      }
    }
  }

  #find(id: string): Member | null {
    const { id: own, role, configuration } = this.#node.status()
    // A read that is already in flight still completes during shutdown, but by then the status no longer lists the
    // members.
    if (role === 'stopped' || role === 'failed') {
      throw new RaftError('RAFT_STOPPED', `'${own}' is stopping: ask another node`)
    }
    return configuration.members.find((member) => member.id === id) ?? null
  }
}

/** A loose check, because a leader on another version may omit fields. Missing fields are shown as empty. */
function isClusterView(seen: unknown): seen is ClusterView {
  return typeof seen === 'object' && seen !== null && 'nodes' in seen && Array.isArray(seen.nodes)
}

/** Rejects an address that the other members could not dial. */
function checkAddress(text: string): void {
  try {
    const address = addressOf(text, 'the address')
    if (isWildcard(address) || address.port === 0) {
      throw badRequest(`${text} is not an address that the other members can dial: name a host and a port`)
    }
  } catch (error) {
    throw error instanceof UsageError ? badRequest(error.message) : error
  }
}
