/// <reference lib="esnext.disposable" preserve="true" />
// The public API types of `helios-raft/cluster`, and what each call guarantees.
import type { CallOptions } from '../node/options/call-options.js'
import type { AnyRaftNode } from '../node/raft-node.js'
import type { StateMachine } from '../interfaces/state-machine.js'
import type { Channel } from './channels/types.js'
import type { AddedJob, AddOptions, Queue, QueueSummary } from './queues/types.js'
import type { Frozen, IfPlain, Plain } from './value-types.js'

/**
 * The processes of an application as one cluster: each of them opens it, and they share locks, roles, jobs, maps and
 * queues.
 */
export interface Cluster extends AsyncDisposable {
  /** The node of this process: status, membership, backups and events. */
  readonly node: AnyRaftNode
  /**
   * After it resolves, local reads reflect everything that was acknowledged anywhere before the call.
   * @throws RaftError as `read` of RaftNode
   */
  sync(options?: CallOptions): Promise<void>
  /**
   * The map with this name. It is created by the first write. Its values are plain data: no `Date`, `Map`, bigint or
   * class instance.
   * @example
   * import { MemoryNetwork, memoryStorage } from 'helios-raft'
   * import { openCluster } from 'helios-raft/cluster'
   *
   * const cluster = await openCluster({ storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
   * const prices = cluster.map('prices')
   * await prices.set('bolt', { cents: 12 }, { ttlMs: 60_000 })
   * console.log(prices.get('bolt')) // { cents: 12 }
   */
  map<V = unknown>(name: IfPlain<V, string>): ReplicatedMap<V>
  /**
   * The lock with this name. Only one call holds it at a time, across all processes.
   * @example
   * import { MemoryNetwork, memoryStorage } from 'helios-raft'
   * import { openCluster } from 'helios-raft/cluster'
   *
   * const cluster = await openCluster({ storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
   * const report = await cluster.lock('report').run({ waitMs: 3_000 }, async ({ token, signal }) => {
   *   // Pass `signal` on to what takes long, and `token` to what you write.
   *   return 'written'
   * })
   * console.log(report) // written
   */
  lock(name: string): Lock
  /**
   * Runs `task` in one of the processes that apply for `role`, for as long as that process is alive and holds the role.
   * A task that returns keeps the role until its signal aborts. If the task throws, the error is logged, the role is
   * released, and this process applies again after a pause.
   * @example
   * import { setTimeout as sleep } from 'node:timers/promises'
   * import { MemoryNetwork, memoryStorage } from 'helios-raft'
   * import { openCluster } from 'helios-raft/cluster'
   *
   * const cluster = await openCluster({ storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
   * const standing = cluster.lead('mailer', async ({ signal }) => {
   *   while (!signal.aborted) await sleep(1_000, null, { signal }) // send the mail here
   * })
   * await standing.stop()
   * console.log(cluster.leaderOf('mailer')) // null
   */
  lead(role: string, task: (held: Held) => Promise<void> | void): Standing
  /** The id of the process that holds the role, as far as this process knows; null for none. */
  leaderOf(role: string): string | null
  /**
   * Runs the task in the first process that asks for `key`, and in no other until `forMs` has passed, even if the task
   * fails or its process ends. The task's signal also aborts after `forMs`. Until then no other process gets the job,
   * whatever log time does. Resolves when the task has ended, with whether it ran here. Use a `forMs` of at least 5 s:
   * a call may wait that long for the cluster, and would then find the key free and run the job again.
   * @param key - the same in all processes. For a job on a schedule: its name and the time at which it was due, not the time of the call
   * @throws RaftError RAFT_TIMEOUT or RAFT_NO_LEADER (no majority answered within `forMs`, 5 s at least and 30 s at
   *   most), RAFT_OVERLOADED (too many jobs are remembered), RAFT_STOPPED, RAFT_INVALID_OPTION: it didn't run here.
   *   Also rethrows what the task throws
   * @example
   * import { MemoryNetwork, memoryStorage } from 'helios-raft'
   * import { openCluster } from 'helios-raft/cluster'
   *
   * const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
   * const day = new Date().toISOString().slice(0, 10)
   * await cluster.once(`report ${day}`, { forMs: 48 * 3_600_000 }, ({ signal }) => {
   *   signal.throwIfAborted() // right before a write
   *   console.log('sent') // sent
   * })
   * await cluster.close()
   */
  once(key: string, options: { readonly forMs: number }, task: (held: Held) => Promise<void> | void): Promise<boolean>
  /**
   * How the last run of a job went, as far as this process knows; null when there was none, or it has been forgotten.
   */
  runOf(key: string): JobRun | null
  /**
   * The queue with this name: jobs that are kept on disk until some process has run them.
   * @example
   * import { MemoryNetwork, memoryStorage } from 'helios-raft'
   * import { openCluster } from 'helios-raft/cluster'
   *
   * const cluster = await openCluster({ storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
   * const mails = cluster.queue('mails')
   * mails.work(async ({ data }) => `sent ${data}`)
   * const job = await mails.add('welcome', { id: 'welcome-17' })
   * console.log(await job.result()) // sent welcome
   * await cluster.close()
   */
  queue<Data = unknown, Result = unknown>(name: IfPlain<Data, IfPlain<Result, string>>): Queue<Data, Result>
  /** The queues that have a job, a worker or a schedule, or are paused, sorted by name, as far as this process knows. */
  queues(): readonly QueueSummary[]
  /**
   * Changes map keys and adds jobs atomically, in one log entry. Resolves with the jobs in the order they were added,
   * or with null if a key's version did not match `ifVersion`. It accepts up to 1,000 calls and about 1 MB.
   * @throws RaftError as `set` of a map and `add` of a queue
   */
  write(collect: (writes: Writes) => void): Promise<readonly AddedJob<unknown>[] | null>
  /**
   * The channel with this name, for messages to the processes that are currently running. Messages are plain data and
   * are never stored.
   * @example
   * import { MemoryNetwork, memoryStorage } from 'helios-raft'
   * import { openCluster } from 'helios-raft/cluster'
   *
   * const cluster = await openCluster({ id: 'a', storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
   * const news = cluster.channel('news')
   * const heard = news.listen()
   * news.send({ stale: '/prices' })
   * for await (const { from, message, missed } of heard) {
   *   console.log(from, message, missed) // a { stale: '/prices' } 0
   *   break
   * }
   * await cluster.close()
   */
  channel<M = unknown>(name: IfPlain<M, string>): Channel<M>
  /** A state machine from `states`. Each proposed command is applied once. */
  state<Command, Result>(name: string): ClusterPart<Command, Result>
  /**
   * How many more failures the cluster can tolerate, and whether this process is ready, as far as it currently knows.
   */
  health(): Health
  /**
   * Waits for running queue jobs to finish, for up to their worker's `closeMs`. Then it aborts everything this process
   * holds, releases it all at once, passes its vote to a spare if there is one, and stops the node. Tasks get one
   * second to finish; after that, others may start even if these are still running. Pending calls reject with
   * RAFT_STOPPED.
   * @throws RaftError only with `leave`. RAFT_INVALID_CONFIGURATION: the others could not continue, and nothing was
   *   closed. RAFT_TIMEOUT: it is closed, and may still be a member. RAFT_STOPPED: it was already closed without
   *   `leave`
   */
  close(options?: CloseOptions): Promise<void>
}

/** Collects the calls made by the function passed to `write`. They return nothing, so don't `await` them. */
export interface Writes {
  /** Each key may be changed once. */
  map<V = unknown>(
    name: IfPlain<V, string>,
  ): {
    set<Given = V>(key: string, value: Plain<V, Given>, options?: SetOptions): void
    delete(key: string, options?: { readonly ifVersion?: number | undefined }): void
  }
  /** A job whose `id` already exists isn't added, and doesn't prevent the rest of the write. */
  queue<Data = unknown>(
    name: IfPlain<Data, string>,
  ): { add<Given = Data>(data: Plain<Data, Given>, options?: AddOptions): void }
}

/** Options of `close`. */
export interface CloseOptions {
  /**
   * This process won't be back: it is removed, and gives up its vote even if nobody can take it over.
   * @defaultValue false
   */
  readonly leave?: boolean | undefined
}

/** What `health` returns. The leader notices a killed voter within a second, other processes within `aliveMs`. */
export interface Health {
  /** How many more voters may fail; -1 while this process can't hear a majority. */
  readonly bears: number
  /** How many processes vote. */
  readonly voters: number
  /** How many should vote, if enough processes have a disk. */
  readonly wanted: number
  /** The voters that don't answer. */
  readonly missing: readonly string[]
  /**
   * For a readiness probe. It becomes true when this process has caught up and, if it may vote, the cluster can
   * tolerate another failure, so a rollout stops the next process only when that is safe. It then stays true as long as
   * the cluster serves this process.
   */
  readonly ready: boolean
  /** Present once `close` has been called. This process is then not `ready`. */
  readonly isClosing?: true
  /** The same in words: `3 of 3 voters answer: one more may fail`. */
  readonly text: string
}

/** What a task holds. */
export interface Held {
  /**
   * A fencing token. It only ever increases, across all locks, roles and jobs, so a protected resource can refuse a
   * token smaller than one it has seen.
   */
  readonly token: number
  /**
   * Aborts when it is no longer held, and before any other process can acquire it. `aborted` and `throwIfAborted()`
   * read the clock, so they are correct even after the process was busy or stopped and no timer has fired yet. Check
   * right before a write. Only `token` covers a pause that stops the clocks, such as that of a virtual machine.
   */
  readonly signal: AbortSignal
}

/** A run of a job of `once`. It is remembered for `forMs`, and for a while after it. */
export interface JobRun {
  /** The process that took it. */
  readonly id: string
  /** The token that the task was given. */
  readonly token: number
  /** Log time at which it was taken, ms since 1970. */
  readonly takenAt: number
  /**
   * `failed`: the task threw, or didn't end within `forMs`. `broken`: its process ended, or was silent for too long,
   * before it reported how the task ended.
   */
  readonly outcome: 'running' | 'done' | 'failed' | 'broken'
}

/** What `lead` returns. */
export interface Standing {
  /**
   * Releases the role, or withdraws the request for it. Resolves when the task has ended and others can take the role.
   */
  stop(): Promise<void>
}

/** Options of `run` of a lock. */
export interface LockOptions {
  /**
   * How long to wait for the lock, ms. Then the call rejects with RAFT_TIMEOUT, whose `subcode` is RAFT_BUSY if the cluster answers.
   * @defaultValue no limit
   */
  readonly waitMs?: number | undefined
  /** Ends the wait with RAFT_ABORTED, and aborts the signal of a running task. */
  readonly signal?: AbortSignal | undefined
}

/** A lock acquired by `tryAcquire`. */
export interface HeldLock extends Held, AsyncDisposable {
  /** Resolves when others can acquire it. */
  release(): Promise<void>
}

/** A cluster-wide lock, from `cluster.lock(name)`. */
export interface Lock {
  /**
   * Acquires the lock, runs the task, and releases the lock when the task has settled. Settles when others can acquire
   * it. Calls get the lock in the order they asked, so a task that awaits its own lock deadlocks.
   * @throws RaftError RAFT_OVERLOADED (too many waiters), RAFT_STOPPED (the cluster was closed); what the task throws
   */
  run<T>(task: (held: Held) => Promise<T> | T): Promise<T>
  /**
   * With options, the task runs only if the lock is free within `waitMs`, and before `signal` aborts.
   * @throws RaftError RAFT_TIMEOUT with the `subcode` RAFT_BUSY: the lock was not free within `waitMs`. RAFT_TIMEOUT
   *   without it, or RAFT_NO_LEADER: the cluster did not answer. RAFT_ABORTED, RAFT_OVERLOADED (too many waiters),
   *   RAFT_STOPPED; what the task throws
   */
  run<T>(options: LockOptions, task: (held: Held) => Promise<T> | T): Promise<T>
  /**
   * Null if another call holds the lock, in this or another process.
   * @throws RaftError RAFT_TIMEOUT or RAFT_NO_LEADER: the cluster did not answer within 5 s. RAFT_OVERLOADED, RAFT_STOPPED
   */
  tryAcquire(): Promise<HeldLock | null>
  /** The current holder, as far as this process knows. */
  readonly holder: { readonly id: string; readonly token: number } | null
}

/** An application state machine, running alongside the cluster's own. */
export interface ClusterPart<Command, Result> {
  /**
   * Resolves once the command is applied here. It is applied once, whatever happens meanwhile.
   * @throws RaftError RAFT_TIMEOUT, RAFT_NO_LEADER, RAFT_ABORTED, RAFT_OVERLOADED, RAFT_TOO_LARGE, RAFT_STOPPED,
   *   RAFT_SESSION_EXPIRED. If its `outcome` is `unknown`, the command may still be applied
   */
  propose(command: Command, options?: CallOptions): Promise<Result>
  /** The state machine as it was given: read its state here. */
  readonly machine: StateMachine<Command, Result>
}

/** Options of `set` of a map. */
export interface SetOptions {
  /** The key expires after this time, ms. @defaultValue never */
  readonly ttlMs?: number | undefined
  /** Writes only if the key has this version; 0: only if it doesn't exist. */
  readonly ifVersion?: number | undefined
  /** The key is deleted when this process ends. @defaultValue false */
  readonly whileAlive?: boolean | undefined
}

/** Options of `watch` of a map. */
export interface WatchOptions {
  /** Only keys that begin with it. @defaultValue all */
  readonly prefix?: string | undefined
  /**
   * The last version seen. If it is too old, the first change is a `reset` with all entries.
   * @defaultValue from now on
   */
  readonly from?: number | undefined
  /** Ends the loop. */
  readonly signal?: AbortSignal | undefined
}

/** A map that is the same in all processes. Reads are local and immediate; writes go through the cluster. */
export interface ReplicatedMap<V> extends Iterable<[string, Frozen<V>]> {
  /**
   * The value in this process's copy. Another process's write appears a moment later, or after `sync`. To change a
   * value, write a new one.
   */
  get(key: string): Frozen<V> | undefined
  has(key: string): boolean
  /** How many keys it has. */
  readonly size: number
  entryOf(key: string): { readonly value: Frozen<V>; readonly version: number } | undefined
  /** Resolves with the new version, or with null if the key's version did not match `ifVersion`. */
  set<Given = V>(key: string, value: Plain<V, Given>, options?: SetOptions): Promise<number | null>
  /** Resolves with whether the key existed, with a version that matches `ifVersion`. */
  delete(key: string, options?: { readonly ifVersion?: number | undefined }): Promise<boolean>
  /**
   * Reads, modifies and writes the value, retrying if another write came first. Resolves with the value that was
   * written.
   */
  update<Given = V>(key: string, change: (value: Frozen<V> | undefined) => Plain<V, Given>): Promise<V>
  /**
   * Every change from now on, in order; none is missed. A reader that is too slow gets a `reset`.
   * @example
   * import { MemoryNetwork, memoryStorage } from 'helios-raft'
   * import { openCluster } from 'helios-raft/cluster'
   *
   * const cluster = await openCluster({ storage: memoryStorage(), transport: new MemoryNetwork().transport('a') })
   * const flags = cluster.map('flags')
   * const changes = flags.watch({ prefix: 'shop/' })
   * await flags.set('shop/new-look', true)
   * for await (const change of changes) {
   *   if (change.type !== 'set') continue
   *   console.log(change.key, change.value) // shop/new-look true
   *   break
   * }
   */
  watch(options?: WatchOptions): AsyncIterable<Change<V>>
}

/** A change to a map. `reset` delivers all entries when the individual changes are no longer known. */
export type Change<V> =
  | {
      readonly type: 'set' | 'delete' | 'expire'
      readonly key: string
      readonly value?: Frozen<V>
      readonly previous?: Frozen<V>
      readonly version: number
    }
  | { readonly type: 'reset'; readonly entries: ReadonlyMap<string, Frozen<V>>; readonly version: number }
