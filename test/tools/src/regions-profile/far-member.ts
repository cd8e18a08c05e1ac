// The application in one incarnation of a process of the `regions` profile: it campaigns for a role, works on its own
// queue, and makes the calls that a round asks for. It never decides how long a call may take.
import type { Engine } from '../../../../dist/cluster/engine/engine.js'
import { LocalCluster } from '../../../../dist/cluster/local-cluster.js'
import { setCommandOf } from '../../../../dist/cluster/maps/checks.js'
import type { Queue } from '../../../../dist/cluster/queues/types.js'
import type { Grant } from '../../../../dist/cluster/types.js'
import { isRaftError } from '../../../../dist/base/errors.js'
import type { Invariants } from '../../../../dist/testing/checkers/invariants.js'
import type { ExclusionChecker } from '../cluster-profile/exclusion-checker.js'
import type { LayerIncarnation } from '../cluster-profile/member.js'
import type { Payloads } from './payloads.js'

/** State shared by all members of a run. */
export interface FarWorld {
  readonly invariants: Invariants
  readonly held: ExclusionChecker
  readonly payloads: Payloads
  /** The key of the last acknowledged write, which every later read must see. */
  lastKey: string | null
  /** How often a holder has lost the role. */
  lostRoles: number
}

export const ROLE = 'role mailer'

const MAP = 'pages'
const FOREVER = { timeoutMs: Number.POSITIVE_INFINITY }

export class FarMember {
  readonly incarnation: LayerIncarnation
  readonly engine: Engine
  /** Whether the process has begun to stop. Its new calls may then be refused. */
  isLeaving = false
  readonly #world: FarWorld
  readonly #cluster: LocalCluster
  readonly #queue: Queue<null, string>
  /** The size of the result of each job that this incarnation has added. */
  readonly #resultBytes = new Map<string, number>()
  #nameCount = 0

  constructor(world: FarWorld, incarnation: LayerIncarnation, engine: Engine) {
    this.incarnation = incarnation
    this.engine = engine
    this.#world = world
    this.#cluster = new LocalCluster(engine)
    this.#queue = this.#cluster.queue(`jobs of ${this.id}`)
  }

  get id(): string {
    return this.incarnation.node.id
  }

  /** Starts the tasks. Call it after the node has started. */
  begin(): void {
    this.engine.begin()
    this.#cluster.lead('mailer', (held) => this.#hold(held))
    this.#queue.work(({ id }) => this.#world.payloads.create(this.#resultBytes.get(id) ?? 0))
  }

  /** Writes to a map through the session, as `map.set` does, but without its timeout, which a slow link exceeds. */
  async write(sizeBytes: number): Promise<void> {
    const key = this.#newName()
    await this.engine.propose('maps', this.#setOf(key, sizeBytes), FOREVER)
    this.#acknowledged(key)
  }

  /** Writes to a map with a plain `propose`, which is never resent. */
  async propose(sizeBytes: number, timeoutMs: number): Promise<void> {
    const key = this.#newName()
    const process = this.engine.liveness.registration?.process
    const command =
      process === undefined ? (['tick'] as const) : (['maps', process, this.#setOf(key, sizeBytes)] as const)
    const { result } = await this.incarnation.node.propose(command, { timeoutMs })
    if (result.type === 'changed') this.#acknowledged(key)
  }

  async read(): Promise<void> {
    const { lastKey, invariants } = this.#world
    await this.#cluster.sync(FOREVER)
    if (lastKey === null || this.#cluster.map(MAP).has(lastKey)) return
    invariants.fail('stale-read', `${this.id} misses the key '${lastKey}', which was written before its read began`)
  }

  /** Adds a job that this process runs, and waits for its result. */
  async runJob(resultBytes: number): Promise<void> {
    const id = this.#newName()
    this.#resultBytes.set(id, resultBytes)
    for (;;) {
      try {
        const job = await this.#queue.add(null, { id })
        await job.result(FOREVER)
        return
      } catch (error) {
        // `add` has a fixed timeout, and is safe to repeat with the same id.
        if (!isRaftError(error, 'RAFT_TIMEOUT')) throw error
      }
    }
  }

  #hold({ token, signal }: Grant): Promise<void> {
    const { gate } = this.incarnation
    let isTold = signal.aborted
    this.#world.held.begins({ what: ROLE, by: this.id, gate, token, signal, isTold: () => isTold })
    return new Promise((resolve) => {
      signal.addEventListener('abort', () => {
        isTold = true
        this.#world.lostRoles += 1
        resolve()
      })
    })
  }

  #setOf(key: string, sizeBytes: number): ReturnType<typeof setCommandOf> {
    return setCommandOf({ map: MAP, key }, this.#world.payloads.create(sizeBytes), {})
  }

  #acknowledged(key: string): void {
    if (!this.incarnation.gate.isDead) this.#world.lastKey = key
  }

  #newName(): string {
    this.#nameCount += 1
    return `${this.id}.${this.incarnation.number}.${this.#nameCount}`
  }
}
