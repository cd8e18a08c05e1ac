// Channels in virtual time: delivery is at most once and in order, and every lost message is counted, whatever the
// network and the listeners do.
import * as fc from 'fast-check'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Delivery } from '../../../../src/cluster/index.js'
import type { ChannelBatch } from '../../../../src/core/channel-messages.js'
import { CHANNEL_LIMITS, weightOf } from '../../../../src/node/channels/limits.js'
import { type Process, EngineCluster } from '../engine-cluster.js'
import { bySize } from '../../../support/test-size.js'

const { windowBytes, waitingBytes, batchBytes, messageBytes, names } = CHANNEL_LIMITS

/** Reports a connection status to both nodes, because the in-memory network has no connections of its own. */
function setPeerStatus(sim: EngineCluster, [one, other]: readonly [string, string], status: 'up' | 'closed'): void {
  sim.network.local(one).peerStatus(other, status)
  sim.network.local(other).peerStatus(one, status)
}

async function three() {
  const sim = new EngineCluster()
  onTestFinished(() => sim.stop())
  const [a, b, c] = (await sim.startAll()) as [Process, Process, Process]
  setPeerStatus(sim, ['a', 'b'], 'up')
  setPeerStatus(sim, ['a', 'c'], 'up')
  setPeerStatus(sim, ['b', 'c'], 'up')
  return { stage: sim, a, b, c, news: a.cluster.channel('news') }
}

/** Returns an array that grows as messages arrive. */
function collect(deliveries: AsyncIterable<Delivery<unknown>>): Delivery<unknown>[] {
  const all: Delivery<unknown>[] = []
  void (async () => {
    for await (const delivery of deliveries) all.push(delivery)
  })()
  return all
}

const receivedBy = ({ cluster }: Process, name = 'news'): Delivery<unknown>[] => collect(cluster.channel(name).listen())
const fromA = (message: unknown, missed = 0): Delivery<unknown> => ({ from: 'a', message, missed })

function batchesTo(sim: EngineCluster, peer: string): ChannelBatch[] {
  return sim.network.sent.flatMap(({ to, message }) => (to === peer && message.type === 'channelBatch' ? message : []))
}

function loseBatches(sim: EngineCluster): void {
  sim.network.isLost = ({ message }) => message.type === 'channelBatch'
}

/** Returns a value whose MessagePack encoding has exactly `bytes` bytes. Valid from 65,541 bytes up. */
const ofSize = (bytes: number, fill = 0): Uint8Array => new Uint8Array(bytes - 5).fill(fill)

describe('channels', () => {
  it('send delivers to all processes or to one, and only to listeners of the same channel', {
    tags: 'slow',
  }, async () => {
    const { stage: sim, a, b, c, news } = await three()
    const heard = [a, b, c].map((each) => receivedBy(each))
    const other = receivedBy(b, 'other')
    news.send({ stale: '/prices' })
    news.send(1, { to: 'a' })
    news.send(Uint8Array.of(2), { to: 'b' })
    news.send(3, { to: 'nobody' })
    await sim.run(10)
    const all = fromA({ stale: '/prices' })
    expect(heard).toEqual([[all, fromA(1)], [all, fromA(Uint8Array.of(2))], [all]])
    expect(other).toEqual([])
  })

  it('each listener gets its own copy of the message as it was when send was called (H96)', {
    tags: 'slow',
  }, async () => {
    const { stage: sim, a, news } = await three()
    const one = receivedBy(a)
    const other = receivedBy(a)
    const message = { list: [1] }
    news.send(message)
    message.list.push(2)
    await sim.run(10)
    expect([one, other]).toEqual([[fromA({ list: [1] })], [fromA({ list: [1] })]])
    expect(one[0]?.message).not.toBe(other[0]?.message)
  })

  it('a channel delivers messages without a quorum', { tags: 'slow' }, async () => {
    const { stage: sim, b, news } = await three()
    const heard = receivedBy(b)
    sim.network.isLost = ({ message }) => !message.type.startsWith('channel')
    await sim.runUntil(() => [...sim.processes.values()].every(({ node }) => !node.isLeader))
    news.send(1)
    await sim.run(10)
    expect(heard).toEqual([fromA(1)])
  })

  it('a pub/sub channel batches the messages of one event loop turn, and causes no network traffic while idle', {
    tags: 'slow',
  }, async () => {
    const { stage: sim, news } = await three()
    await sim.run(1_000)
    expect(batchesTo(sim, 'b')).toEqual([])
    for (let at = 0; at < 100; at++) news.send(at)
    await sim.run(2_000)
    expect(batchesTo(sim, 'b').map(({ items }) => items.length)).toEqual([100, 0])
  })

  it('stopping the node flushes pending messages, ends listen loops, and makes send throw RAFT_STOPPED', async () => {
    const { stage: sim, a, b, news } = await three()
    const heard = receivedBy(b)
    const own = a.cluster.channel('other').listen()[Symbol.asyncIterator]().next()
    news.send('bye')
    await sim.settled(a.node.stop({ transferMs: 0 }))
    await sim.run(10)
    expect(heard).toEqual([fromA('bye')])
    expect(await own).toEqual({ done: true, value: undefined })
    expect(() => news.send(1)).toThrow(expect.objectContaining({ code: 'RAFT_STOPPED' }))
  })

  it.each([
    [[new Date(0)], /channel 'news' carries plain values only, and the value is a Date/],
    [[undefined], /can't carry undefined/],
    [[1, { to: 2 }], /to is 2/],
    [[1, { too: 'b' }], /too/],
  ])('channel.send throws an explanatory error for the invalid arguments %j', async (values, why) => {
    const { news } = await three()
    expect(() => news.send(...(values as [number]))).toThrow(why)
  })

  it('listen rejects an AbortSignal passed instead of an options object', async () => {
    const { news } = await three()
    expect(() => news.listen(AbortSignal.abort() as never)).toThrow('write listen({ signal })')
  })

  it('send accepts a message of the maximum size and rejects one byte more', { tags: 'slow' }, async () => {
    const { stage: sim, b, news } = await three()
    const heard = receivedBy(b)
    news.send(ofSize(messageBytes))
    expect(() => news.send(ofSize(messageBytes + 1))).toThrow(expect.objectContaining({ code: 'RAFT_TOO_LARGE' }))
    await sim.run(300)
    expect(heard.map(({ message }) => (message as Uint8Array).length)).toEqual([messageBytes - 5])
  })

  it("channel.send rejects a message above the size that peers accept when the node's size limits are lowered (H124)", async () => {
    const { a, news } = await three()
    a.node.reconfigure({ limits: { commandBytes: 4_000, snapshotChunkBytes: 4_000 } })
    expect(() => news.send(new Uint8Array(4_000))).toThrow(/carries up to 3992/)
  })

  it('a process can send on ten times as many channels as a link counts, and return to the first', {
    tags: 'slow',
  }, async () => {
    const { stage: sim, a, b, news } = await three()
    const heard = receivedBy(b)
    const last = receivedBy(b, `${10 * names}`)
    news.send(1)
    for (let at = 1; at <= 10 * names; at++) a.cluster.channel(`${at}`).send(at, { to: 'b' })
    news.send(2)
    await sim.runUntil(() => heard.length === 2)
    expect([heard, last]).toEqual([[fromA(1), fromA(2)], [fromA(10 * names)]])
  })

  it("a message lost just before a link's counters restart is reported as missed, and its late copy is ignored", {
    tags: 'slow',
  }, async () => {
    const { stage: sim, a, b, news } = await three()
    const heard = receivedBy(b)
    const last = receivedBy(b, `${names}`)
    loseBatches(sim)
    news.send(1)
    for (let at = 1; at <= names; at++) a.cluster.channel(`${at}`).send(at, { to: 'b' })
    await sim.run(10)
    sim.network.heal()
    await sim.runUntil(() => last.length === 1)
    sim.network.inject('a', 'b', batchesTo(sim, 'b').find(({ name }) => name === 'news')!)
    await sim.run(100)
    expect(heard).toEqual([{ from: 'a', missed: 1 }])
  })
})

describe('lost messages', { tags: 'slow' }, () => {
  it("a listener learns of lost messages with the channel's next message, or in a separate notice if no message follows", async () => {
    const { stage: sim, a, b, news } = await three()
    const heard = receivedBy(b)
    const other = receivedBy(b, 'other')
    loseBatches(sim)
    news.send(1)
    news.send(2)
    a.cluster.channel('other').send(1)
    await sim.run(10)
    sim.network.heal()
    news.send(3)
    await sim.run(100)
    expect(heard).toEqual([fromA(3, 2)])
    expect(other).toStrictEqual([{ from: 'a', missed: 1 }])
  })

  it('a channel listener is told exactly how many messages it missed, even if the network drops, duplicates and reorders packets', async () => {
    const { stage: sim, a, b } = await three()
    let round = 0
    const delays = fc.array(fc.array(fc.nat(300), { maxLength: 2 }), { minLength: 1, maxLength: 30 })
    const property = fc.property(delays, async (copies) => {
      const name = `round ${(round += 1)}`
      const heard = receivedBy(b, name)
      const fates = [...copies]
      sim.network.isLost = ({ from, to, message }) => {
        const fate = message.type.startsWith('channel') ? fates.shift() : undefined
        for (const ms of fate ?? []) {
          sim.clock.schedule(sim.clock.now() + ms, () => sim.network.inject(from, to, message))
        }
        return fate !== undefined
      }
      for (let number = 1; number <= 20; number++) {
        a.cluster.channel(name).send(number, { to: 'b' })
        await sim.run(10)
      }
      await sim.runUntil(() => heard.reduce((sum, each) => sum + each.missed + ('message' in each ? 1 : 0), 0) >= 20)
      await sim.run(400)
      let count = 0
      for (const { message, missed } of heard) {
        count += missed
        if (message !== undefined) expect(message).toBe((count += 1))
      }
      expect(count).toBe(20)
    })
    await fc.assert(property, { numRuns: bySize({ quick: 5, full: 25 }) })
  })

  it("a sender's restart is not reported as message loss", async () => {
    const { stage: sim, a, b, news } = await three()
    const heard = receivedBy(b)
    news.send(1)
    await sim.run(10)
    await sim.kill(a)
    const again = await sim.start('a')
    setPeerStatus(sim, ['a', 'b'], 'up')
    again.cluster.channel('news').send(2)
    await sim.run(300)
    expect(heard).toEqual([fromA(1), fromA(2)])
  })

  it('a channel listener in a restarted process is told exactly how many messages it missed while the process was down', async () => {
    const { stage: sim, b, news } = await three()
    news.send(1)
    await sim.run(300)
    await sim.kill(b)
    news.send(2)
    await sim.run(300)
    const heard = receivedBy(await sim.start('b'))
    await sim.run(300)
    expect(heard).toEqual([{ from: 'a', missed: 1 }])
  })
})

describe('flow control per peer', () => {
  it('a channel sends only empty probes to a peer that has not acknowledged a full flow-control window, and keeps delivering to other peers', {
    tags: 'slow',
  }, async () => {
    const { stage: sim, a, b, c, news } = await three()
    const atB = receivedBy(b)
    const atC = receivedBy(c)
    sim.network.isLost = ({ to, message }) => to === 'b' && message.type === 'channelBatch'
    a.cluster.channel('other').send(1)
    for (let at = 0; at < 100; at++) news.send(ofSize(100_000, at))
    await sim.run(1_000)
    expect(atC).toHaveLength(100)
    const sent = batchesTo(sim, 'b')
    expect(sent.at(-1)?.sentBytes).toBeLessThan(windowBytes + 100_100)
    expect(sent.filter(({ items }) => items.length === 0).length).toBeLessThanOrEqual(11)
    sim.network.heal()
    await sim.run(300)
    expect([atB[0]?.missed, atB.length]).toEqual([11, 89])
  })

  it.each([
    [0, 0],
    [1, 1],
  ])(
    'a channel buffers a burst up to its limit without loss, and %d messages beyond the limit drop the %d oldest',
    { tags: 'slow' },
    async (beyond, missed) => {
      const { stage: sim, b, news } = await three()
      const heard = receivedBy(b)
      const size = 8 * batchBytes - weightOf(new Uint8Array(0))
      const count = CHANNEL_LIMITS.burstBytes / (8 * batchBytes)
      for (let at = 0; at < count + beyond; at++) news.send(ofSize(size, at % 256), { to: 'b' })
      await sim.run(900)
      expect([heard.length, heard[0]?.missed, (heard[0]!.message as Uint8Array)[0]]).toEqual([count, missed, missed])
    },
  )

  it('a channel drops the oldest message for a disconnected peer once the backlog exceeds waitingBytes', {
    tags: 'slow',
  }, async () => {
    const { stage: sim, b, news } = await three()
    const heard = receivedBy(b)
    setPeerStatus(sim, ['a', 'b'], 'closed')
    const count = waitingBytes / (2 * batchBytes)
    for (let at = 0; at <= count; at++) news.send(ofSize(2 * batchBytes - weightOf(new Uint8Array(0)), at), { to: 'b' })
    setPeerStatus(sim, ['a', 'b'], 'up')
    await sim.run(200)
    expect([heard.length, heard[0]?.missed]).toEqual([count, 1])
  })

  it('a disconnected peer is dialled, and then receives the messages queued for less than three seconds', {
    tags: 'slow',
  }, async () => {
    const { stage: sim, b, news } = await three()
    const heard = receivedBy(b)
    setPeerStatus(sim, ['a', 'b'], 'closed')
    // A reply would show that the peer is still connected.
    sim.network.isLost = ({ message }) => message.type === 'readIndexResponse'
    news.send('old')
    await sim.run(1_000)
    news.send('new')
    await sim.run(2_500)
    expect(batchesTo(sim, 'b')).toEqual([])
    const knocks = sim.network.sent.filter(({ to, message }) => to === 'b' && message.type === 'readIndexRequest')
    expect(knocks.length).toBeGreaterThan(30)
    expect(knocks.length).toBeLessThan(40)
    setPeerStatus(sim, ['a', 'b'], 'up')
    await sim.run(110)
    expect(heard).toEqual([fromA('new', 1)])
  })
})

describe('channel listeners', { tags: 'slow' }, () => {
  it('a slow channel listener loses the oldest messages, is told how many it missed per sender, and does not block other listeners', async () => {
    const { stage: sim, a, c, news } = await three()
    const slow = news.listen()
    const quick = receivedBy(a)
    c.cluster.channel('news').send('of c')
    await sim.run(10)
    for (let at = 0; at < 20; at++) {
      news.send(ofSize(messageBytes, at), { to: 'a' })
      await sim.run(1)
    }
    const late = collect(slow)
    await sim.run(10)
    const told = late.map(({ from, message, missed }) => [from, (message as Uint8Array | undefined)?.[0], missed])
    expect(told.slice(0, 3)).toEqual([
      ['a', 4, 4],
      ['c', undefined, 1],
      ['a', 5, 0],
    ])
    expect([late.length, quick.length]).toEqual([17, 21])
  })

  it('a listen loop ends when its signal is aborted or the loop breaks', async () => {
    const { news } = await three()
    const abort = new AbortController()
    const [one, other] = [news.listen({ signal: abort.signal }), news.listen()].map((each) =>
      each[Symbol.asyncIterator](),
    )
    const waiting = [one!.next(), other!.next()]
    abort.abort()
    await other!.return!()
    const late = news.listen({ signal: abort.signal })[Symbol.asyncIterator]()
    news.send(1)
    expect((await Promise.all([...waiting, late.next()])).map(({ done }) => done)).toEqual([true, true, true])
  })
})
