/// <reference lib="esnext.disposable" preserve="true" />
// What an application holds of `helios-raft/cluster`: the types of its public API, and what each call promises.
import type { CallOptions } from '../node/options/call-options.js'
import type { AnyRaftNode } from '../node/raft-node.js'
import type { StateMachine } from '../interfaces/state-machine.js'
import type { Channel } from './channels/types.js'
import type { AddedJob, AddOptions, Queue, QueueSummary } from './queues/types.js'
import type { Frozen, IfPlain, Plain } from './value-types.js'

/** The processes of an application as one cluster: each of them opens it, and they hold locks, roles, jobs, maps and queues in common. */
export interface Cluster extends AsyncDisposable {
  /** The node of this process: status, membership, backups and events. */
  readonly node: AnyRaftNode
  /**
   * After it resolves, what is read here at once holds all that was acknowledged anywhere before the call.
   * @throws RaftError as `read` of RaftNode
   */
  sync(options?: CallOptions): Promise<void>
  /**
   * The map of this name. It is there when somebody writes to it. Its values are plain data: no `Date`, `Map`, bigint or instance of a class.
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
   * The lock of this name: one call at a time has it, in all processes together.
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
   * Runs `task` in one of the processes that stand for `role`, as long as that one lives and keeps it. A task that returns keeps the
   * role until its signal aborts; one that throws gives it up, is logged, and this process stands for the role again after a pause.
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
  /** The id of the process that has the role, as far as this process has heard; null for none. */
  leaderOf(role: string): string | null
  /**
   * Runs the task in the first process that asks for `key`, and in no other until `forMs` is over, also when it fails or its process
   * ends. The signal of the task aborts after `forMs`, too: until then no other process has the job, whatever log time does. Resolves with
   * whether it ran here, when it has ended.
   * @param key - the same in all processes. For a job on a schedule: its name and the time at which it was due, not the time of the call
   * @throws RaftError RAFT_TIMEOUT or RAFT_NO_LEADER (no majority answered within `forMs`, 5 s at least and 30 s at most), RAFT_OVERLOADED (too
   *   many jobs are remembered), RAFT_STOPPED, RAFT_INVALID_OPTION: it didn't run here. What the task throws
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
  /** How the last run of a job went, as far as this process has heard; null when there was none, or it is forgotten. */
  runOf(key: string): JobRun | null
  /**
   * The queue of this name: jobs that are kept on disk until some process has run them.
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
  /** The queues that have a job, a worker or a schedule, or are paused, by name, as far as this process has heard. */
  queues(): readonly QueueSummary[]
  /**
   * Changes keys of maps and adds jobs in one entry of the log: all of it happens, or nothing. Resolves with the jobs in the order of their
   * calls, or with null if a key had another version than `ifVersion`. It takes up to 1,000 calls and about 1 MB.
   * @throws RaftError as `set` of a map and `add` of a queue
   */
  write(collect: (writes: Writes) => void): Promise<readonly AddedJob<unknown>[] | null>
  /**
   * The channel of this name: messages to the processes that are there now. They are plain data, and are never stored.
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
  /** A state machine of `states`. What is proposed is applied once. */
  state<Command, Result>(name: string): ClusterPart<Command, Result>
  /** How many more losses the cluster bears, and whether this process is ready, as it knows that now. */
  health(): Health
  /**
   * Lets the jobs of queues end, for up to `closeMs` of their worker. Then it aborts what is held here, gives all of it back at once, passes
   * its vote on if there is a spare, and stops the node. Tasks have a second to end: after that others may begin, although these still run.
   * Calls that wait reject with RAFT_STOPPED.
   * @throws RaftError only with `leave`. RAFT_INVALID_CONFIGURATION: the others could not go on, and nothing was closed. RAFT_TIMEOUT: it is
   *   closed, and may still be a member. RAFT_STOPPED: it was closed without `leave` before
   */
  close(options?: CloseOptions): Promise<void>
}

/** What the function of `write` collects its calls with. They return nothing, and are made without `await`. */
export interface Writes {
  /** Each key may be changed once. */
  map<V = unknown>(
    name: IfPlain<V, string>,
  ): {
    set<Given = V>(key: string, value: Plain<V, Given>, options?: SetOptions): void
    delete(key: string, options?: { readonly ifVersion?: number | undefined }): void
  }
  /** A job whose `id` is there already isn't added, and doesn't hold up the rest. */
  queue<Data = unknown>(
    name: IfPlain<Data, string>,
  ): { add<Given = Data>(data: Plain<Data, Given>, options?: AddOptions): void }
}

/** Options of `close`. */
export interface CloseOptions {
  /** This process won't be back: it is removed, and its vote goes even if nobody can take it. @defaultValue false */
  readonly leave?: boolean | undefined
}

/** What `health` returns. The leader notices a killed voter within a second, other processes within `aliveMs`. */
export interface Health {
  /** How many more voters may fail; -1 while this process hears no majority. */
  readonly bears: number
  /** How many processes vote. */
  readonly voters: number
  /** How many should, if there are enough with a disk. */
  readonly wanted: number
  /** The voters that don't answer. */
  readonly missing: readonly string[]
  /**
   * For a readiness probe. It becomes true when this process has caught up and, if it may vote, the cluster bears another loss: so a
   * rollout stops the next process only when that is safe. Then it stays true as long as this process is served.
   */
  readonly ready: boolean
  /** There from the call of `close` on. This process is then not `ready`. */
  readonly isClosing?: true
  /** The same in words: `3 of 3 voters answer: one more may fail`. */
  readonly text: string
}

/** What a task holds. */
export interface Held {
  /** Only ever grows, over all locks, roles and jobs: what is protected refuses a smaller one than it has seen. */
  readonly token: number
  /**
   * Aborts when it is no longer held, and before any other process can have it. `aborted` and `throwIfAborted()` read the clock, so they are
   * right also after the process has computed or stood still, before any timer has fired: ask right before a write.
   */
  readonly signal: AbortSignal
}

/** A run of a job of `once`. It is remembered for `forMs`, and for a while after it. */
export interface JobRun {
  /** The process that took it. */
  readonly id: string
  /** The one that the task was given. */
  readonly token: number
  /** Log time at which it was taken, ms since 1970. */
  readonly takenAt: number
  /**
   * `failed`: the task threw, or didn't end within `forMs`. `broken`: its process ended, or was silent for too long, before it said how the
   * task ended.
   */
  readonly outcome: 'running' | 'done' | 'failed' | 'broken'
}

/** What `lead` returns. */
export interface Standing {
  /** Gives the role back, or no longer stands for it. Resolves when the task has ended and others may have the role. */
  stop(): Promise<void>
}

/** Options of `run` of a lock. */
export interface LockOptions {
  /**
   * How long to wait for the lock, ms. Then the call rejects with RAFT_TIMEOUT, whose `subcode` is RAFT_BUSY if the cluster answers.
   * @defaultValue no end
   */
  readonly waitMs?: number | undefined
  /** Ends the wait with RAFT_ABORTED, and aborts the signal of a task that runs. */
  readonly signal?: AbortSignal | undefined
}

/** A lock that `tryAcquire` got. */
export interface HeldLock extends Held, AsyncDisposable {
  /** Resolves when others may have it. */
  release(): Promise<void>
}

/** A lock of the whole cluster, from `cluster.lock(name)`. */
export interface Lock {
  /**
   * Runs the task when this call has the lock, and gives it back when the task has settled. Settles when others may have it.
   * Who asks first has it first, so a task that awaits its own lock waits for itself.
   * @throws RaftError RAFT_OVERLOADED (too many wait), RAFT_STOPPED (the cluster was closed); what the task throws
   */
  run<T>(task: (held: Held) => Promise<T> | T): Promise<T>
  /**
   * With options, the task runs only if the lock is free within `waitMs`, and before `signal` aborts.
   * @throws RaftError RAFT_TIMEOUT with the `subcode` RAFT_BUSY: the lock was not free within `waitMs`. RAFT_TIMEOUT without it, or
   *   RAFT_NO_LEADER: the cluster did not answer. RAFT_ABORTED, RAFT_OVERLOADED (too many wait), RAFT_STOPPED; what the task throws
   */
  run<T>(options: LockOptions, task: (held: Held) => Promise<T> | T): Promise<T>
  /**
   * Null if another call has the lock, here or elsewhere.
   * @throws RaftError RAFT_TIMEOUT or RAFT_NO_LEADER: the cluster did not answer within 5 s. RAFT_OVERLOADED, RAFT_STOPPED
   */
  tryAcquire(): Promise<HeldLock | null>
  /** Who has it, as far as this process has heard. */
  readonly holder: { readonly id: string; readonly token: number } | null
}

/** A state machine of the application, beside those of the cluster. */
export interface ClusterPart<Command, Result> {
  /**
   * Resolves once the command is applied here. It is applied once, whatever happens meanwhile.
   * @throws RaftError RAFT_TIMEOUT, RAFT_NO_LEADER, RAFT_ABORTED, RAFT_OVERLOADED, RAFT_TOO_LARGE, RAFT_STOPPED, RAFT_SESSION_EXPIRED. If its
   *   `outcome` is `unknown`, the command may be applied all the same
   */
  propose(command: Command, options?: CallOptions): Promise<Result>
  /** The state machine as it was given: read its state here. */
  readonly machine: StateMachine<Command, Result>
}

/** Options of `set` of a map. */
export interface SetOptions {
  /** The key is gone after that time, ms. @defaultValue never */
  readonly ttlMs?: number | undefined
  /** Writes only if the key has this version; 0: only if it isn't there. */
  readonly ifVersion?: number | undefined
  /** The key is gone when this process is. @defaultValue false */
  readonly whileAlive?: boolean | undefined
}

/** Options of `watch` of a map. */
export interface WatchOptions {
  /** Only keys that begin with it. @defaultValue all */
  readonly prefix?: string | undefined
  /** The version that was seen last. Where that is too long ago, one `reset` with everything comes first. @defaultValue from now on */
  readonly from?: number | undefined
  /** Ends the loop. */
  readonly signal?: AbortSignal | undefined
}

/** A map that is the same in all processes. Reading is local and at once; writing goes through the cluster. */
export interface ReplicatedMap<V> extends Iterable<[string, Frozen<V>]> {
  /** What has arrived in this process: a write of another one comes a moment later, or by `sync`. To change a value, write a new one. */
  get(key: string): Frozen<V> | undefined
  has(key: string): boolean
  /** How many keys it has. */
  readonly size: number
  entryOf(key: string): { readonly value: Frozen<V>; readonly version: number } | undefined
  /** Resolves with the new version, or with null when the key had another one than `ifVersion`. */
  set<Given = V>(key: string, value: Plain<V, Given>, options?: SetOptions): Promise<number | null>
  /** Resolves with whether it was there, in the version of `ifVersion`. */
  delete(key: string, options?: { readonly ifVersion?: number | undefined }): Promise<boolean>
  /** Reads, changes, and tries again when somebody was faster. Resolves with the value that was written. */
  update<Given = V>(key: string, change: (value: Frozen<V> | undefined) => Plain<V, Given>): Promise<V>
  /**
   * Every change from now on, in order; none is missed. Who reads too slowly gets a `reset`.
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

/** What happened to a map. `reset` brings all entries anew, where single changes are no longer known. */
export type Change<V> =
  | {
      readonly type: 'set' | 'delete' | 'expire'
      readonly key: string
      readonly value?: Frozen<V>
      readonly previous?: Frozen<V>
      readonly version: number
    }
  | { readonly type: 'reset'; readonly entries: ReadonlyMap<string, Frozen<V>>; readonly version: number }
