// Members that are cloned, lie, diverge or are down at the same time, and corrupt messages. See
// docs/explanation/assumptions.md.
import type { Message } from 'helios-raft'
import { describe, expect, it } from 'vitest'
import { A_WHILE_MS, ComparedList, IDS, List, World } from './world.js'

/** Waits until leader a reports b as the divergent member. */
async function expectOutvoted(world: World): Promise<void> {
  await world.until(() => world.at('a').node.status().divergence !== null, 30_000)
  expect(world.at('a').node.status().divergence?.groups).toEqual([['a', 'c'], ['b']])
}

describe('cut-off-clone', () => {
  it("a partitioned clone allows two leaders that both acknowledge writes, and one side's writes are lost", async () => {
    const world = await World.ofThree()
    const disk = await world.copyDisk('b')
    await world.run(A_WHILE_MS)
    world.partition(['a', 'b'], ['clone', 'c'])
    await world.start('b', { address: 'clone', disk })
    await world.write('c', 'right')
    await world.write('a', 'left')
    expect([await world.read('a'), await world.read('c')]).toEqual([['left'], ['right']])

    world.heal()
    await world.until(() => world.at('c').fatal !== null)
    expect(world.at('c').fatal?.code).toBe('RAFT_INVARIANT')
    await world.powerOff('clone')
    await world.run(100)
    for (const id of ['b', 'c']) await world.start(id, { disk: await world.powerOff(id) })
    await world.run(A_WHILE_MS)
    for (const id of IDS) expect(await world.read(id)).toEqual(['left'])
  })

  it('control: a clone that can reach its original fails to start with RAFT_IDENTITY', async () => {
    const world = await World.ofThree()
    const disk = await world.copyDisk('b')
    await world.run(A_WHILE_MS)
    await expect(world.start('b', { address: 'clone', disk })).rejects.toMatchObject({ code: 'RAFT_IDENTITY' })
  })
})

describe('lying-member', () => {
  /** Commits a write on a and b only, then isolates a. c drops its vote responses, so only c can win. */
  async function campaign(lie: (message: Message) => Message): Promise<World> {
    const world = await World.ofThree()
    world.partition(['a', 'b'])
    await world.write('a', 'confirmed')
    await world.run(A_WHILE_MS)
    world.at('c').machine.says = (message) => (/VoteResponse$/.test(message.type) ? null : lie(message))
    world.partition(['b', 'c'])
    await world.run(A_WHILE_MS)
    return world
  }

  it('a member that lies about its log wins an election and overwrites an acknowledged write', async () => {
    const world = await campaign((message) =>
      'lastLogIndex' in message ? { ...message, lastLogIndex: 1_000 } : message,
    )
    expect(world.at('b').fatal).toMatchObject({
      code: 'RAFT_INVARIANT',
      message: expect.stringMatching(/is committed and never dropped/),
    })
    await world.start('b', { disk: await world.powerOff('b') })
    await world.write('c', 'later')
    expect(await world.read('b')).toEqual(['later'])
  })

  it('control: a member that truthfully reports its outdated log is not elected', async () => {
    const world = await campaign((message) => message)
    expect([world.at('c').node.isLeader, world.at('b').fatal]).toEqual([false, null])
    world.heal()
    expect(await world.read('b')).toEqual(['confirmed'])
  })
})

describe('damaged-message', () => {
  /** Corrupts the first message that carries the write to b. The transport has no checksum. */
  async function deliver(world: World, damage: (bytes: Buffer, at: number) => Uint8Array): Promise<void> {
    const { machine } = world.at('b')
    machine.hears = (heard) => {
      const bytes = Buffer.from(heard)
      if (!bytes.includes('pay 100')) return bytes
      machine.hears = (later) => later
      return damage(bytes, bytes.indexOf('100'))
    }
    await world.write('a', 'pay 100')
  }
  const flipBit = (bytes: Buffer, at: number): Uint8Array => bytes.map((byte, each) => (each === at ? byte ^ 8 : byte))

  it('an entry with a bit flipped in transit is stored and applied, undetected without a digest', async () => {
    const world = await World.ofThree()
    await deliver(world, flipBit)
    await world.run(30_000)
    expect([await world.read('a'), await world.read('b')]).toEqual([['pay 100'], ['pay 900']])
    expect([...world.at('b').machine.refused, ...world.warnings]).toEqual([])
  })

  it('a state digest detects a bit flipped in transit, and replacing the member repairs it', async () => {
    const world = await World.ofThree({ list: () => new ComparedList() })
    await deliver(world, flipBit)
    await expectOutvoted(world)
    await world.replace('b', 'a')
    expect(await world.read('b')).toEqual(['pay 100'])
  })

  it('control: decodeMessage rejects a truncated message, and the leader resends the entry', async () => {
    const world = await World.ofThree()
    await deliver(world, (bytes, at) => bytes.subarray(0, at))
    expect(await world.read('b')).toEqual(['pay 100'])
    expect(world.at('b').machine.refused).toEqual(['RAFT_CORRUPTION'])
  })
})

describe('different-state', () => {
  /** Makes b apply commands differently from the other members. */
  async function differ(world: World): Promise<void> {
    const { list } = world.at('b')
    list.apply = (item) => List.prototype.apply.call(list, item.toUpperCase())
    await world.write('a', 'item')
  }

  it('differing state machines make linearizable reads depend on the member, undetected without a digest', async () => {
    const world = await World.ofThree()
    await differ(world)
    await world.run(30_000)
    expect([await world.read('a'), await world.read('b')]).toEqual([['item'], ['ITEM']])
    expect(world.warnings).toEqual([])
  })

  it("a digest detects a divergent member, onDivergence: 'stop' stops it, and its replacement has the right state", async () => {
    const world = await World.ofThree({ list: () => new ComparedList(), onDivergence: 'stop' })
    await differ(world)
    await expectOutvoted(world)
    await world.until(() => world.at('b').fatal !== null, 1_000)
    expect(world.at('b').fatal?.code).toBe('RAFT_STATE_MACHINE')
    await world.replace('b', 'a')
    expect(await world.read('b')).toEqual(['item'])
  })

  it('control: identical state machines cause no divergence report', async () => {
    const world = await World.ofThree({ list: () => new ComparedList(), onDivergence: 'stop' })
    await world.write('a', 'item')
    await world.run(30_000)
    expect([world.at('a').node.status().divergence, world.warnings]).toEqual([null, []])
  })
})

describe('two-upgrades', () => {
  /** Stops the given members concurrently. Returns a function that restarts them with state machine version 2. */
  async function takeDown(world: World, ids: readonly string[]): Promise<() => Promise<void>> {
    await world.settle(Promise.all(ids.map((id) => world.at(id).node.stop())))
    return async () => {
      const list = (): List => Object.assign(new List(), { version: 2 })
      for (const id of ids) await world.start(id, { disk: world.at(id).machine.directory, list })
    }
  }

  it('upgrading two of three members concurrently blocks writes until they return, but loses none', async () => {
    const world = await World.ofThree()
    await world.write('a', 'before')
    const bringUp = await takeDown(world, ['a', 'b'])
    await world.run(A_WHILE_MS)
    await expect(world.settle(world.at('c').node.propose('during'))).rejects.toMatchObject({ code: 'RAFT_NO_LEADER' })
    expect(world.at('c').node.status().quorumOk).toBe(false)
    await bringUp()
    await world.write('c', 'after')
    for (const id of IDS) expect(await world.read(id)).toEqual(['before', 'after'])
  })

  it('control: upgrading members one at a time keeps the cluster writable', async () => {
    const world = await World.ofThree()
    for (const id of ['a', 'b']) {
      const bringUp = await takeDown(world, [id])
      await world.write('c', `without ${id}`)
      await bringUp()
      await world.settle(world.at(id).node.ready())
    }
    for (const id of IDS) expect(await world.read(id)).toEqual(['without a', 'without b'])
  })
})
