// Flow control for members that catch up, over consecutive seeds in virtual time (H94).
import { describe, expect, it } from 'vitest'
import { type CatchUp, measureCatchUp } from '../../../support/catch-up.js'
import { type FarCluster, startFarCluster } from '../../../support/far-cluster.js'
import type { SeededRandom } from '../../../support/seeded-random.js'
import { bySize } from '../../../support/test-size.js'

const SEED_COUNT = bySize({ standard: 10, full: 30 })
const MB = 1_000_000
/** 4 Mbit/s, and as much data as crosses that link in 15 s. */
const LINK = { bytesPerSecond: 0.5 * MB, sizeBytes: 7.5 * MB, entryBytes: 8_192 }

/** Returns the worst of each figure over all seeds. */
async function worstOf(conditions: Omit<CatchUp, 'seed'>) {
  const runs: Awaited<ReturnType<typeof measureCatchUp>>[] = []
  for (let seed = 1; seed <= SEED_COUNT; seed++) runs.push(await measureCatchUp({ ...conditions, seed }))
  const most = (figure: keyof (typeof runs)[number]) => Math.max(...runs.map((run) => run[figure]))
  return {
    share: Math.min(...runs.map(({ share }) => share)),
    tookMs: most('tookMs'),
    medianWriteMs: most('medianWriteMs'),
    longestWriteMs: most('longestWriteMs'),
    elections: most('elections'),
    sentRatio: most('sentRatio'),
  }
}

function addJitter(world: FarCluster, random: SeededRandom): void {
  world.delayMs = ({ from, to }) => (from === 'c' || to === 'c' ? random.below(100) : 0)
}

/** As a retransmission timeout of TCP does, holds back the data for 400 ms about every three seconds. */
function addStalls(world: FarCluster, random: SeededRandom): void {
  let stallsAtMs = world.clock.now() + random.below(6_000)
  world.delayMs = ({ to, lane }) => {
    if (to !== 'c' || lane !== 'bulk' || world.clock.now() < stallsAtMs) return 0
    stallsAtMs = world.clock.now() + random.below(6_000)
    return 400
  }
}

/** From `afterMs` on, `c` reads its messages only every 200 ms, and responds 200 ms later. */
function makeBusy(world: FarCluster, afterMs: number): void {
  const fromMs = world.clock.now() + afterMs
  world.delayMs = ({ from, to }) => {
    const nowMs = world.clock.now()
    if (nowMs < fromMs) return 0
    return to === 'c' ? 200 - (nowMs % 200) : from === 'c' ? 200 : 0
  }
}

/** Each write to the snapshot store of `c` takes `writeMs()`, whatever its size. */
function slowDownStore(world: FarCluster, writeMs: () => number): void {
  const store = world.storage('c').snapshotStore
  const create = store.create.bind(store)
  store.create = async (...args) => {
    const sink = await create(...args)
    const write = sink.write.bind(sink)
    sink.write = async (chunk) => {
      await new Promise<void>((resolve) => world.clock.schedule(world.clock.now() + writeMs(), resolve))
      await write(chunk)
    }
    return sink
  }
}

describe.each(['a snapshot', 'the log'] as const)('catching up from %s', (from) => {
  it.each([
    { link: 'a short link', roundTripMs: 2, leastShare: 0.9 },
    { link: 'a link with round trips of 220 ms', roundTripMs: 220, leastShare: 0.85 },
    { link: 'a long link with jitter', roundTripMs: 300, prepare: addJitter, leastShare: 0.65 },
    { link: 'a long link that stalls', roundTripMs: 200, prepare: addStalls, leastShare: 0.75 },
    { link: 'a link that writes use by half', roundTripMs: 100, writeShare: 0.5, sizeBytes: 3 * MB, leastShare: 0.85 },
  ])('a follower reaches $leastShare of the possible speed on $link', async ({ leastShare, ...conditions }) => {
    const { share, elections, sentRatio } = await worstOf({ ...LINK, from, ...conditions })
    expect(share).toBeGreaterThan(leastShare)
    expect(sentRatio).toBeLessThan(1.05)
    expect(elections).toBe(0)
  })

  it.each([
    { members: 'a nearby follower', roundTripMs: 20, medianMs: 100, longestMs: 150 },
    { members: 'a far follower', roundTripMs: 300, medianMs: 180, longestMs: 700 },
    {
      members: 'six members together',
      roundTripMs: 40,
      lagging: 'cdefgh',
      sizeBytes: MB,
      medianMs: 260,
      longestMs: 700,
    },
  ])('writes on a shared uplink stay fast while it serves $members', async ({ medianMs, longestMs, ...conditions }) => {
    const worst = await worstOf({ ...LINK, from, isUplink: true, ...conditions })
    expect(worst.elections).toBe(0)
    expect(worst.medianWriteMs).toBeLessThan(medianMs)
    expect(worst.longestWriteMs).toBeLessThan(longestMs)
    expect(worst.share).toBeGreaterThan(0.75)
  })

  it('a follower on a LAN keeps most of its speed when its process becomes busy', async () => {
    const prepare = (world: FarCluster) => makeBusy(world, 1_000)
    const { share } = await worstOf({ ...LINK, from, roundTripMs: 1, prepare })
    expect(share).toBeGreaterThan(0.65)
  })
})

it('writes on a shared uplink stay fast while a follower receives a log of one-byte commands', async () => {
  const link = { bytesPerSecond: 1.25 * MB, sizeBytes: 30_000, entryBytes: 1, roundTripMs: 20, isUplink: true }
  const { longestWriteMs } = await worstOf({ ...link, from: 'the log' })
  expect(longestWriteMs).toBeLessThan(200)
})

it('six members that fetch small entries together over an uplink of 1 Mbit/s cause no election', async () => {
  const link = { bytesPerSecond: 0.125 * MB, sizeBytes: 200_000, entryBytes: 1_000, roundTripMs: 40, isUplink: true }
  const { elections } = await worstOf({ ...link, from: 'the log', lagging: 'cdefgh' })
  expect(elections).toBe(0)
})

it('a follower whose snapshot store needs 60 ms for any write still reaches most of the possible speed', async () => {
  const prepare = (world: FarCluster) => slowDownStore(world, () => 60)
  const { share } = await worstOf({ ...LINK, from: 'a snapshot', roundTripMs: 2, prepare })
  expect(share).toBeGreaterThan(0.8)
})

it('a follower whose snapshot store needs 1.5 s for any write gets ever larger chunks', async () => {
  const prepare = (world: FarCluster) => slowDownStore(world, () => 1_500)
  const link = { bytesPerSecond: 125 * MB, sizeBytes: 4 * MB, roundTripMs: 20 }
  const { tookMs } = await worstOf({ ...link, from: 'a snapshot', prepare })
  expect(tookMs).toBeLessThan(50_000)
})

it('a follower whose snapshot store needs 20 to 200 ms for any write stores about a full chunk with each', async () => {
  const prepare = (world: FarCluster, random: SeededRandom) => slowDownStore(world, () => 20 + random.below(180))
  const link = { bytesPerSecond: 125 * MB, sizeBytes: 20 * MB, roundTripMs: 1 }
  const { tookMs } = await worstOf({ ...link, from: 'a snapshot', prepare })
  expect(tookMs).toBeLessThan(4_000)
})

it('a snapshot that starts over at three quarters adapts its window again, to a route that has become longer', async () => {
  const sizeBytes = 20 * MB
  const world = await startFarCluster({ snapshotBytes: sizeBytes, node: { snapshot: { trailingEntries: 0 } } })
  await world.stop('c')
  await world.clock.run(1_000)
  await world.settled(world.node('a').propose(1))
  await world.settled(world.node('a').takeSnapshot())
  world.rates['ac'] = 12.5 * MB
  // The store can't resume.
  const store = world.storage('c').snapshotStore
  const create = store.create.bind(store)
  store.create = (...args) => create(...args).then((sink) => sink.abort().then(() => create(...args)))
  const timeThreeQuarters = async (): Promise<number> => {
    await world.start('c')
    const doneBytes = () => world.node('c').status().snapshotProgress?.doneBytes ?? 0
    await world.until(() => doneBytes() > 0)
    const tookMs = await world.timed(world.until(() => doneBytes() > 0.75 * sizeBytes))
    await world.stop('c')
    return tookMs
  }
  const firstMs = await timeThreeQuarters()
  world.roundTrips['ac'] = 100
  // A new window needs up to ten round trips to grow.
  expect(await timeThreeQuarters()).toBeLessThan(firstMs + 1_000)
  const transfers = world.sent.flatMap(({ message }) => (message.type === 'installSnapshot' ? message.transfer : []))
  expect(new Set(transfers).size).toBe(1)
})

it('a snapshot arrives over a fast link that loses a tenth of its messages', async () => {
  const prepare = (world: FarCluster, random: SeededRandom) => {
    world.isLost = ({ from, to }) => (from === 'c' || to === 'c') && random.oneIn(10)
  }
  const link = { bytesPerSecond: 125 * MB, sizeBytes: 10 * MB, roundTripMs: 2 }
  const { tookMs } = await worstOf({ ...link, from: 'a snapshot', prepare })
  expect(tookMs).toBeLessThan(8_000)
})

it('a follower 100 ms away gains on writes that use over half of what limits.inflightBytes allows', async () => {
  // A sixteenth of the default limits, and of a link of 1 Gbit/s.
  const limits = { appendBytes: 65_536, inflightBytes: 524_288 }
  const link = { bytesPerSecond: 7.8 * MB, sizeBytes: 6 * MB, entryBytes: 8_192, roundTripMs: 100 }
  const { tookMs } = await worstOf({ ...link, limits, from: 'the log', writeShare: 0.4, limitMs: 8_000 })
  expect(tookMs).toBeLessThan(8_000)
})
