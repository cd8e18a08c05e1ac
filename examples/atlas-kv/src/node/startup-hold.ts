// Delays the first reads and writes of a new single-node cluster. The node may be a member of another cluster that has
// lost its disk. That cluster dials it within about a second. Before then, a read would find no keys, and a single write
// would keep the two apart (H49).
import { RaftError, type RaftNode } from 'helios-raft'
import type { KvCommand, KvResult } from '../state-machine/command.js'

/** The subset of RaftNode that the client ports use. */
export type ClientNode = Pick<
  RaftNode<KvCommand, KvResult>,
  'read' | 'backup' | 'openSession' | 'replicas' | 'status' | 'isLeader' | 'leader'
>

export class StartupHold {
  #opened: Promise<void> | null
  #settle: ((error: RaftError | null) => void) | null = null
  #timer: NodeJS.Timeout | undefined

  constructor() {
    this.#opened = new Promise((resolve, reject) => {
      this.#settle = (error) => (error === null ? resolve() : reject(error))
    })
    // There may be no call to receive the refusal.
    this.#opened.catch(() => {})
  }

  /** What a call has to wait for; null once the hold is released. Rejects if the hold was refused. */
  get opened(): Promise<void> | null {
    return this.#opened
  }

  releaseAfter(ms: number): void {
    if (this.#settle !== null) this.#timer = setTimeout(() => this.release(), ms)
  }

  /** Lets all calls through, unless they were refused already. */
  release(): void {
    if (this.#settle === null) return
    this.#opened = null
    this.#end(null)
  }

  /** Rejects the waiting calls and all later ones, unless the hold was released already. */
  refuse(): void {
    const text = 'this node stopped before it had served its first request'
    this.#end(new RaftError('RAFT_NO_LEADER', text, { outcome: 'rejected' }))
  }

  #end(error: RaftError | null): void {
    clearTimeout(this.#timer)
    this.#settle?.(error)
    this.#settle = null
  }
}

/** Returns a view of the node whose reads and backups wait for the hold. */
export function withHeldReads(node: ClientNode, hold: Pick<StartupHold, 'opened'>): ClientNode {
  return {
    read: (query, options) => hold.opened?.then(() => node.read(query, options)) ?? node.read(query, options),
    async *backup(options) {
      await hold.opened
      yield* node.backup(options)
    },
    openSession: (options) => node.openSession(options),
    replicas: (index, count, options) => node.replicas(index, count, options),
    status: () => node.status(),
    get isLeader() {
      return node.isLeader
    },
    get leader() {
      return node.leader
    },
  }
}
