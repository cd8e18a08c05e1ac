// Clocks that run too slowly or stop, and tasks that ignore their abort signal. See test/failure-map.md.
import type { ReadOptions } from 'helios-raft'
import type { Grant } from 'helios-raft/cluster'
import { describe, expect, it } from 'vitest'
import type { Machine } from './machine.js'
import { WalCluster } from './wal-cluster.js'

const LEASE = { consistency: 'lease', timeoutMs: 1_000 } as const
const LINEARIZABLE = { consistency: 'linearizable', timeoutMs: 1_000 } as const
const REFUSED = { code: expect.stringMatching(/^RAFT_(TIMEOUT|NO_LEADER)$/) }

/**
 * Isolates leader a, which holds a lease, while its clocks run at `rate`. Resolves when the next leader has
 * acknowledged a write.
 */
async function replaceLeader(rate: number, maxClockDriftRatio?: number): Promise<WalCluster> {
  const walCluster = await WalCluster.ofThree({ maxClockDriftRatio })
  // A short election timeout makes b campaign soon after its lease promise to a expires.
  walCluster.at('b').node.reconfigure({ electionTimeoutMs: 150, heartbeatIntervalMs: 30 })
  await walCluster.write('a', 'old')
  await walCluster.read('a', LEASE)
  await walCluster.run(1_000)
  expect(walCluster.at('a').node.status().leaseRemainingMs).toBeGreaterThan(0)
  walCluster.at('a').machine.rate = rate
  walCluster.partition(['b', 'c'])
  await walCluster.until(() => walCluster.at('b').node.isLeader || walCluster.at('c').node.isLeader)
  await walCluster.write('b', 'new')
  return walCluster
}

interface Holder {
  readonly machine: Machine
  held: Grant | null
  isWorking: boolean
}

/** Lets c acquire a lock while b waits for it. Each task exits `lingersMs` after its signal aborts. */
async function contend(lingersMs = 0): Promise<{ world: WalCluster; first: Holder; second: Holder }> {
  const walCluster = await WalCluster.empty()
  await walCluster.open('a')
  const b = await walCluster.open('b')
  const c = await walCluster.open('c')
  const take = ({ machine, cluster }: typeof b): Holder => {
    const holder: Holder = { machine, held: null, isWorking: false }
    const task = async (held: Grant): Promise<void> => {
      Object.assign(holder, { held, isWorking: true })
      await new Promise((resolve) => held.signal.addEventListener('abort', resolve))
      await new Promise<void>((resolve) => machine.schedule(machine.now() + lingersMs, resolve))
      holder.isWorking = false
    }
    // Closing the cluster at the end of the test may reject this promise.
    void Promise.allSettled([cluster.lock('stock').run(task)])
    return holder
  }
  const first = take(c)
  await walCluster.until(() => first.isWorking)
  const second = take(b)
  await walCluster.run(1_000)
  expect(second.isWorking).toBe(false)
  return { world: walCluster, first, second }
}

/** Isolates the lock holder while its clocks run at `rate`. Resolves when the other process has acquired the lock. */
async function replaceHolder(rate: number, lingersMs = 0): ReturnType<typeof contend> {
  const { world: walCluster, first, second } = await contend(lingersMs)
  first.machine.rate = rate
  walCluster.partition(['a', 'b'])
  await walCluster.until(() => second.isWorking)
  return { world: walCluster, first, second }
}

describe('clock-drift', () => {
  it('a deposed leader whose clock runs at half speed serves a stale lease read, undetected', async () => {
    const walCluster = await replaceLeader(0.5)
    expect(await walCluster.read('a', LEASE)).toEqual(['old'])
    expect(new Set(walCluster.warnings)).toEqual(new Set(['Peer unreachable']))
    walCluster.heal()
    await walCluster.run(1_000)
    expect(await walCluster.read('a', LEASE)).toEqual(['old', 'new'])
  })

  it.each<[string, number, ReadOptions, number?]>([
    ['within the allowed drift', 0.8, LEASE],
    ['with a maxClockDriftRatio that covers it', 0.5, LEASE, 1],
    ['if the read is linearizable', 0.5, LINEARIZABLE],
  ])('control: a deposed leader whose clock runs slow serves no stale read (%s)', async (_, rate, options, ratio) => {
    const walCluster = await replaceLeader(rate, ratio)
    await expect(walCluster.read('a', options)).rejects.toMatchObject(REFUSED)
  })

  it("two processes hold one lock if the first one's clock runs at half speed, but their fencing tokens differ", async () => {
    const { world: walCluster, first, second } = await replaceHolder(0.5)
    expect(first.held?.signal.aborted).toBe(false)
    expect(second.held?.token).toBeGreaterThan(first.held!.token)
    await walCluster.run(4_000)
    expect(first.isWorking).toBe(true)
    await walCluster.until(() => !first.isWorking, 3_000)
  })

  it("with clock drift inside the allowed bound, a lock's old holder stops working before the new holder starts (control case)", async () => {
    const { first } = await replaceHolder(0.81)
    expect(first.isWorking).toBe(false)
  })
})

describe('paused-vm', () => {
  const PAUSE_MS = 20_000

  async function resumeLeader({ isWallClockSet }: { isWallClockSet: boolean }): Promise<WalCluster> {
    const walCluster = await replaceLeader(0)
    await walCluster.run(PAUSE_MS)
    Object.assign(walCluster.at('a').machine, { rate: 1, wallOffsetMs: isWallClockSet ? PAUSE_MS : 0 })
    return walCluster
  }

  it('a deposed leader whose monotonic and wall clocks were both paused serves a stale lease read', async () => {
    const walCluster = await resumeLeader({ isWallClockSet: false })
    // The partition heals, but the read runs before any message arrives.
    walCluster.heal()
    expect(await walCluster.read('a', LEASE)).toEqual(['old'])
    await walCluster.run(200)
    expect(await walCluster.read('a', LEASE)).toEqual(['old', 'new'])
  })

  it('a deposed leader whose clocks were paused serves a local read with data older than maxStalenessMs allows', async () => {
    const walCluster = await resumeLeader({ isWallClockSet: false })
    expect(await walCluster.read('a', { consistency: 'local', maxStalenessMs: 500 })).toEqual(['old'])
  })

  it('a leader that resumes after a pause rejects a lease read if its wall clock advanced during the pause (control case)', async () => {
    const walCluster = await resumeLeader({ isWallClockSet: true })
    await expect(walCluster.read('a', LEASE)).rejects.toMatchObject(REFUSED)
  })

  it('control: a paused and deposed leader rejects a linearizable read', async () => {
    const walCluster = await resumeLeader({ isWallClockSet: false })
    await expect(walCluster.read('a', LINEARIZABLE)).rejects.toMatchObject(REFUSED)
  })

  it('a lock holder that resumes after a pause keeps working alongside the new holder until it reconnects and learns that it lost the lock', async () => {
    const { world: walCluster, first, second } = await replaceHolder(0)
    first.machine.rate = 1
    await walCluster.run(4_000)
    expect([first.isWorking, second.isWorking]).toEqual([true, true])
    expect(second.held?.token).toBeGreaterThan(first.held!.token)
    walCluster.heal()
    await walCluster.until(() => !first.isWorking, 1_000)
    expect(first.machine.warnings).toContainEqual(expect.stringMatching(/received no heartbeat from this process/))
  })
})

describe('ignored-signal', () => {
  const STILL_RUNS = expect.stringMatching(/task is still running/)

  it("a lock holder's task that ignores its abort signal keeps running alongside the next holder's task, and a warning is logged", async () => {
    const { world: walCluster, first, second } = await replaceHolder(1, 60_000)
    expect(first.held?.signal.aborted).toBe(true)
    expect([first.isWorking, second.isWorking]).toEqual([true, true])
    expect(second.held?.token).toBeGreaterThan(first.held!.token)
    await walCluster.run(5_000)
    expect(first.machine.warnings.filter((line) => STILL_RUNS.asymmetricMatch(line))).toHaveLength(1)
  })

  it("a lock holder's task that stops within 1 s of being aborted does not overlap the next holder, and causes no warning (control case)", async () => {
    const { world: walCluster, first } = await replaceHolder(1, 1_000)
    expect(first.isWorking).toBe(false)
    await walCluster.run(5_000)
    expect(first.machine.warnings).not.toContainEqual(STILL_RUNS)
  })
})
