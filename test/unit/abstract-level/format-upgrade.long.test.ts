// A LevelState on real nodes moves to format 2 without waiting for any member, merges uploads, and expires keys.
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { LevelState, ReplicatedLevel } from '../../../src/abstract-level/index.js'
import { openCluster } from '../../../src/cluster/index.js'
import { MemoryNetwork, RaftNode } from '../../../src/index.js'
import { systemClock } from '../../../src/node/platform/system-clock.js'
import { walStorage } from '../../../src/stores/wal/index.js'
import { tempDirectory } from '../../support/temp-directory.js'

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
  it.each([
    ['large', LARGE, {}],
    ['expiring', 'value', { ttlMs: 3_600_000 }],
  ])('the first write may be %s, while one member is down and another sets maxVersion', async (key, value, options) => {
    const [a, b, c] = await startNodes((id) => (id === 'b' ? { maxVersion: 1 } : {}))
    await c!.node.stop()
    await new ReplicatedLevel(a!, 'db').put(key, value, options)
    expect(await new ReplicatedLevel(b!, 'db').get(key)).toBe(value)
    expect(b!.machine.stats().format).toBe(2)
  })

  it('opening a ReplicatedLevel moves every member to format 2 without a write', async () => {
    const members = await startNodes(() => ({ maxVersion: 1 }))
    const formats = () => members.map(({ machine }) => machine.stats().format)
    expect(formats()).toEqual([1, 1, 1])
    await new ReplicatedLevel(members[0]!, 'db').open()
    await expect.poll(formats, { timeout: CALL.timeoutMs }).toEqual([2, 2, 2])
  })

  it('stopping a node that has just opened a ReplicatedLevel leaves no timer that keeps the process alive', async () => {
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
