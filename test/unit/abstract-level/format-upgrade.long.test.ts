// A LevelState upgrades to format 2 only once every member accepts that format, and real nodes then merge uploads and
// expire keys.
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { LevelState, ReplicatedLevel } from '../../../src/abstract-level/index.js'
import { openCluster } from '../../../src/cluster/index.js'
import { MemoryNetwork, RaftNode } from '../../../src/index.js'
import { systemClock } from '../../../src/node/platform/system-clock.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { errorOf } from '../../support/test-cluster.js'

const CALL = { timeoutMs: 20_000 }
const IDS = ['a', 'b', 'c']
const LARGE = 'x'.repeat(3_000_000)
const logger = { debug() {}, info() {}, warn() {}, error() {} }

async function startNodes(optionsOf: (id: string) => object = () => ({})) {
  const network = new MemoryNetwork()
  const directory = tempDirectory()
  const members = IDS.map((id) => {
    const machine = new LevelState()
    const node = new RaftNode({
      id,
      bootstrap: IDS.map((each) => ({ id: each, address: each })),
      stateMachine: machine,
      logger,
      transport: network.transport(id),
      ...walStorage({ directory: join(directory, id) }),
      ...optionsOf(id),
    })
    onTestFinished(() => node.stop({ transferMs: 0 }))
    return { node, machine }
  })
  await Promise.all(members.map(({ node }) => node.start()))
  await Promise.all(members.map(({ node }) => node.ready(CALL)))
  return members
}

describe("a LevelState's format 2", () => {
  it('a LevelState refuses large and expiring writes, and no others, while one member sets maxVersion', async () => {
    const [a, , c] = await startNodes((id) => (id === 'c' ? { maxVersion: 1 } : {}))
    const db = new ReplicatedLevel(a!, 'db')
    const refused = [db.put('large', LARGE), db.put('expiring', '', { ttlMs: 1 })].map(errorOf)
    await db.put('plain', '')
    const heldBack = { retryable: true, message: expect.stringContaining("held back by 'c'") }
    expect(await Promise.all(refused)).toMatchObject([
      { code: 'LEVEL_TOO_LARGE', ...heldBack },
      { code: 'LEVEL_NOT_SUPPORTED', ...heldBack },
    ])
    expect(a!.machine.stats().format).toBe(1)
    c!.node.reconfigure({ maxVersion: Number.POSITIVE_INFINITY })
    await expect.poll(() => c!.machine.stats().format, { timeout: CALL.timeoutMs }).toBe(2)
    await db.put('large', LARGE)
    expect(await new ReplicatedLevel(c!, 'db').get('large')).toBe(LARGE)
  })

  it("a member that accepted a LevelState's format upgrade earlier can still block the upgrade", async () => {
    const [a, b, c] = await startNodes((id) => (id === 'c' ? { maxVersion: 1 } : {}))
    const db = new ReplicatedLevel(a!, 'db')
    await errorOf(db.put('large', LARGE))
    b!.node.reconfigure({ maxVersion: 1 })
    c!.node.reconfigure({ maxVersion: Number.POSITIVE_INFINITY })
    await errorOf(db.put('large', LARGE))
    expect(a!.machine.stats().format).toBe(1)
  })

  it('stopping a node while it polls the members for a LevelState format upgrade leaves no timer that keeps the process alive', async () => {
    const timers = new Set<object>()
    const schedule = (atMs: number, fire: () => void) => {
      const timer = systemClock.schedule(atMs, () => (timers.delete(timer), fire()))
      timers.add(timer)
      return { cancel: () => (timers.delete(timer), timer.cancel()) }
    }
    const [a, , c] = await startNodes((id) => (id === 'a' ? { clock: { ...systemClock, schedule } } : {}))
    await c!.node.stop()
    await new ReplicatedLevel(a!, 'db').get('key')
    await a!.node.stop({ transferMs: 0 })
    expect(timers.size).toBe(0)
  })

  it('a node logs which member blocks the format upgrade of a LevelState, before any write needs the upgrade', async () => {
    const reasons: unknown[] = []
    const info = (fields: { reason?: unknown }, text: string) =>
      void (text === 'Maintenance of the state postponed' && reasons.push(fields.reason))
    await startNodes((id) => (id === 'c' ? { maxVersion: 1 } : { logger: { ...logger, info } })).then(
      ([a]) => new ReplicatedLevel(a!, 'db'),
    )
    await expect.poll(() => reasons, { timeout: CALL.timeoutMs }).toContainEqual(expect.stringContaining("for 'c':"))
  })

  it('a member that is down blocks the format upgrade of a LevelState', async () => {
    const [a, , c] = await startNodes()
    await c!.node.stop()
    expect((await errorOf(new ReplicatedLevel(a!, 'db').put('large', LARGE))).message).toContain("held back by 'c'")
  })

  it("a follower merges an upload and expires keys if the leader's process has no ReplicatedLevel", async () => {
    const members = await startNodes()
    const db = new ReplicatedLevel(members.find(({ node }) => !node.isLeader)!, 'db')
    const feed = db.changes({ key: 'large' })
    await db.put('large', LARGE, { ttlMs: 50 })
    const types = [await feed.next(), await feed.next()].map(({ value }) => value!.operations[0]!.type)
    expect([types, await db.has('large')]).toEqual([['put', 'del'], false])
  })

  it('openCluster upgrades the format of a LevelState without any ReplicatedLevel', async () => {
    const data = new LevelState()
    const transport = new MemoryNetwork().transport('a')
    const cluster = await openCluster({ directory: tempDirectory(), transport, node: { logger }, states: { data } })
    onTestFinished(() => cluster.close())
    await expect.poll(() => data.stats().format, { timeout: CALL.timeoutMs }).toBe(2)
  })
})
