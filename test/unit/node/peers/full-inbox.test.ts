import type { Message } from 'helios-raft/core'
import { expect, test, vi } from 'vitest'
import { EventLoop } from '../../../../src/node/driver/event-loop.js'
import { FakeRuntime } from '../../../support/fake-runtime.js'

test('a node counts and logs a message that it drops because its inbox is full', () => {
  const runtime = new FakeRuntime()
  runtime.report = vi.fn()
  const loop = new EventLoop(runtime, {} as never)
  const message = { type: 'heartbeatResponse', term: 1 } as Message
  for (let count = 0; count < 65_536; count++) loop.push({ type: 'receive', from: 'b', message })
  expect(runtime.report).not.toHaveBeenCalled()

  loop.push({ type: 'receive', from: 'c', message })
  expect(runtime.report).toHaveBeenCalledExactlyOnceWith(
    'warn',
    expect.stringContaining('inbox is full'),
    { peer: 'c', droppedCount: 1 },
    'full inbox',
  )
})
