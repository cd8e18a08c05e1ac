// The engine that the cluster layer is built on: log time advances without writes, and commands are validated.
import { RaftError } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type Process, EngineCluster } from '../engine-cluster.js'

let sim: EngineCluster
let all: Process[]
beforeEach(async () => {
  sim = new EngineCluster()
  all = await sim.startAll()
})
afterEach(() => sim.stop())

describe('Engine', () => {
  it('a key expires on time even if nothing else is written', { tags: 'slow' }, async () => {
    await sim.settled(all[0]!.cluster.map('settings').set('theme', 'dark', { ttlMs: 1_000 }))
    await sim.run(900)
    expect(all.map(({ cluster }) => cluster.map('settings').has('theme'))).toEqual([true, true, true])
    await sim.run(300)
    expect(all.map(({ cluster }) => cluster.map('settings').has('theme'))).toEqual([false, false, false])
  })

  it.each([
    { command: { type: 'ask' } },
    { command: ['locks', 1, null] },
    { command: ['locks', 1, { type: 'ask', lock: 'door', ticket: 'one', waits: true }] },
    { command: ['orders', 1, { type: 'claim', key: 'report', ticket: 1, by: 'a' }] },
    { command: ['maps', 1, { type: 'clear', map: 'settings' }] },
    { command: ['processes', null] },
    { command: ['toString', 1, {}] },
  ])('propose rejects a malformed command that could crash every node: $command', async ({ command }) => {
    const proposed = all[0]!.node.propose(command)
    await expect(sim.settled(proposed)).rejects.toMatchObject({ code: 'RAFT_INVALID_OPTION' })
  })

  it.each(['set', 'delete', 'update'] as const)(
    'the error of a failed map.%s names the map and the key, and has the caller in its stack',
    { tags: 'slow' },
    async (call) => {
      const [process] = sim.followers
      const map = process!.cluster.map('pages')
      async function publish(): Promise<void> {
        await (call === 'set'
          ? map.set('home', 1)
          : call === 'delete'
            ? map.delete('home')
            : map.update('home', () => 1))
      }
      sim.cutOff(process!)
      const error = (await sim.settled(publish().catch((thrown: unknown) => thrown))) as Error
      expect(error).toMatchObject({ code: 'RAFT_TIMEOUT', outcome: 'unknown', retryable: false })
      expect(error.message).toMatch(
        `map 'pages': ${call} of 'home' failed: the deadline passed before the call was answered`,
      )
      expect(error.stack).toContain('publish')
    },
  )

  it('map.update rethrows an error from the updater unchanged, even a RaftError', async () => {
    const own = new RaftError('RAFT_ABORTED', 'of the application')
    const fails = (): never => {
      throw own
    }
    await expect(all[0]!.cluster.map('pages').update('home', fails)).rejects.toBe(own)
  })

  it('writes keep working after a timed-out call, however many follow it', { tags: 'slow' }, async () => {
    const [process] = sim.followers
    const map = process!.cluster.map('settings')
    sim.cutOff(process!)
    await expect(sim.settled(map.set('theme', 'dark'))).rejects.toMatchObject({ outcome: 'unknown' })
    sim.heal(process!)
    // More than the number of results that the cluster caches per session.
    for (const count of [600, 600]) {
      const all = Array.from({ length: count }, (_, at) => map.set('theme', at))
      expect(await sim.settled(Promise.all(all))).toHaveLength(count)
    }
  })
})
