// Where the warnings of a TcpTransport go: to `onWarning`, the node's logger, stderr, or the process.
import { createStateMachine, memoryStorage, RaftNode, type TransportLocal } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { expect, it, onTestFinished, vi } from 'vitest'
// oxlint-disable-next-line helios/public-only -- no public option replaces the clock of a transport
import { platformOf, TCP_PLATFORM } from '../../../src/transports/tcp/platform.js'
import { recordWarnings } from '../../support/process-warnings.js'
import { control, RawServer, RawSocket, until } from './support.js'

const listen = '127.0.0.1:0'
const CLOSED = /^the connection with an unknown client at .* was closed/

/** Starts a lone node, and returns what it writes about connections to its logger, to stderr and to the process. */
async function start(transport: TcpTransport, { hasLogger }: { readonly hasLogger: boolean }) {
  const lines = { info: [] as string[], warn: [] as string[], stderr: [] as string[], process: recordWarnings() }
  const stderr = vi.spyOn(console, 'error').mockImplementation((line: string) => void lines.stderr.push(line))
  onTestFinished(() => stderr.mockRestore())
  const writer = (level: 'info' | 'warn') => (_: object, message: string) => {
    if (message.startsWith('the connection')) lines[level].push(message)
  }
  const node = new RaftNode({
    id: 'a',
    stateMachine: createStateMachine({ initialState: { count: 0 }, apply: () => null }),
    transport,
    bootstrap: [{ id: 'a', address: await transport.listen() }],
    logger: hasLogger ? { debug() {}, info: writer('info'), warn: writer('warn'), error() {} } : undefined,
    ...memoryStorage(),
  })
  onTestFinished(() => node.stop())
  await node.start()
  return lines
}

async function sendHttp(transport: TcpTransport): Promise<void> {
  const client = await RawSocket.to(transport.address)
  client.socket.write('GET /healthz HTTP/1.1\r\n\r\n')
  await until(() => client.isClosed, 'the client is refused')
}

async function dialPeerThatIsDown(transport: TcpTransport): Promise<void> {
  const peer = await RawServer.listen(({ socket }) => socket.destroy())
  onTestFinished(() => peer.close())
  transport.send({ id: 'b', address: peer.address }, control(1))
  await until(() => transport.counters.failedDials > 0, 'the dial has failed')
}

it("the node's logger gets a refused connection as a warning, and a peer that is down as info", async () => {
  const transport = new TcpTransport({ listen })
  const lines = await start(transport, { hasLogger: true })
  await sendHttp(transport)
  await dialPeerThatIsDown(transport)
  expect(lines).toEqual({
    warn: [expect.stringMatching(CLOSED)],
    info: [expect.stringContaining("with 'b'")],
    stderr: [],
    process: [],
  })
})

it('onWarning gets the warnings instead of the logger', async () => {
  const onWarning = vi.fn()
  const transport = new TcpTransport({ listen, onWarning })
  const lines = await start(transport, { hasLogger: true })
  await sendHttp(transport)
  expect(onWarning.mock.calls).toEqual([[expect.stringMatching(CLOSED)]])
  expect(lines).toEqual({ warn: [], info: [], stderr: [], process: [] })
})

it('a node without a logger prints a recurring problem once, and nothing for a peer that is down', async () => {
  let skippedMs = 0
  const platform = { ...platformOf({}), now: () => performance.now() + skippedMs }
  const transport = new TcpTransport({ listen, [TCP_PLATFORM]: platform } as { listen: string })
  const lines = await start(transport, { hasLogger: false })
  await sendHttp(transport)
  skippedMs = 60_000
  await sendHttp(transport)
  await dialPeerThatIsDown(transport)
  expect(transport.counters.rejectedFrames).toBe(2)
  expect(lines.stderr).toEqual([expect.stringMatching(/\[WARN\] raft: the connection with an unknown client/)])
  expect(lines.process).toEqual([])
})

const WRAPPERS: readonly (readonly [string, 'warn' | 'process', (local: TransportLocal) => TransportLocal])[] = [
  ['copies', 'warn', (local) => ({ ...local })],
  ['inherits from', 'warn', (local) => Object.create(local) as TransportLocal],
  ['rebuilds', 'process', (local) => Object.fromEntries(Object.entries(local)) as unknown as TransportLocal],
]

it.each(WRAPPERS)("a wrapper that %s the node's callbacks leaves one warning, in %s", async (_, target, wrap) => {
  class Wrapper extends TcpTransport {
    override start(local: TransportLocal): Promise<void> {
      return super.start(wrap(local))
    }
  }
  const transport = new Wrapper({ listen })
  const lines = await start(transport, { hasLogger: true })
  await sendHttp(transport)
  expect(lines).toEqual({ warn: [], info: [], stderr: [], process: [], [target]: [expect.stringMatching(CLOSED)] })
})
