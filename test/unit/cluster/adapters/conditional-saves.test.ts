// The session store's `compareAndSet`, with which @fastify/session saves a stored login session, in virtual time.
// @module-tag slow
import { promisify } from 'node:util'
import { type OutageOptions, sessionStore } from 'helios-raft/cluster'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { EngineCluster, type Process } from '../engine-cluster.js'

const ENDED = { code: 'ENOENT' }
let sim: EngineCluster
let follower: Process
let here: ReturnType<typeof storeIn>
let there: ReturnType<typeof storeIn>

beforeEach(async () => {
  sim = new EngineCluster()
  await sim.startAll()
  follower = sim.followers[0]!
  here = storeIn(follower)
  there = storeIn(sim.leader)
  await sim.settled(there.set(sessionOf('first', 1)))
  await sim.settled(here.get())
  await sim.run(100)
})
afterEach(() => sim.stop())

function storeIn({ cluster }: Process, options?: OutageOptions) {
  const store = sessionStore(cluster, options)
  return {
    get: () => promisify(store.get)('id'),
    set: (session: object) => promisify<string, object, void>(store.set)('id', session),
    save: (generation: string, session: object) =>
      promisify<string, string, object, void>(store.compareAndSet)('id', generation, session),
    destroy: () => promisify<string, void>(store.destroy)('id'),
  }
}

function sessionOf(generation: string, page: number): object {
  return { page, __fastifySessionMetadata: { generation }, cookie: { expires: '2100-01-01T00:00:00.000Z' } }
}

describe('compareAndSet', () => {
  it.each([
    ['a changed', 2],
    ['an unchanged', 1],
  ])("a save of %s session gets ENOENT after a logout that its process hasn't applied yet", async (_, page) => {
    sim.delay(follower, 40)
    await sim.settled(there.destroy())
    expect(follower.cluster.map('sessions').has('id')).toBe(true)
    await expect(sim.settled(here.save('first', sessionOf('first', page)))).rejects.toMatchObject(ENDED)
    expect(await sim.settled(there.get())).toBeNull()
  })

  it.each([1, 2])("a save doesn't undo a logout if the session expires after %i reads of the clock", async (reads) => {
    sim.delay(follower, 40)
    await sim.settled(there.destroy())
    const { logClock } = follower.engine
    const before = logClock.now()
    const now = vi.spyOn(logClock, 'now').mockReturnValue(Number.POSITIVE_INFINITY)
    for (let left = reads; left > 0; left--) now.mockReturnValueOnce(before)
    await expect(sim.settled(here.save('first', sessionOf('first', 2)))).rejects.toMatchObject(ENDED)
    expect(await sim.settled(there.get())).toBeNull()
  })

  it("a save gets ENOENT after a regenerate that its process hasn't applied yet, and changes nothing", async () => {
    sim.delay(follower, 40)
    await sim.settled(there.save('first', sessionOf('second', 7)))
    await expect(sim.settled(here.save('first', sessionOf('first', 2)))).rejects.toMatchObject(ENDED)
    expect(await sim.settled(there.get())).toEqual(sessionOf('second', 7))
  })

  it("a save of the newest generation succeeds in a process that hasn't applied that generation yet", async () => {
    sim.delay(follower, 40)
    await sim.settled(there.save('first', sessionOf('second', 7)))
    await sim.settled(here.save('second', sessionOf('second', 8)))
    expect(await sim.settled(there.get())).toEqual(sessionOf('second', 8))
  })

  it('a session from before @fastify/session 11.2 has its id as its generation', async () => {
    await sim.settled(there.set({ page: 1 }))
    await expect(sim.settled(there.save('first', sessionOf('first', 2)))).rejects.toMatchObject(ENDED)
    await sim.settled(there.save('id', sessionOf('id', 3)))
    expect(await sim.settled(here.get())).toEqual(sessionOf('id', 3))
  })

  it("concurrent saves of one generation all succeed, and a process's last one wins", async () => {
    const saves = [2, 3, 4, 5].map((page) => here.save('first', sessionOf('first', page)))
    await sim.settled(Promise.all([there.save('first', sessionOf('first', 9)), ...saves]))
    expect(await sim.settled(there.get())).toEqual(sessionOf('first', 5))
  })

  it('only one of two concurrent regenerates succeeds', async () => {
    const saves = [here.save('first', sessionOf('here', 2)), there.save('first', sessionOf('there', 2))]
    const outcomes = await sim.settled(Promise.allSettled(saves))
    expect(outcomes).toMatchObject([{ reason: ENDED }, { status: 'fulfilled' }])
    expect(await sim.settled(here.get())).toEqual(sessionOf('there', 2))
  })

  it.each([
    ['a changed session', 'first', 2],
    ['an unchanged session', 'first', 1],
    ['an unknown generation', 'second', 2],
  ])(
    'a cut-off process fails to save %s, but not with ENOENT, which clears the cookie',
    async (_, generation, page) => {
      sim.cutOff(follower)
      const saving = sim.settled(here.save(generation, sessionOf(generation, page)))
      await expect(saving).rejects.toMatchObject({ code: expect.stringMatching(/^RAFT_(NO_LEADER|TIMEOUT)$/) })
    },
  )

  it('a cut-off process with failOpen accepts a save of an unchanged session, but not of a changed one', async () => {
    const store = storeIn(follower, { failOpen: true })
    sim.cutOff(follower)
    await sim.settled(store.save('first', sessionOf('first', 1)))
    const saving = sim.settled(store.save('first', sessionOf('first', 2)))
    await expect(saving).rejects.toMatchObject({ code: 'RAFT_NO_LEADER' })
  })
})
