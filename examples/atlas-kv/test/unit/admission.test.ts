// Admission control: which writes are proposed, queued or rejected under overload. Uses a fake cluster that commits
// sequentially, and fake timers.
import { isRaftError } from 'helios-raft'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { Admission, MAX_WAIT_MS } from '../../src/node/admission.js'
import { Backlog, OverloadDetector } from '../../src/resp/backlog.js'

const now = (): number => performance.now()

/** Commits that many writes a second, in the order in which they are proposed. */
class SlowCluster {
  readonly #perSecond: number
  #freeAt = 0

  constructor(perSecond: number) {
    this.#perSecond = perSecond
  }

  async commit(count: number): Promise<void> {
    this.#freeAt = Math.max(this.#freeAt, now()) + (1_000 * count) / this.#perSecond
    await new Promise((resolve) => setTimeout(resolve, this.#freeAt - now()))
  }
}

beforeEach(
  () =>
    void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] }),
)
afterEach(() => void vi.useRealTimers())

describe('Admission', () => {
  /** Runs clients that repeatedly write `count` commands each for 30 s, and returns the results of the last 20 s. */
  async function load(
    clients: number,
    count: number,
  ): Promise<{ answered: number; refused: number; slowestMs: number }> {
    const admission = new Admission({ now })
    const cluster = new SlowCluster(2_000)
    const sums = { answered: 0, refused: 0, slowestMs: 0 }
    const began = now()
    const isMeasured = (): boolean => now() - began > 10_000
    const client = async (): Promise<void> => {
      while (now() - began < 30_000) {
        const since = now()
        for (let left = count; left > 0;) {
          const taken = Math.min(left, admission.share)
          left -= taken
          const work = { count: taken, sizeBytes: 0, ageMs: now() - since }
          const isDone = await admission
            .run(work, () => cluster.commit(taken))
            .then(
              () => true,
              (error: unknown) => {
                expect(isRaftError(error, 'RAFT_OVERLOADED') && error.outcome).toBe('rejected')
                return false
              },
            )
          if (!isMeasured()) continue
          if (isDone) sums.slowestMs = Math.max(sums.slowestMs, now() - since)
          sums[isDone ? 'answered' : 'refused'] += taken
        }
      }
    }
    const ended = Promise.all(Array.from({ length: clients }, client))
    await vi.advanceTimersByTimeAsync(60_000)
    await ended
    return sums
  }

  it('admission control keeps throughput steady and latency bounded under a tenfold overload', {
    tags: 'slow',
  }, async () => {
    const usual = await load(50, 20)
    const tenfold = await load(50, 1_000)
    expect(usual.refused).toBe(0)
    expect(usual.answered).toBeGreaterThan(19 * 2_000)
    expect(tenfold.answered).toBeGreaterThan(19 * 2_000)
    expect(tenfold.refused).toBeGreaterThan(0)
    expect(tenfold.slowestMs).toBeLessThan(5_000)
  })

  it('admission control does not let clients that write heavily starve a client that sends a single write', async () => {
    const admission = new Admission({ now })
    const cluster = new SlowCluster(2_000)
    const greedy = async (): Promise<void> => {
      while (now() < 20_000) {
        const count = Math.min(1_000, admission.share)
        await admission.run({ count, sizeBytes: 0, ageMs: 0 }, () => cluster.commit(count)).catch(() => {})
      }
    }
    const all = Array.from({ length: 50 }, greedy)
    await vi.advanceTimersByTimeAsync(5_000)
    const began = now()
    const modest = admission
      .run({ count: 1, sizeBytes: 0, ageMs: 0 }, () => cluster.commit(1))
      .then(() => now() - began)
    await vi.advanceTimersByTimeAsync(60_000)
    expect(await modest).toBeLessThan(MAX_WAIT_MS)
    await Promise.all(all)
  })
})

describe('Backlog', () => {
  function backlogOf(clients: number): Backlog {
    return new Backlog({ now, clients: () => clients, lateness: new OverloadDetector() })
  }

  /** Sends ten bytes every 100 ms, which nobody reads. */
  async function send(backlog: Backlog, ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 100) {
      backlog.add(10)
      await vi.advanceTimersByTimeAsync(100)
    }
  }

  it('under sustained overload, load shedding rejects requests that have been queued too long but accepts newer requests', async () => {
    const backlog = backlogOf(50)
    await send(backlog, 4_000)
    backlog.beginBatch(400)
    expect([backlog.ageMs, backlog.isTooLate]).toEqual([4_000, false])
    await send(backlog, 1_500)
    expect(backlog.isTooLate).toBe(true)
    expect([backlog.isLater(540), backlog.isLater(300)]).toEqual([false, true])
    backlog.beginBatch(100)
    expect(backlog.isTooLate).toBe(false)
  })

  it('once load shedding starts on a connection, all queued requests are rejected except those received in the last second', async () => {
    const backlog = backlogOf(50)
    await send(backlog, 4_000)
    expect(backlog.beginBatch(400)).toBe(false)
    await send(backlog, 1_500)
    expect(backlog.beginBatch(550)).toBe(true)
    expect(backlog.lateBytes(550)).toBe(450)
    expect(backlog.beginBatch(110)).toBe(true)
    expect(backlog.beginBatch(100)).toBe(false)
    // From here on, the normal time limit applies again.
    await send(backlog, 1_500)
    expect(backlog.beginBatch(250)).toBe(false)
  })

  it('load shedding rejects nothing when a long pipeline arrives in one burst, or when only a few clients are connected', async () => {
    const burst = backlogOf(50)
    const one = backlogOf(3)
    burst.add(1_000_000)
    burst.beginBatch(1_000_000)
    await vi.advanceTimersByTimeAsync(60_000)
    await send(one, 9_000)
    one.beginBatch(900)
    expect([burst.ageMs, one.ageMs]).toEqual([0, 0])
    // The age of held-back data counts from when it was sent.
    burst.resume()
    burst.add(1_000_000)
    expect(burst.ageMs).toBe(0)
  })
})
