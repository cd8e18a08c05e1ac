// Deriving the hops of a write from the timestamped events of three processes. No process is started.
import { expect, it } from 'vitest'
import { hopsOf, type IoEvent } from '../../../benchmarks/src/measure/hops.js'

/** Parses lines such as 'sent 10 300': event kind, time in µs, and size in bytes. */
const moments = (...lines: string[]): IoEvent[] =>
  lines.map((line) => {
    const [kind, atUs, bytes = 0] = line.split(' ')
    return { kind, atUs: Number(atUs), bytes: Number(bytes) } as IoEvent
  })

const slower = moments('received 20 300', 'writing 21 300', 'written 500 300', 'sent 501 60')
const faster = moments('received 5 40', 'received 30 300', 'writing 60 300', 'written 100 300', 'sent 150 60')

it('the write latency breakdown traces a write through the follower that responds first, and ignores heartbeat messages', () => {
  const leader = moments('call 0', 'sent 2 40', 'sent 10 300', 'received 90 40', 'received 210 60', 'answer 280')
  expect(hopsOf(leader, [slower, faster], 256)).toEqual([[10, 20, 30, 40, 50, 60, 70]])
})

it('hopsOf omits a write from the latency breakdown if it was answered before its last network hop, or never answered', () => {
  const early = moments('call 0', 'sent 10 300', 'answer 120', 'received 210 60')
  expect(hopsOf(early, [slower, faster], 256)).toEqual([])
  expect(hopsOf(moments('call 0', 'sent 10 300', 'received 210 60'), [slower, faster], 256)).toEqual([])
})
