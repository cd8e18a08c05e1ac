// A node refuses a peer that speaks only older protocol versions, and logs how to upgrade, whichever side dials.
import { consoleLogger, memoryStorage, RaftError, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { expect, onTestFinished, test } from 'vitest'
import { Counter } from '../../support/counter.js'

const OLD_VERSION = 10
/** The offsets of a hello's range of versions, which follows the magic number and the format. */
const MIN_VERSION_AT = 5
const MAX_VERSION_AT = 7
const REFUSAL = {
  code: 'RAFT_VERSION',
  reason: expect.stringMatching(/'old' speaks versions 1 to 10 .* helios-raft 0\.2 .* or stop all members/),
}

/** Starts a node without a cluster, whose handshakes are those of protocol version 10. */
async function startOldPeer() {
  const transport = new TcpTransport({ listen: '127.0.0.1:0' })
  const address = await transport.listen()
  const start = transport.start.bind(transport)
  transport.start = (local) => {
    const hello = Buffer.from(local.hello)
    hello.writeUInt16BE(1, MIN_VERSION_AT)
    hello.writeUInt16BE(OLD_VERSION, MAX_VERSION_AT)
    const accept = (bytes: Uint8Array) => {
      if (Buffer.from(bytes).readUInt16BE(MIN_VERSION_AT) <= OLD_VERSION) return local.accept(bytes)
      throw new RaftError('RAFT_VERSION', 'upgrade the older of the two')
    }
    return start(Object.create(local, { hello: { value: hello }, accept: { value: accept } }))
  }
  const logger = consoleLogger('silent')
  const node = new RaftNode({ id: 'old', stateMachine: new Counter(), transport, logger, ...memoryStorage() })
  onTestFinished(() => node.stop())
  await node.start()
  return { transport, address }
}

/** Starts a node without a cluster. `refusal` resolves with the fields of the first refusal that it logs. */
async function startNode(options: { readonly join?: string }) {
  const transport = new TcpTransport({ listen: '127.0.0.1:0' })
  const address = await transport.listen()
  let onRefusal: (fields: object) => void
  const refusal = new Promise<object>((resolve) => (onRefusal = resolve))
  const warn = (fields: object, message: string) => void (message === 'Peer refused' && onRefusal(fields))
  const logger = { ...consoleLogger('silent'), warn }
  const node = new RaftNode({
    id: 'new',
    stateMachine: new Counter(),
    transport,
    logger,
    ...memoryStorage(),
    ...options,
  })
  onTestFinished(() => node.stop())
  await node.start()
  return { address, refusal }
}

test('a node that is dialled by a peer of protocol version 10 refuses it, and logs how to upgrade', async () => {
  const old = await startOldPeer()
  const { address, refusal } = await startNode({})
  await expect(old.transport.whoIsAt(address)).rejects.toThrow('RAFT_VERSION; its log says why')
  expect(await refusal).toMatchObject(REFUSAL)
})

test('a node that dials a peer of protocol version 10 refuses it, and logs how to upgrade', async () => {
  const old = await startOldPeer()
  const { refusal } = await startNode({ join: old.address })
  expect(await refusal).toMatchObject(REFUSAL)
})
