// Input that waited because its client left the replies unread doesn't count as late.
import { Socket } from 'node:net'
import { expect, it } from 'vitest'
import { Backlog, OverloadDetector } from '../../src/resp/backlog.js'
import { Inbox } from '../../src/resp/inbox.js'

it('a pipeline that was read ahead is never late, but the input that follows it can be', () => {
  let now = 0
  const backlog = new Backlog({ now: () => now, clients: () => 12, lateness: new OverloadDetector() })
  const session = { host: { settings: { commandBytes: 1024 } } }
  const inbox = new Inbox({ socket: new Socket(), backlog, session: session as never, turns: {} as never })
  const receiveAt = (at: number): void => {
    now = at
    inbox.receive(Buffer.alloc(10), at)
  }
  receiveAt(0)
  receiveAt(2_000)
  backlog.beginBatch(20)
  expect(backlog.ageMs).toBe(2_000)
  inbox.readAhead()
  expect(backlog.ageMs).toBe(0)
  receiveAt(4_000)
  inbox.stopReadingAhead()
  receiveAt(6_000)
  receiveAt(9_000)
  const ages = [50, 40, 30, 20].map((waitingBytes) => {
    backlog.beginBatch(waitingBytes)
    return backlog.ageMs
  })
  expect(ages).toEqual([0, 0, 0, 3_000])
})
