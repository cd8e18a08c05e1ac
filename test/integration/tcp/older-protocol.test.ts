// A node refuses a peer that speaks only older protocol versions, and logs how to upgrade, whichever side dials.
import { consoleLogger, memoryStorage, RaftError, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { expect, onTestFinished, test } from 'vitest'
import { decodeHello, encodeHello } from '../../../src/codec/hello.js'
import { Counter } from '../../support/counter.js'

const OLD_VERSION = 9
const REFUSAL = {
  code: 'RAFT_VERSION',
  reason: expect.stringMatching(/'old' speaks versions 1 to 9 .* 0\.1 \(commit 94a8ceae8\).* or stop all members/),
}

/** Starts a transport that answers handshakes as a node of protocol version 9 does. */
async function startOldPeer() {
  const transport = new TcpTransport({ listen: '127.0.0.1:0' })
  onTestFinished(() => transport.stop())
  const address = await transport.listen()
  const identity = { clusterId: '', storeId: 'old-store', nonce: '', bootstrapDigest: '', bootCount: 1 }
  const versions = { minVersion: 1, maxVersion: OLD_VERSION }
  await transport.start({
    ...identity,
    id: 'old',
    hello: encodeHello({ ...identity, ...versions, nodeId: 'old', maxMessageBytes: transport.maxMessageBytes }),
    accept(bytes) {
      const { nodeId, minVersion } = decodeHello(bytes)
      if (minVersion > OLD_VERSION) throw new RaftError('RAFT_VERSION', 'upgrade the older of the two')
      return nodeId
    },
    receive() {},
    peerStatus() {},
  })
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

test('a node that is dialled by a peer of protocol version 9 refuses it, and logs how to upgrade', async () => {
  const old = await startOldPeer()
  const { address, refusal } = await startNode({})
  await expect(old.transport.whoIsAt(address)).rejects.toThrow('RAFT_VERSION; its log says why')
  expect(await refusal).toMatchObject(REFUSAL)
})

test('a node that dials a peer of protocol version 9 refuses it, and logs how to upgrade', async () => {
  const old = await startOldPeer()
  const { refusal } = await startNode({ join: old.address })
  expect(await refusal).toMatchObject(REFUSAL)
})
