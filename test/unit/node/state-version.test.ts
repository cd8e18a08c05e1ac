// The state machine version changes on all nodes at the same index, once every member supports it.
import { describe, expect, it, onTestFinished } from 'vitest'
import type { RaftStorage, StateMachine } from '../../../src/index.js'
import { MemoryNetwork, memoryStorage, RaftNode, recoverCluster, restoreBackup } from '../../../src/index.js'
import { bytes, TestCluster } from '../../support/test-cluster.js'

/** Records each command with the version under which it was applied. */
class VersionRecorder implements StateMachine<string, number> {
  readonly version: number | undefined
  seen: [command: string, version: number][] = []

  constructor(version?: number) {
    this.version = version
  }

  readonly apply = (command: string, { version = 1 }): number => {
    this.seen.push([command, version])
    return version
  }

  async *snapshot(): AsyncGenerator<Uint8Array> {
    yield new TextEncoder().encode(JSON.stringify(this.seen))
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = []
    for await (const chunk of chunks) parts.push(chunk)
    this.seen = JSON.parse(Buffer.concat(parts).toString()) as [string, number][]
  }
}

/** Requests version 2 only after it has applied a command. */
class DeferredUpgrade extends VersionRecorder {
  get wantedVersion(): number {
    return this.seen.length === 0 ? 1 : 2
  }
}

const bootstrap = ['a', 'b', 'c'].map((id) => ({ id, address: id }))

function makeCluster() {
  const network = new MemoryNetwork()
  const stores = new Map<string, RaftStorage>(bootstrap.map(({ id }) => [id, memoryStorage()]))
  const make = (id: string, version?: number, maxVersion?: number) => {
    const stateMachine = new VersionRecorder(version)
    const storage = stores.get(id) ?? memoryStorage()
    const node = new RaftNode({ id, bootstrap, stateMachine, transport: network.transport(id), maxVersion, ...storage })
    onTestFinished(() => node.stop())
    return { node, stateMachine, start: () => node.start().then(() => node.ready({ timeoutMs: 10_000 })) }
  }
  return Object.assign(make, { storageOf: (id: string) => stores.get(id) as RaftStorage })
}

describe('state machine versions', () => {
  it('in a rolling upgrade, all nodes switch to the new state machine version at the same log index once every member supports that version', {
    tags: 'slow',
  }, async () => {
    const make = makeCluster()
    const a = make('a', 2)
    const b = make('b', 2)
    const old = make('c')
    await Promise.all([a, b, old].map((each) => each.start()))
    expect((await a.node.propose('before')).result).toBe(1)
    await old.node.stop()
    const c = make('c', 2)
    await c.start()
    await a.node.waitFor(({ configuration }) => configuration.stateVersion === 2, { timeoutMs: 10_000 })
    const { index, result } = await a.node.propose('after')
    expect(result).toBe(2)
    for (const { node, stateMachine } of [a, b, c]) {
      await node.waitFor(({ lastApplied }) => lastApplied >= index)
      expect(stateMachine.seen).toEqual([
        ['before', 1],
        ['after', 2],
      ])
    }
  })

  it("the cluster does not raise the state machine version while a member is down, or above any member's maxVersion", {
    tags: 'slow',
  }, async () => {
    const make = makeCluster()
    const a = make('a', 3)
    const b = make('b', 3, 2)
    const old = make('c')
    await Promise.all([a, b, old].map((each) => each.start()))
    await old.node.stop()
    const { node: leader } = await Promise.race(
      [a, b].map(({ node }) => node.waitFor(() => node.isLeader).then(() => ({ node }))),
    )
    // Let several heartbeat rounds pass.
    for (let round = 0; round < 5; round++) await leader.read(() => null)
    expect((await a.node.propose('without c')).result).toBe(1)
    await make('c', 3).start()
    await a.node.waitFor(({ configuration }) => configuration.stateVersion === 2, { timeoutMs: 10_000 })
    expect((await a.node.propose('b holds it back')).result).toBe(2)
    // The leader, which supports version 3, shows which peer is holding it back.
    if (!a.node.isLeader) await a.node.transferLeadership('a')
    await a.node.waitFor(({ peers }) => peers.some(({ id, stateVersion }) => id === 'b' && stateVersion === 2))
    b.node.reconfigure({ maxVersion: Number.POSITIVE_INFINITY })
    await a.node.waitFor(({ configuration }) => configuration.stateVersion === 3, { timeoutMs: 10_000 })
    expect((await a.node.propose('free')).result).toBe(3)
  })

  it('the cluster raises the state machine version even if the last member to become ready catches up by installing a snapshot', async () => {
    const cluster = new TestCluster({ options: { snapshot: { trailingEntries: 0 } } })
    onTestFinished(() => cluster.stop())
    for (const id of cluster.ids) {
      cluster.make(id, { ...memoryStorage(), stateMachine: new DeferredUpgrade(2) as never })
    }
    const { leader, followers } = await cluster.start()
    // A node queries the versions only of peers whose hello it has received.
    const locals = cluster.ids.map((id) => cluster.network.local(id))
    for (const one of locals) for (const other of locals) if (one !== other) one.accept(other.hello)
    cluster.network.isolate(followers[0]?.id ?? '')
    await cluster.settled(leader.propose(bytes(1)))
    await cluster.settled(leader.takeSnapshot())
    await cluster.clock.run(1_000)
    expect(leader.status().configuration.stateVersion).toBeUndefined()
    cluster.network.heal()
    await cluster.clock.run(1_000)
    expect(leader.status().configuration.stateVersion).toBe(2)
  })

  it("the cluster's state machine version is preserved across a membership change and a restart from snapshots", {
    tags: 'slow',
  }, async () => {
    const make = makeCluster()
    const nodes = [make('a', 2), make('b', 2), make('c', 2)]
    const [a, b, c] = nodes as [(typeof nodes)[0], (typeof nodes)[0], (typeof nodes)[0]]
    await Promise.all(nodes.map((each) => each.start()))
    await a.node.waitFor(({ configuration }) => configuration.stateVersion === 2, { timeoutMs: 10_000 })
    expect((await a.node.removeMember('c')).stateVersion).toBe(2)
    await a.node.propose('one')
    await Promise.all([a, b].map((each) => each.node.takeSnapshot()))
    await Promise.all([a, b, c].map((each) => each.node.stop()))
    const again = [make('a', 2), make('b', 2)]
    await Promise.all(again.map((each) => each.start()))
    expect((await again[0]?.node.propose('two'))?.result).toBe(2)
  })

  it("the cluster's state machine version is preserved by restoreBackup and recoverCluster", async () => {
    const make = makeCluster()
    const nodes = [make('a', 2), make('b', 2), make('c', 2)]
    await Promise.all(nodes.map((each) => each.start()))
    const [a] = nodes as [(typeof nodes)[0]]
    await a.node.waitFor(({ configuration }) => configuration.stateVersion === 2, { timeoutMs: 10_000 })
    await a.node.propose('one')
    const backup: Uint8Array[] = []
    for await (const chunk of a.node.backup()) backup.push(chunk)
    await Promise.all(nodes.map((each) => each.node.stop()))

    const member = { id: 'alone', address: 'alone' }
    const restored = memoryStorage()
    await restoreBackup({
      backup: (async function* () {
        yield* backup
      })(),
      member,
      ...restored,
    })
    const recovered = make.storageOf('a')
    await recoverCluster({ member: { id: 'a', address: 'a' }, ...recovered })
    for (const [id, storage] of [
      ['alone', restored],
      ['a', recovered],
    ] as const) {
      const stateMachine = new VersionRecorder(2)
      const node = new RaftNode({ id, stateMachine, transport: new MemoryNetwork().transport(id), ...storage })
      onTestFinished(() => node.stop())
      await node.start()
      expect((await node.propose('two')).result).toBe(2)
    }
  })

  it('start() fails with RAFT_VERSION if the snapshot needs a newer state machine version, and an upgrade recovers all data', async () => {
    const make = makeCluster()
    const nodes = [make('a', 2), make('b', 2), make('c', 2)]
    await Promise.all(nodes.map((each) => each.start()))
    const [a] = nodes as [(typeof nodes)[0]]
    await a.node.waitFor(({ configuration }) => configuration.stateVersion === 2, { timeoutMs: 10_000 })
    await a.node.propose('one')
    await a.node.takeSnapshot()
    await a.node.stop()
    const tooOld = make('a', 1)
    await expect(tooOld.node.start()).rejects.toMatchObject({
      code: 'RAFT_VERSION',
      message: expect.stringMatching(/applies version 2 .* knows versions up to 1: start this node with a program/),
    })
    const current = make('a', 2)
    await current.start()
    expect(current.stateMachine.seen).toEqual([['one', 2]])
  })

  it('a node with an outdated state machine stops with RAFT_VERSION instead of applying an entry that needs a newer state machine version', async () => {
    const make = makeCluster()
    const nodes = [make('a', 2), make('b', 2), make('c', 2)]
    await Promise.all(nodes.map((each) => each.start()))
    const [a, , c] = nodes as [(typeof nodes)[0], (typeof nodes)[0], (typeof nodes)[0]]
    await a.node.propose('under either')
    await a.node.waitFor(({ configuration }) => configuration.stateVersion === 2, { timeoutMs: 10_000 })
    await a.node.propose('under 2')
    await c.node.stop()
    const tooOld = make('c', 1)
    const ended = new Promise((resolve) => tooOld.node.on('fatal', resolve))
    await tooOld.node.start()
    expect(await ended).toMatchObject({ code: 'RAFT_VERSION', message: expect.stringContaining('versions up to 1') })
    expect(tooOld.stateMachine.seen.every(([, version]) => version === 1)).toBe(true)
    expect(tooOld.stateMachine.seen).not.toContainEqual(['under 2', 1])
  })

  it("a new member that does not support the cluster's state machine version stops with RAFT_VERSION before it acknowledges any entry", async () => {
    const network = new MemoryNetwork()
    const storage = memoryStorage()
    const leader = new RaftNode({
      id: 'a',
      bootstrap: [{ id: 'a', address: 'a' }],
      transport: network.transport('a'),
      stateMachine: new VersionRecorder(2),
      ...memoryStorage(),
    })
    const tooOld = new RaftNode({
      id: 'b',
      stateMachine: new VersionRecorder(1),
      transport: network.transport('b'),
      ...storage,
    })
    for (const node of [leader, tooOld]) onTestFinished(() => node.stop({ transferMs: 0 }))
    const ended = new Promise((resolve) => tooOld.on('fatal', resolve))
    await Promise.all([leader.start(), tooOld.start()])
    await leader.waitFor(({ configuration }) => configuration.stateVersion === 2, { timeoutMs: 10_000 })
    leader.addMember({ id: 'b', address: 'b' }).catch(() => undefined)
    expect(await ended).toMatchObject({ code: 'RAFT_VERSION' })
    await tooOld.stop()
    expect((await storage.logStore.open()).configurations).toEqual([])
    expect((await leader.propose('still served')).result).toBe(2)
  })

  it.each([0, 1.5, '2', 2 ** 32])(
    'the invalid version number %j is rejected for both the stateMachine.version and maxVersion options',
    (version) => {
      expect(() => makeCluster()('a', version as number)).toThrow(
        /stateMachine.version is .*: use a whole number from 1/,
      )
      expect(() => makeCluster()('a', 1, version as number)).toThrow(/maxVersion is .*: use a whole number from 1/)
    },
  )
})
