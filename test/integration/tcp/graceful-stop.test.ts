// How TcpTransport distinguishes a peer's graceful stop from a crash, although both close the connections alike.
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { bulk, control, frame, KIND, Node, onFakeTimersOnly, RawSocket, until } from './support.js'

class Observer extends Node {
  override peerStatus(id: string, status: string, isPlanned?: boolean): void {
    super.peerStatus(id, isPlanned === true ? `${status} as planned` : status)
  }
}

async function started(id: string, options?: ConstructorParameters<typeof Node>[1]): Promise<Node> {
  const node = new Observer(id, options)
  await node.transport.start(node)
  onTestFinished(() => node.transport.stop())
  return node
}

/** Starts 'b', connects `a` to it on both lanes, and stops it. Resolves when `a` has noticed. */
async function startAndStop(a: Node, { isGraceful }: { readonly isGraceful: boolean }): Promise<Node> {
  const b = await started('b')
  a.send(b, control(1))
  a.send(b, bulk(2, 10))
  await until(() => b.received.length === 2, 'both lanes are connected')
  if (isGraceful) await b.transport.announceStop()
  await b.transport.stop()
  await until(() => a.statuses.at(-1) !== 'b up', 'a has noticed')
  return b
}

async function failDial(a: Node, b: Node): Promise<void> {
  const { failedDials } = a.transport.counters
  await until(() => {
    a.send(b, control(3))
    return a.transport.counters.failedDials > failedDials
  }, 'a dial has failed')
}

afterEach(() => void vi.useRealTimers())

it('after a peer announces its stop, TcpTransport reports a planned reset, and warns of failed dials only after a minute', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  const a = await started('a', onFakeTimersOnly())
  const b = await startAndStop(a, { isGraceful: true })
  expect(a.statuses).toEqual(['b up', 'b reset as planned'])
  vi.advanceTimersByTime(59_999)
  await failDial(a, b)
  expect(a.warnings).toEqual([])
  vi.advanceTimersByTime(1_000)
  await failDial(a, b)
  expect(a.warnings).toEqual([expect.stringMatching(/^the connection with 'b' .* was closed/)])
})

it('TcpTransport warns about a peer that crashes soon after a graceful restart', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  const a = await started('a', onFakeTimersOnly())
  await startAndStop(a, { isGraceful: true })
  const b = await startAndStop(a, { isGraceful: false })
  // Skip the backoff, during which the messages of `failDial` would fill the queue.
  vi.advanceTimersByTime(1_000)
  await failDial(a, b)
  expect(a.statuses).toEqual(['b up', 'b reset as planned', 'b up', 'b reset'])
  expect(a.warnings).toEqual([expect.stringMatching(/^the connection with 'b' .* was closed/)])
})

it('announceStop() sends a ping, and waits until each peer has answered or disconnected', async () => {
  const a = await started('a')
  const b = await RawSocket.accepted(a, 'b')
  const c = await RawSocket.accepted(a, 'c')
  await until(() => a.statuses.length === 2, 'both are up')
  let isAnnounced = false
  void a.transport.announceStop().then(() => (isAnnounced = true))
  await until(() => b.received.includes(frame(KIND.ping, Uint8Array.of(1))), 'the notice has arrived')
  c.socket.destroy()
  await until(() => a.statuses.includes('c reset'), 'c is gone')
  expect(isAnnounced).toBe(false)
  b.socket.write(frame(KIND.pong))
  await until(() => isAnnounced, 'announceStop() has resolved')
})
