// Locks on full three-process clusters, with holders that are closed, killed, partitioned or paused.
import { isRaftError, type RaftError } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { Grant } from '../../../../src/cluster/types.js'
import { type Process, EngineCluster } from '../engine-cluster.js'

let sim: EngineCluster
let a: Process | undefined
let b: Process | undefined
let c: Process | undefined
beforeEach(async () => {
  sim = new EngineCluster()
  ;[a, b, c] = await sim.startAll()
})
afterEach(() => sim.stop())

/** A task that ends only when its signal is aborted. */
const untilAborted = ({ signal }: Grant): Promise<void> =>
  new Promise((resolve) => signal.addEventListener('abort', () => resolve()))

/** Acquires the lock and holds it until the signal is aborted. */
async function hold({ cluster }: Process): Promise<{ readonly held: Grant; readonly ended: Promise<unknown> }> {
  let held: Grant | undefined
  const ended = cluster.lock('door').run({}, (given) => {
    held = given
    return untilAborted(given)
  })
  await sim.runUntil(() => held !== undefined)
  return { held: held!, ended }
}

const codeOf = (promise: Promise<unknown>): Promise<unknown> =>
  sim.settled(
    promise.then(
      () => 'resolved',
      ({ code }) => code,
    ),
  )

describe('locks', () => {
  it('lock.run runs one task at a time, in request order, with increasing fencing tokens', {
    tags: 'slow',
  }, async () => {
    const ran: string[] = []
    const tokens: number[] = []
    const tasks: Promise<unknown>[] = []
    for (const { id, cluster } of [a!, b!, c!, a!, b!, c!]) {
      tasks.push(
        cluster.lock('door').run({}, async ({ token }) => {
          ran.push(id)
          tokens.push(token)
          const { length } = ran
          await sim.run(0)
          expect(ran).toHaveLength(length)
        }),
      )
      await sim.run(20)
    }
    await sim.settled(Promise.all(tasks))
    expect(ran).toEqual(['a', 'b', 'c', 'a', 'b', 'c'])
    expect(tokens).toEqual([...new Set(tokens)].sort((one, other) => one - other))
    await sim.run(100)
    expect([a!, b!, c!].map(({ cluster }) => cluster.lock('door').holder)).toEqual([null, null, null])
  })

  // Feature pair: locks, failing task
  it("lock.run passes on the task's result or error, and releases the lock in both cases", async () => {
    const lock = a!.cluster.lock('door')
    expect(await sim.settled(lock.run(() => 7))).toBe(7)
    const failed = lock.run({}, () => Promise.reject(new Error('of the task')))
    await expect(sim.settled(failed)).rejects.toThrow('of the task')
    expect(lock.holder).toBeNull()
  })

  it('tryAcquire returns null while the lock is held, and lock.holder names the holder', async () => {
    const held = await sim.settled(a!.cluster.lock('door').tryAcquire())
    expect(held?.signal.aborted).toBe(false)
    expect(await sim.settled(b!.cluster.lock('door').tryAcquire())).toBeNull()
    expect(await codeOf(b!.cluster.lock('door').run({ waitMs: 0 }, () => 7))).toBe('RAFT_TIMEOUT')
    expect(b!.cluster.lock('door').holder).toEqual({ id: 'a', token: held?.token })
    await sim.settled(held!.release())
    expect(held?.signal.aborted).toBe(true)
    expect(await sim.settled(b!.cluster.lock('door').run({ waitMs: 0 }, () => 7))).toBe(7)
  })

  it('a lock is not granted to a waiter that has timed out or been aborted', { tags: 'slow' }, async () => {
    const { held } = await hold(a!)
    const abort = new AbortController()
    const late = codeOf(b!.cluster.lock('door').run({ waitMs: 300 }, () => 'late'))
    const aborted = codeOf(b!.cluster.lock('door').run({ signal: abort.signal }, () => 'aborted'))
    const last = c!.cluster.lock('door').run({}, ({ token }) => token)
    await sim.run(400)
    abort.abort()
    expect([await late, await aborted]).toEqual(['RAFT_TIMEOUT', 'RAFT_ABORTED'])
    await sim.settled(a!.cluster.close())
    expect(await sim.settled(last)).toBeGreaterThan(held.token)
  })

  // Feature pair: locks, deployment
  it('a lock passes to the next waiter promptly once its holder closes and the task has ended', {
    tags: 'slow',
  }, async () => {
    const { held } = await hold(a!)
    const next = b!.cluster.lock('door').run({}, () => held.signal.aborted)
    await sim.run(100)
    const closedAt = sim.clock.now()
    const closed = a!.cluster.close()
    expect(await sim.settled(next)).toBe(true)
    expect(sim.clock.now() - closedAt).toBeLessThan(500)
    await sim.settled(closed)
  })

  it('a lock passes to the next waiter when its holder is killed', { tags: 'slow' }, async () => {
    const { held } = await hold(a!)
    const next = b!.cluster.lock('door').run({}, ({ token }) => token)
    await sim.run(100)
    await sim.kill(a!)
    expect(await sim.settled(next)).toBeGreaterThan(held.token)
  })

  it('a paused process loses its lock, and can acquire it again after resuming', { tags: 'slow' }, async () => {
    const { held, ended } = await hold(a!)
    const other = hold(b!)
    await sim.run(100)
    sim.pause(a!)
    const { held: next } = await other
    expect(held.signal.aborted).toBe(true)
    sim.resume(a!)
    await sim.settled(ended)
    const again = a!.cluster.lock('door').run({}, ({ token }) => token)
    await sim.run(3_000)
    expect(next.signal.aborted).toBe(false)
    await sim.settled(b!.cluster.close())
    expect(await sim.settled(again)).toBeGreaterThan(next.token)
  })

  // Feature pair: locks, skewed clock
  it("a lock stays with its holder when the leader changes and the new leader's clock is a year ahead", {
    tags: 'slow',
  }, async () => {
    const { held } = await hold(sim.followers[0]!)
    sim.clock.wallOffset += 31_536_000_000
    await sim.kill(sim.leader)
    await sim.run(10_000)
    expect(held.signal.aborted).toBe(false)
    expect(sim.followers[0]!.cluster.lock('door').holder?.token).toBe(held.token)
  })
})

describe('failing to acquire a lock', () => {
  const failureOf = async (call: Promise<unknown>): Promise<RaftError> =>
    (await sim.settled(call.catch((error: unknown) => error))) as RaftError

  it.each([
    [3_000, /^the lock 'door' was not free within 3000 ms: 'a' has had it for 12(\.1)? s$/],
    [0, /^the lock 'door' is not free: 'a' has had it for 9(\.1)? s$/],
  ])(
    'lock.run with waitMs %i rejects with RAFT_TIMEOUT/RAFT_BUSY, naming the holder and the hold time',
    { tags: 'slow' },
    async (waitMs, text) => {
      await hold(a!)
      await sim.run(9_000)
      async function restock(): Promise<void> {
        await b!.cluster.lock('door').run({ waitMs }, () => {})
      }
      const error = await failureOf(restock())
      expect(error.message).toMatch(text)
      expect(error).toMatchObject({ code: 'RAFT_TIMEOUT', subcode: 'RAFT_BUSY', retryable: true })
      expect([isRaftError(error, 'RAFT_BUSY'), isRaftError(error, 'RAFT_TIMEOUT')]).toEqual([true, true])
      expect(error.stack).toContain('restock')
    },
  )

  it.each(['before', 'after'])(
    'lock.run reports a timeout rather than a busy lock (RAFT_BUSY) if the caller was partitioned %s requesting the lock',
    { tags: 'slow' },
    async (when) => {
      await hold(a!)
      if (when === 'before') sim.cutOff(b!)
      const failure = b!.cluster.lock('door').run({ waitMs: 1_000 }, () => {})
      await sim.run(100)
      sim.cutOff(b!)
      const error = await failureOf(failure)
      expect(error.message).toMatch(/^lock 'door': run failed: /)
      expect(error.message).not.toContain('session')
      expect([isRaftError(error, 'RAFT_BUSY'), isRaftError(error, 'RAFT_TIMEOUT')]).toEqual([false, true])
    },
  )

  it('calling lock.run while already holding the same lock times out with an error that explains the self-deadlock, and logs one warning', {
    tags: 'slow',
  }, async () => {
    const warn = vi.spyOn(a!.engine.logger, 'warn')
    const lock = a!.cluster.lock('door')
    const nested = (): Promise<RaftError> => failureOf(lock.run(() => lock.run({ waitMs: 6_000 }, () => {})))
    expect((await nested()).message).toMatch(/this process, 'a', has had it for 6(\.1)? s\. .* it waits for itself/)
    await nested()
    expect(warn.mock.calls).toEqual([[{ node: 'a' }, expect.stringMatching(/the lock 'door'.* it waits for itself/)]])
    warn.mockRestore()
  })

  it('a lock.run call made inside a task that holds the same lock, but not awaited there, acquires the lock after that task ends', async () => {
    const lock = a!.cluster.lock('door')
    const { later } = await sim.settled(lock.run(() => ({ later: lock.run(() => 7) })))
    expect(await sim.settled(later)).toBe(7)
  })

  it('lock.run rejects swapped arguments and shows the correct order', async () => {
    const swapped = a!.cluster.lock('door').run((() => {}) as never, { waitMs: 1 } as never)
    await expect(swapped).rejects.toThrow('write run(options, task)')
  })
})
