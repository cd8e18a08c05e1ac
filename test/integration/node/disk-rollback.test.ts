// A follower's directory is rolled back to an earlier state (H131), with real stores and TCP.
// @module-tag slow
import { cp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { type Clock, RaftNode } from 'helios-raft'
import { levelStorage } from 'helios-raft/level'
import { TcpTransport } from 'helios-raft/tcp'
import { walStorage } from 'helios-raft/wal'
import { describe, expect, it, onTestFinished } from 'vitest'
import { freeAddresses } from '../../support/free-addresses.js'
import { Counter } from '../../support/counter.js'
import { PATIENT, STABLE_LEADER } from '../../support/long-timeouts.js'
import { tempDirectory } from '../../support/temp-directory.js'

type Node = RaftNode<number, number>
type Storage = typeof levelStorage | typeof walStorage

/** Members a, b and c. Each restart advances their wall clock by a minute; the other clocks are unaffected. */
class Machines {
  readonly #directory: string
  readonly #storage: Storage
  readonly #addresses = new Map<string, string>()
  readonly #nodes = new Map<string, Node>()
  #wallMs = Date.UTC(2030, 0)
  readonly #clock: Clock = {
    now: () => performance.now(),
    wallTime: () => this.#wallMs,
    schedule: (atMs, fire) => {
      // A Node.js timer may fire slightly early, which a Clock must not do.
      const check = (): void => {
        if (performance.now() >= atMs) fire()
        else timer = setTimeout(check, 1)
      }
      let timer = setTimeout(check, Math.max(0, atMs - performance.now()))
      return { cancel: () => clearTimeout(timer) }
    },
  }

  private constructor(directory: string, storage: Storage) {
    this.#directory = directory
    this.#storage = storage
  }

  /** Resolves when a, which bootstraps the cluster, is leader and all nodes are ready. */
  static async bootstrap(storage: Storage): Promise<Machines> {
    const machines = new Machines(tempDirectory('helios-old-disk-'), storage)
    onTestFinished(() => machines.#end())
    const transports = new Map<string, TcpTransport>()
    for (const id of ['a', 'b', 'c']) transports.set(id, await machines.#listen(id))
    await Promise.all([...transports].map(([id, transport]) => machines.#start(id, transport)))
    await Promise.all([...machines.#nodes.values()].map((node) => node.ready(PATIENT)))
    return machines
  }

  node(id: string): Node {
    return this.#nodes.get(id)!
  }

  /** Stops the node, does something to its directory, and starts it again. */
  async restart(id: string, meanwhile: (directory: string) => Promise<void>): Promise<void> {
    await this.node(id).stop()
    await meanwhile(join(this.#directory, id))
    this.#wallMs += 60_000
    await this.#start(id, await this.#listen(id))
  }

  async #listen(id: string): Promise<TcpTransport> {
    const transport = new TcpTransport({ listen: this.#addresses.get(id) ?? (await freeAddresses(1))[0]! })
    this.#addresses.set(id, await transport.listen())
    return transport
  }

  async #start(id: string, transport: TcpTransport): Promise<void> {
    const bootstrap = [...this.#addresses].map(([id, address]) => ({ id, address }))
    const storage = this.#storage({ directory: join(this.#directory, id) })
    // A new leader would catch up the rolled-back disk without needing a repair.
    const options = { id, bootstrap, transport, clock: this.#clock, ...storage, ...STABLE_LEADER }
    this.#nodes.set(id, new RaftNode<number, number>({ ...options, stateMachine: new Counter() }))
    await this.node(id).start()
  }

  async #end(): Promise<void> {
    await Promise.all([...this.#nodes.values()].map((node) => node.stop({ transferMs: 0 })))
  }
}

const copy = (directory: string): Promise<void> => cp(directory, `${directory}.copy`, { recursive: true })

async function rollBack(directory: string): Promise<void> {
  await rm(directory, { recursive: true })
  await rename(`${directory}.copy`, directory)
}

describe.each([
  ['wal', walStorage],
  ['level', levelStorage],
])('a follower whose %s store is rolled back', (_, storage) => {
  it('the leader repairs a rolled-back follower, and the two keep committing when the other follower stops', async () => {
    const machines = await Machines.bootstrap(storage)
    const leader = machines.node('a')
    const { currentTerm } = leader.status()
    await machines.restart('b', copy)
    const { index } = await leader.propose(5, PATIENT)
    await leader.waitFor(({ peers }) => peers.every(({ matchIndex }) => matchIndex >= index), PATIENT)

    await machines.restart('b', rollBack)
    await machines.node('c').stop()

    expect(await leader.propose(2, PATIENT)).toMatchObject({ result: 7 })
    expect(await machines.node('b').propose(1, PATIENT)).toMatchObject({ result: 8 })
    expect(leader.status()).toMatchObject({ role: 'leader', currentTerm })
  })

  it("after a follower's disk is rolled back, its next proposal returns the correct result, not the result of a proposal made before the rollback", async () => {
    const machines = await Machines.bootstrap(storage)
    await machines.restart('b', copy)
    expect(await machines.node('b').propose(5, PATIENT)).toMatchObject({ result: 5 })

    await machines.restart('b', rollBack)

    expect(await machines.node('b').propose(2, PATIENT)).toMatchObject({ result: 7 })
  })
})
