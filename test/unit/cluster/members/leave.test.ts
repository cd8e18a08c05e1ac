// `close({ leave: true })` just after another process was killed, and other moments at which the members' health
// misleads.
// @module-tag slow
import { memoryStorage, RaftError } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { ProcessCluster } from '../process-cluster.js'

const LEAVE = { leave: true }
const REFUSED = { code: 'RAFT_INVALID_CONFIGURATION', outcome: 'rejected' }
let sim: ProcessCluster

beforeEach(() => {
  sim = new ProcessCluster()
})
afterEach(() => sim.stop())

async function ledByA(ids: string, optionsOf?: Parameters<ProcessCluster['bootstrap']>[1]): Promise<void> {
  await sim.bootstrap([...ids], optionsOf)
  await sim.makeLeader('a')
}

const write = (id: string): Promise<unknown> => sim.settled(sim.of(id).map('m').set('k', 1))

describe('a leave that would cost the majority', () => {
  it.each([
    { killed: 'a', leaving: 'c', staying: 'b' },
    { killed: 'b', leaving: 'c', staying: 'a' },
    { killed: 'b', leaving: 'a', staying: 'c' },
  ])(
    "$leaving can't leave just after $killed was killed, keeps its role, and leaves once $killed is back",
    async ({ killed, leaving, staying }) => {
      // With the default `aliveMs`, a follower still takes the killed voter for alive when it refuses.
      await ledByA('abc', () => ({ aliveMs: 10_000 }))
      let signal: AbortSignal | undefined
      sim
        .of(leaving)
        .lead('role', (grant) => new Promise((resolve) => ((signal = grant.signal).onabort = () => resolve())))
      await sim.until(() => signal !== undefined)
      await sim.kill(killed)
      await expect(sim.close(leaving, LEAVE)).rejects.toMatchObject(REFUSED)
      await write(staying)
      expect(signal?.aborted).toBe(false)
      await sim.add(killed, { aliveMs: 10_000 })
      await sim.close(leaving, LEAVE)
      expect(sim.members).not.toContain(leaving)
    },
  )

  it("a voter that lags can't leave just after another was killed", async () => {
    const transport = sim.network.transport('a')
    await ledByA('abc', (id) => ({ aliveMs: 30_000, ...(id === 'a' && { transport }) }))
    const send = transport.send.bind(transport)
    vi.spyOn(transport, 'send').mockImplementation((to, message) => {
      if (to.id !== 'c' || message.type !== 'appendEntries') send(to, message)
    })
    await write('a')
    await sim.run(100)
    await sim.kill('b')
    await expect(sim.close('c', LEAVE)).rejects.toMatchObject(REFUSED)
  })

  it("a sole voter can't leave just after its spare was killed", async () => {
    await sim.grow(['a', 'b'])
    await sim.kill('b')
    await expect(sim.close('a', LEAVE)).rejects.toMatchObject(REFUSED)
    await write('a')
  })

  it.each(['a', 'c'])(
    "the voter %s can't leave just after another voter and the only spare were killed",
    async (id) => {
      await ledByA('abc', () => ({ aliveMs: 30_000 }))
      await sim.add('d', { aliveMs: 30_000 })
      for (const killed of ['b', 'd']) await sim.kill(killed)
      await expect(sim.close(id, LEAVE)).rejects.toMatchObject(REFUSED)
      await write('a')
    },
  )

  it("a voter can't leave just after all other voters were killed", async () => {
    await ledByA('abc')
    for (const id of ['a', 'b']) await sim.kill(id)
    await expect(sim.close('c', LEAVE)).rejects.toMatchObject(REFUSED)
    expect(sim.of('c').health().isClosing).toBeUndefined()
  })
})

describe('a leave that keeps the majority', () => {
  it.each(['a', 'c'])('the voter %s leaves a healthy cluster without waiting for a timer', async (id) => {
    await ledByA('abc')
    const startedAt = sim.clock.now()
    await sim.close(id, LEAVE)
    expect(sim.clock.now()).toBe(startedAt)
    await sim.until(() => sim.members.length === 2)
  })

  it('a sole voter leaves its vote to its spare', async () => {
    await sim.grow(['a', 'b'])
    await sim.close('a', LEAVE)
    await sim.until(() => sim.members.join() === 'b')
  })

  it.each(['a', 'b'])('one of three voters leaves its vote to a spare just after %s was killed', async (killed) => {
    await ledByA('abc')
    await sim.add('d')
    await sim.kill(killed)
    await sim.close('c', LEAVE)
    await write('d')
    expect(sim.voters).toEqual(['a', 'b', 'd'])
  })

  it('a follower leaves its vote to the spare that answers, just after a voter and another spare were killed', async () => {
    await ledByA('abc', () => ({ voters: 3, aliveMs: 30_000 }))
    for (const id of ['d', 'e']) await sim.add(id, { voters: 3, aliveMs: 30_000 })
    for (const killed of ['b', 'd']) await sim.kill(killed)
    await sim.close('c', LEAVE)
    await write('e')
    expect(sim.voters).toContain('e')
  })

  it("a voter asks again if another process's change cancels its removal", async () => {
    await ledByA('abc')
    const cancelled = new RaftError('RAFT_ABORTED', 'the membership change was cancelled')
    vi.spyOn(sim.of('c').node, 'removeMember').mockRejectedValueOnce(cancelled)
    await sim.close('c', LEAVE)
    await sim.until(() => sim.members.join() === 'a,b')
  })

  it('one of five voters leaves during an election', async () => {
    await ledByA('abcde')
    await sim.kill('a')
    await sim.close('e', LEAVE)
    await write('b')
    expect(sim.members).not.toContain('e')
  })

  it('two of three voters leave concurrently', async () => {
    await ledByA('abc')
    await sim.settled(Promise.all(['b', 'c'].map((id) => sim.of(id).close(LEAVE))))
    expect(sim.members).toEqual(['a'])
  })

  it.each(['a', 'c'])('with shrinkOnClose, the last voter takes writes after %s leaves while b closes', async (id) => {
    await ledByA('abc', () => ({ shrinkOnClose: true }))
    await Promise.all([sim.close(id, LEAVE), sim.close('b')])
    const staying = id === 'a' ? 'c' : 'a'
    await write(staying)
    expect(sim.voters).toEqual([staying])
    expect(sim.members).not.toContain(id)
  })

  it.each(['hangs', 'is full'])('a voter whose own disk %s leaves', async (fault) => {
    const storage = memoryStorage()
    let freeBytes = 50e9
    const space = async () => ({ freeBytes, totalBytes: 100e9 })
    Object.assign(storage.logStore, { storePlace: { warnings: [], lost: new Promise(() => {}), space } })
    await ledByA('abc', (id) => ({ aliveMs: 30_000, ...(id === 'c' && { storage }) }))
    let resume = (): void => {}
    const hung = new Promise<void>((resolve) => (resume = resolve))
    if (fault === 'hangs') vi.spyOn(storage.logStore, 'write').mockReturnValue(hung)
    else freeBytes = 0
    await sim.run(1_000)
    const left = sim.of('c').close(LEAVE)
    await sim.until(() => sim.members.join() === 'a,b', 4_000)
    resume()
    await sim.settled(left)
  })
})

describe('concurrent calls of close', () => {
  it('a plain close after close({ leave: true }) begins immediately, and the process still leaves', async () => {
    await ledByA('abc')
    const cluster = sim.of('c')
    const calls = [cluster.close(LEAVE), cluster.close(LEAVE), cluster.close()]
    expect(cluster.health().isClosing).toBe(true)
    await sim.settled(Promise.all(calls))
    expect(sim.members).toEqual(['a', 'b'])
  })

  it.each([false, true])(
    'a plain close closes the process although a concurrent leave is refused (shrinkOnClose: %s)',
    async (shrinkOnClose) => {
      await ledByA('abc', () => ({ shrinkOnClose }))
      await sim.kill('b')
      const cluster = sim.of('c')
      const outcomes = await sim.settled(Promise.allSettled([cluster.close(LEAVE), cluster.close()]))
      expect(outcomes).toMatchObject([{ reason: REFUSED }, { status: 'fulfilled' }])
      expect(cluster.node.status().role).toBe('stopped')
    },
  )
})
