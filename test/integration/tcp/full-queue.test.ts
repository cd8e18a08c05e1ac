// Tests that a full TCP send queue drops only messages that Raft retransmits, and never silently.
import type { Message } from 'helios-raft'
import { describe, expect, it, onTestFinished } from 'vitest'
import { bulk, control, entries, Node, until } from './support.js'

const QUEUE_BYTES = 1024 * 1024
const RESERVE_BYTES = 32 * 1024 * 1024

/** Returns two nodes. The first has connections to the second only if `isConnected`. */
async function pair(isConnected: boolean): Promise<readonly [Node, Node]> {
  const options = { maxFrameBytes: QUEUE_BYTES, maxQueuedBytes: QUEUE_BYTES }
  const a = new Node('a', options)
  const b = new Node('b', options)
  for (const node of [a, b]) {
    await node.transport.start(node)
    onTestFinished(() => node.transport.stop())
  }
  if (!isConnected) return [a, b]
  a.send(b, control(0))
  a.send(b, bulk(0, 100_000))
  await until(() => b.received.length === 2, 'both lanes are connected')
  b.received.length = 0
  return [a, b]
}

describe.each([{ isConnected: true }, { isConnected: false }])(
  'a full queue (connected: $isConnected)',
  ({ isConnected }) => {
    it('TcpTransport drops and counts entries beyond maxQueuedBytes, and logs one warning', async () => {
      const [a, b] = await pair(isConnected)
      for (let count = 0; count < 15; count++) a.send(b, entries(100_000))
      expect(a.transport.counters.droppedMessages).toBe(5)
      expect(a.warnings).toEqual([
        expect.stringMatching(/dropped a message to 'b', because the queue .* maxQueuedBytes/),
      ])
    })

    it('TcpTransport delivers messages that Raft never retransmits even when its send queues are full', {
      tags: 'slow',
    }, async () => {
      const [a, b] = await pair(isConnected)
      for (let count = 0; count < 15; count++) a.send(b, entries(100_000))
      for (let count = 0; count < 30_000; count++) a.send(b, { type: 'heartbeatResponse', ...HEARTBEAT })
      for (let count = 0; count < 100; count++) a.send(b, { type: 'digestRequest', term: 1, index: 1, outvotedAt: 0 })
      const { droppedMessages } = a.transport.counters
      // Send several of each message, so that they can't fit in the space that the larger messages left over.
      for (let count = 0; count < 10; count++) for (const message of SENT_ONCE) a.send(b, message)
      expect(a.transport.counters.droppedMessages).toBe(droppedMessages)
      const countOf = ({ type }: Message): number => b.received.filter((line) => line.includes(` ${type} `)).length
      await until(() => SENT_ONCE.every((message) => countOf(message) === 10), 'all have arrived')
    })

    it('TcpTransport drops even messages that Raft never retransmits once their extra queue space is used up', {
      tags: 'slow',
    }, async () => {
      const [a, b] = await pair(isConnected)
      const fitting = (QUEUE_BYTES + RESERVE_BYTES) / QUEUE_BYTES
      for (let count = 0; count < fitting; count++) a.send(b, bulk(count, QUEUE_BYTES - 100))
      expect(a.transport.counters.droppedMessages).toBe(0)
      a.send(b, bulk(fitting, QUEUE_BYTES - 100))
      expect(a.transport.counters.droppedMessages).toBe(1)
    })
  },
)

const HEARTBEAT = { term: 1, addedAt: 0, round: 0, index: 0, sentMs: 0, boot: 1, echoMs: 0, leaseMs: 0 }
const BATCH = { term: 0, boot: 1, link: 1, sentBytes: 1, wantsReceipt: false, name: 'news', confirmed: 0, first: 1 }

const SENT_ONCE: readonly Message[] = [
  bulk(1, 100_000),
  { type: 'channelBatch', ...BATCH, items: [new Uint8Array(100_000)] },
  { type: 'proposeResponse', term: 1, boot: 1, number: 1, refusal: null, firstIndex: 1, entryTerm: 1 },
  { type: 'timeoutNow', term: 1 },
  { type: 'membershipRequest', term: 1, boot: 1, number: 1, change: null, force: false },
]
