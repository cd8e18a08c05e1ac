// `combine` with `adopt` takes over from a lone state machine in a running cluster, node by node.
import {
  combine,
  createStateMachine,
  MemoryNetwork,
  memoryStorage,
  restoreBackup,
  type StateMachine,
} from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { DiskCluster, DiskCounter, Medium, type Run } from '../node/states-on-disk/disk-cluster.js'

const IDS = ['a', 'b', 'c']
const LOOKS_COMBINED = { part: 'other', command: 1 }
const LOOKS_ENVELOPED = { $part: 'other', command: 1 }

/** Lists each command with the version that it was applied by. */
function journal(version: number) {
  return createStateMachine({
    initialState: { entries: [] as unknown[] },
    version,
    apply: ({ entries }, command: unknown, context) => entries.push([context.version, command]),
    digest: ({ entries }) => String(entries.length),
  })
}

const grown = (version: number, adoptedVersion = 2) =>
  combine({ main: journal(version), other: journal(1) }, { adopt: 'main', adoptedVersion })

/** Passes on only what the interface declares. */
function wrapped(inner: StateMachine<any, any, any>): StateMachine<any, any, any> {
  return {
    version: inner.version,
    beforePropose: (command, context) => inner.beforePropose?.(command, context),
    apply: (command, context) => inner.apply(command, context),
    snapshot: (context) => inner.snapshot(context),
    restore: (chunks, meta) => inner.restore(chunks, meta),
  }
}

/** Three nodes that can each be restarted with another state machine. They keep no log before a snapshot. */
class Deployment {
  readonly cluster = new DiskCluster(IDS, { snapshot: { trailingEntries: 0 } })
  readonly network = new MemoryNetwork()
  readonly runs = new Map<string, Run>()
  readonly divergences: unknown[] = []

  async start<Machine extends StateMachine<any, any, any>>(id: string, stateMachine: Machine, options = {}) {
    await this.stop(id)
    const run = this.cluster.make(id, { stateMachine, transport: this.network.transport(id), ...options })
    run.node.on('diverged', (divergence) => this.divergences.push(divergence))
    await this.cluster.settled(run.node.start())
    this.runs.set(id, run)
    return stateMachine
  }

  async startAll<Machine extends StateMachine<any, any, any>>(create: (id: string) => Machine, options = {}) {
    const machines: Machine[] = []
    for (const id of IDS) machines.push(await this.start(id, create(id), options))
    await this.catchUp()
    return machines
  }

  async stop(id: string): Promise<void> {
    const run = this.runs.get(id)
    this.runs.delete(id)
    if (run !== undefined) await this.cluster.stop(run)
  }

  node(id: string) {
    return this.runs.get(id)!.node
  }

  async propose(id: string, command: unknown): Promise<unknown> {
    await this.catchUp()
    return (await this.cluster.settled(this.node(id).propose(command))).result
  }

  async catchUp(): Promise<void> {
    for (const { node } of this.runs.values()) await this.cluster.settled(node.read(() => null, { timeoutMs: 15_000 }))
  }

  async reach(version: number): Promise<void> {
    await this.cluster.until(() => IDS.every((id) => this.node(id).status().configuration.stateVersion === version))
    await this.catchUp()
  }

  /** Compacts the logs of the running nodes, so that a node that is down needs a snapshot. */
  async compact(): Promise<void> {
    await this.catchUp()
    for (const { node } of this.runs.values()) await this.cluster.settled(node.takeSnapshot())
  }
}

describe('combine with adopt', () => {
  it('lone and adopting programs exchange entries, snapshots and digests in both directions, and each can replace the other', {
    tags: 'slow',
  }, async () => {
    const nodes = new Deployment()
    await nodes.startAll(() => journal(2))
    await nodes.reach(2)
    await nodes.stop('c')
    await nodes.propose('a', 'lone')
    await nodes.compact()
    const fromLoneSnapshot = await nodes.start('c', grown(2))
    await nodes.propose('c', { part: 'main', command: 'adopting' })
    expect(fromLoneSnapshot.parts.main.state.entries).toEqual([
      [2, 'lone'],
      [2, 'adopting'],
    ])

    await nodes.start('b', grown(2))
    await nodes.stop('a')
    await nodes.cluster.clock.run(1_000)
    await nodes.propose('b', { part: 'main', command: LOOKS_COMBINED })
    await nodes.compact()
    const fromAdoptingSnapshot = await nodes.start('a', journal(2))
    const rolledBack = await nodes.start('b', journal(2))
    await nodes.propose('a', LOOKS_ENVELOPED)
    await nodes.cluster.clock.run(7_000)

    expect(fromLoneSnapshot.parts.main.state.entries.slice(2)).toEqual([
      [2, LOOKS_COMBINED],
      [2, LOOKS_ENVELOPED],
    ])
    expect(fromAdoptingSnapshot.state).toEqual(fromLoneSnapshot.parts.main.state)
    expect(rolledBack.state).toEqual(fromLoneSnapshot.parts.main.state)
    expect(nodes.divergences).toEqual([])
    for (const command of [LOOKS_COMBINED, { part: 'main', command: LOOKS_ENVELOPED }]) {
      await expect(nodes.propose('c', command)).rejects.toMatchObject({ code: 'RAFT_VERSION', retryable: true })
    }
  })

  it('a later program replays each command of the adopted part by its version of that time, and the lone program is refused', {
    tags: 'slow',
  }, async () => {
    const nodes = new Deployment()
    await nodes.startAll(() => journal(1))
    await nodes.propose('a', LOOKS_ENVELOPED)
    await nodes.startAll(() => journal(2))
    await nodes.reach(2)
    await nodes.propose('a', LOOKS_COMBINED)
    await nodes.startAll(() => grown(2))
    await nodes.reach(3)
    await nodes.propose('a', { part: 'other', command: 'new' })
    await nodes.propose('a', { part: 'main', command: LOOKS_ENVELOPED })
    await nodes.propose('a', { part: 'main', command: LOOKS_COMBINED })
    const replayed = await nodes.startAll(() => grown(5))
    await nodes.reach(6)
    await nodes.propose('a', { part: 'main', command: 'last' })
    await nodes.compact()
    const restored = await nodes.startAll(() => grown(5))

    for (const { parts } of [...replayed, ...restored]) {
      expect(parts.other.state.entries).toEqual([[1, 'new']])
      expect(parts.main.state.entries).toEqual([
        [1, LOOKS_ENVELOPED],
        [2, LOOKS_COMBINED],
        [2, LOOKS_ENVELOPED],
        [2, LOOKS_COMBINED],
        [5, 'last'],
      ])
    }
    await expect(nodes.start('a', journal(5))).rejects.toMatchObject({ code: 'RAFT_VERSION' })
  })

  it('a command that was proposed before the version rose, and is applied after it, reaches the adopted part', () => {
    const machine = grown(2)
    const stored = machine.beforePropose?.({ part: 'main', command: LOOKS_COMBINED }, { version: 2 })
    void machine.apply(stored as never, { index: 9, term: 1, timestamp: 0, version: 3 })
    expect(machine.parts.main.state.entries).toEqual([[2, LOOKS_COMBINED]])
  })

  it('with the adopted version as maxVersion, an adopting cluster can still roll back', { tags: 'slow' }, async () => {
    const nodes = new Deployment()
    await nodes.startAll(() => journal(2))
    await nodes.reach(2)
    await nodes.startAll(() => grown(2), { maxVersion: 2 })
    await nodes.cluster.clock.run(2_000)
    await nodes.propose('a', { part: 'main', command: 'held' })
    await nodes.compact()
    expect((await nodes.start('a', journal(2))).state.entries).toEqual([[2, 'held']])

    await nodes.start('a', grown(2))
    for (const id of IDS) nodes.node(id).reconfigure({ maxVersion: Number.POSITIVE_INFINITY })
    await nodes.reach(3)
  })

  it.each([3, 4, 5, 7])(
    'a wrapped adopting cluster runs under maxVersion %i, and a later program replays it by the same rules',
    async (maxVersion) => {
      const nodes = new Deployment()
      const program = (version: number) =>
        combine({ main: journal(version), other: journal(3) }, { adopt: 'main', adoptedVersion: 2 })
      await nodes.startAll(() => journal(2))
      await nodes.startAll(() => wrapped(program(2)), { maxVersion })
      await nodes.reach(Math.min(maxVersion, 5))
      await nodes.propose('a', { part: 'main', command: 'held' })
      const later = await nodes.startAll(() => program(9))
      await nodes.reach(12)
      await nodes.propose('a', { part: 'main', command: 'lifted' })
      for (const { parts } of later) {
        expect(parts.main.state.entries).toEqual([
          [2, 'held'],
          [9, 'lifted'],
        ])
      }
    },
  )

  it("the maxVersion of a member with a newer adopted part doesn't activate that version on the others", async () => {
    const nodes = new Deployment()
    await nodes.startAll(() => journal(2))
    await nodes.start('a', grown(3), { maxVersion: 3 })
    const older = await nodes.start('b', grown(2))
    await nodes.start('c', grown(2))
    await nodes.reach(3)
    await nodes.propose('a', { part: 'main', command: 'mixed' })
    await nodes.catchUp()
    expect(older.parts.main.state.entries).toEqual([[2, 'mixed']])
  })

  it('an adoptedVersion that was raised with the version of the part stops the replay with RAFT_VERSION', () => {
    const stored = grown(2).beforePropose?.({ part: 'main', command: 'first' }, { version: 3 })
    const context = { index: 9, term: 1, timestamp: 0, version: 3 }
    expect(() => grown(3, 3).apply(stored as never, context)).toThrow('an adoptedVersion below 3')
  })

  it("an adopted state on disk keeps its name and receipts, and a session's retry gets the lone program's result", {
    tags: 'slow',
  }, async () => {
    const nodes = new Deployment()
    const { cluster } = nodes
    const lone = (id: string) => new DiskCounter(cluster.disk(id).x)
    const adopting = (id: string) =>
      combine({ counter: lone(id), other: new DiskCounter(cluster.disk(id).y) }, { adopt: 'counter' })
    await nodes.startAll(lone)
    await nodes.propose('a', 1)
    await nodes.compact()
    const { openedAt } = await cluster.settled(nodes.node('a').openSession({ id: 'client' }))
    const add = async (sequence: number, command: unknown): Promise<unknown> => {
      await nodes.catchUp()
      const session = await cluster.settled(nodes.node('a').openSession({ id: 'client', openedAt }))
      return (await cluster.settled(session.propose(command, { sequence }))).result
    }
    expect(await add(1, 10)).toBe(11)

    const first = await nodes.start('a', adopting('a'))
    expect(await add(1, { part: 'counter', command: 10 })).toBe(11)
    expect(first.parts.counter.applied).toEqual([])
    expect(await add(2, { part: 'counter', command: 100 })).toBe(111)
    await nodes.compact()
    await nodes.start('a', lone('a'))
    expect(await add(2, 100)).toBe(111)

    await nodes.startAll(adopting)
    await nodes.reach(2)
    expect(await add(2, { part: 'counter', command: 100 })).toBe(111)
    expect(await add(3, { part: 'other', command: 5 })).toBe(5)
    await nodes.compact()
    const { parts } = await nodes.start('a', adopting('a'))
    expect([parts.counter.total, parts.other.total]).toEqual([111, 5])
    expect(nodes.node('a').status().statesOnDisk).toMatchObject([{ name: 'main' }, { name: 'other' }])
  })

  it('backups from before and after the adoption restore into an adopting program', async () => {
    const nodes = new Deployment()
    const restored = async () => {
      const storage = memoryStorage()
      const backup = nodes.node('a').backup()
      await nodes.cluster.settled(restoreBackup({ ...storage, member: { id: 'a', address: 'a' }, backup }))
      const stateMachine = grown(2)
      await new DiskCluster().start('a', { ...storage, stateMachine })
      return [stateMachine.parts.main.state.entries.length, stateMachine.parts.other.state.entries.length]
    }
    await nodes.startAll(() => journal(2))
    await nodes.propose('a', 'lone')
    expect(await restored()).toEqual([1, 0])
    await nodes.startAll(() => grown(2))
    await nodes.reach(3)
    await nodes.propose('a', { part: 'other', command: 'new' })
    expect(await restored()).toEqual([1, 1])
  })

  it('combine refuses an adoption that it cannot carry out, and names the reason', () => {
    const onDisk = () => new DiskCounter(new Medium())
    expect(() => combine({ main: journal(1) }, { adopt: 'mian' as never })).toThrow("adopt is 'mian': use main")
    expect(() => combine({ main: journal(1) }, { adopts: 'main' } as never)).toThrow("option of combine 'adopts'")
    expect(() => combine({ main: journal(2) }, { adopt: 'main' })).toThrow('adoptedVersion is undefined')
    for (const version of [0, 1.5, 3]) expect(() => grown(2, version)).toThrow(`adoptedVersion is ${version}`)
    expect(() => combine({ main: journal(1) }, { adoptedVersion: 1 })).toThrow('needs the option adopt')
    expect(() => combine({ inner: grown(2) })).toThrow('only the outermost combine')
    expect(() => combine({ old: onDisk(), main: onDisk() }, { adopt: 'old' })).toThrow("the folder 'main'")
    expect(() => grown(2).snapshot(undefined as never)).toThrow('must pass every context on')
  })

  it('without adopt, the refusal of a lone log or snapshot names that option', async () => {
    const nodes = new Deployment()
    await nodes.startAll(() => journal(1))
    await nodes.propose('a', 'lone')
    await nodes.compact()
    const machine = combine({ main: journal(1) })
    await expect(nodes.start('a', machine)).rejects.toThrow('the option `adopt`')
    expect(() => machine.apply('lone' as never, { index: 2, term: 1, timestamp: 0 })).toThrow('the option `adopt`')
  })
})
