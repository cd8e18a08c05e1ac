// Members whose LevelState writes tokens with `ttlMs` in `execute`. Each may run another build.
import { join } from 'node:path'
import * as raft from 'helios-raft'
import * as level from 'helios-raft/abstract-level'
import { walStorage } from 'helios-raft/wal'
import { onTestFinished } from 'vitest'
import { tempDirectory } from './temp-directory.js'

export const THIS_BUILD = { ...raft, ...level, walStorage }
export const CALL = { timeoutMs: 60_000 }
export const HOUR_MS = 3_600_000

/** Each key with the options of its put, and its value. */
export type Puts = readonly (readonly [key: string, options?: object, value?: string])[]

export function createTokens({ LevelState } = THIS_BUILD): level.LevelState<Puts, void> {
  return new (class extends LevelState<Puts, void> {
    protected override execute(puts: Puts, transaction: level.LevelTransaction): void {
      for (const [key, options, value = 'ann'] of puts) transaction.database('tokens').put(key, value, options)
    }
  })()
}

interface Program extends Partial<raft.RaftNodeOptions<any, unknown>> {
  readonly build?: typeof THIS_BUILD
  /** Returns the node's state machine, given the state. */
  readonly wrap?: (tokens: level.LevelState<Puts, void>) => any
}

export class TokenCluster {
  readonly warnings: string[] = []
  /** The codes of the errors that have stopped members, and each `diverged` event. */
  readonly alarms: unknown[] = []
  readonly directory = tempDirectory()
  readonly #ids: readonly string[]
  readonly network = new raft.MemoryNetwork()
  readonly #members = new Map<string, { node: raft.RaftNode<any, unknown>; tokens: level.LevelState<Puts, void> }>()
  #skippedMs = 0
  /** The disks need real time, but a test skips ahead instead of waiting for a deadline. */
  readonly clock: raft.Clock = {
    now: () => performance.now(),
    wallTime: () => Date.now() + this.#skippedMs,
    schedule: (at, callback) => {
      const timer = setTimeout(callback, Math.max(0, at - performance.now()))
      return { cancel: () => clearTimeout(timer) }
    },
  }

  constructor(ids: readonly string[]) {
    this.#ids = ids
    onTestFinished(() => this.stopFor(0))
  }

  get formats(): number[] {
    return this.#ids.map((id) => this.tokens(id).stats().format)
  }

  node(id: string): raft.RaftNode<any, unknown> {
    return this.#members.get(id)!.node
  }

  tokens(id: string): level.LevelState<Puts, void> {
    return this.#members.get(id)!.tokens
  }

  async start(programOf: (id: string) => Program = () => ({})): Promise<this> {
    await Promise.all(this.#ids.map((id) => this.run(id, programOf(id))))
    return this
  }

  /** Starts or restarts a member, and waits until it is ready. */
  async run(id: string, { build = THIS_BUILD, wrap = (tokens) => tokens, ...options }: Program = {}): Promise<void> {
    await this.#members.get(id)?.node.stop()
    const tokens = createTokens(build)
    const node = new build.RaftNode<any, unknown>({
      id,
      bootstrap: this.#ids.map((each) => ({ id: each, address: each })),
      stateMachine: wrap(tokens),
      transport: this.network.transport(id),
      clock: this.clock,
      logger: { ...raft.consoleLogger('silent'), warn: (_, text) => void this.warnings.push(text) },
      ...build.walStorage({ directory: join(this.directory, id) }),
      ...options,
    })
    node.on('fatal', ({ code }) => void this.alarms.push(code))
    node.on('diverged', (event) => void this.alarms.push(event))
    this.#members.set(id, { node, tokens })
    await node.start()
    await node.ready(CALL)
  }

  /** Proposes in a session, so that an election can't fail the call. */
  async propose(command: unknown, id = 'a'): Promise<void> {
    const session = await this.node(id).openSession(CALL)
    await session.propose(command, CALL)
  }

  /** Stops all members, and advances the wall clock. Log time follows at the next start. */
  async stopFor(ms: number): Promise<void> {
    await Promise.all([...this.#members.values()].map(({ node }) => node.stop({ transferMs: 0 })))
    this.#skippedMs += ms
  }

  /** Returns, for each member, those of the keys that it has. */
  keysOf(...keys: readonly string[]): Promise<string[]> {
    const present = (id: string) => keys.filter((key) => this.tokens(id).database('tokens').get(key) !== undefined)
    return Promise.all(this.#ids.map((id) => this.#read(id, () => present(id).join())))
  }

  /** Returns the distinct digests of the members. */
  async digests(): Promise<string[]> {
    const digests = this.#ids.map((id) => this.#read(id, () => this.tokens(id).digest()))
    return [...new Set(await Promise.all(digests))]
  }

  async #read(id: string, query: () => string): Promise<string> {
    return (await this.node(id).read(query, CALL)).value
  }
}
