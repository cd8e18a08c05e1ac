// A node that another cluster starts to add and then abandons must not wait forever.
import { memoryStorage, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { expect, it, vi } from 'vitest'
import { type AtlasOptions, resolveAtlasOptions } from '../../src/config/options.js'
import { serverStorage } from '../../src/node/storage.js'
import { RespClient } from '../../src/resp/resp-client.js'
import { AtlasService } from '../../src/server/atlas-service.js'
import { ObservedTransport } from '../../src/server/observed-transport.js'
import { freePorts, poll } from '../integration/atlas-process.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { accessOf } from './access.js'

it('a server that left standalone mode to join a cluster becomes standalone again if that cluster never adds the server', async () => {
  const directory = tempDirectory('atlas-service-')
  const [resp = 0, raft = 0] = await freePorts(2)
  const flags = [`--data-dir=${directory}`, `--listen=127.0.0.1:${resp}`, `--raft-addr=127.0.0.1:${raft}`]
  const options = resolveAtlasOptions([...flags, '--raft-node-id=node-2'], {}) as AtlasOptions

  const transport = new TcpTransport({ listen: '127.0.0.1:0' })
  await transport.listen()
  const self = { id: 'node-1', address: transport.address ?? '' }
  const stateMachine = { apply: () => null, async *snapshot() {}, async restore() {} }
  const other = new RaftNode({ id: self.id, bootstrap: [self], stateMachine, transport, ...memoryStorage() })
  await other.start()
  await other.ready()

  const lines: string[] = []
  let isAloneAgain = (): void => {}
  const again = new Promise<void>((resolve) => {
    isAloneAgain = resolve
  })
  const warn = (_: object, line: string): void => {
    lines.push(line)
    // The cluster that asked for it disappears.
    if (line.startsWith('Leaving an unused single-node cluster')) void transport.stop()
    if (line.startsWith('The other cluster did not add')) isAloneAgain()
  }
  const logger = { debug() {}, info() {}, warn, error() {} }
  const service = new AtlasService({
    options,
    access: await accessOf({}),
    storage: await serverStorage(options),
    logger,
    raftLogger: { ...logger, warn() {} },
    onFatal: (error) => void lines.push(String(error)),
    waitingMs: 10,
  })
  try {
    await service.start()
    // `start` resolves before the first entry is in the log, and an empty log isn't moved aside. A read waits for that
    // entry, and leaves the server unused.
    const reader = await RespClient.connect(resp)
    expect(await reader.call('GET', 'k').finally(() => reader.close())).toBe(null)
    const added = other.addMember({ id: 'node-2', address: `127.0.0.1:${raft}` }).catch(() => {})
    await again
    await other.stop({ transferMs: 0 })
    await added
    // The port reopens shortly. Only a member of a cluster answers a read.
    for (let answer: unknown = null; answer !== 0;) {
      const client = await RespClient.connect(resp).catch(() => null)
      answer = await client?.call('EXISTS', 'k').catch(() => null)
      client?.close()
    }
    expect(lines.filter((line) => line.startsWith('Leaving'))).toHaveLength(1)
  } finally {
    await service.stop()
  }
})

it('a standalone server contacted by a peer that is forming a cluster waits to be added, and becomes standalone again if the peer disconnects', async () => {
  const directory = tempDirectory('atlas-service-')
  const [resp = 0, raft = 0, other = 0] = await freePorts(3)
  const flags = [`--data-dir=${directory}`, `--listen=127.0.0.1:${resp}`, `--raft-addr=127.0.0.1:${raft}`]
  const options = resolveAtlasOptions([...flags, '--raft-node-id=node-1'], {}) as AtlasOptions
  const lines: string[] = []
  const note = (_: object, line: string): void => void lines.push(line)
  const logger = { debug() {}, info: note, warn: note, error: note }
  const said = (text: string) => poll(async () => lines.some((line) => line.includes(text)))
  // A unique duration identifies this timer, so that the test can fire it manually.
  const waitingMs = 3_600_001
  const timers = vi.spyOn(globalThis, 'setTimeout')
  const ports = vi.spyOn(ObservedTransport.prototype, 'start')
  const waits = () => timers.mock.calls.filter(([, ms]) => ms === waitingMs).map(([end]) => end as () => void)
  const given = { options, access: await accessOf({}), storage: await serverStorage(options), waitingMs }
  const service = new AtlasService({
    ...given,
    logger,
    raftLogger: logger,
    onFatal: (error) => note({}, String(error)),
  })
  const caller = new RaftNode({
    id: 'node-2',
    bootstrap: [raft, other].map((port, at) => ({ id: `node-${at + 1}`, address: `127.0.0.1:${port}` })),
    stateMachine: { apply: () => null, async *snapshot() {}, async restore() {} },
    transport: new TcpTransport({ listen: `127.0.0.1:${other}` }),
    logger,
    ...memoryStorage(),
  })
  try {
    await service.start()
    await caller.start()
    await said('it was started without the bootstrap list')
    await said('Waiting to be added to the cluster')
    // The accepting side is the last to learn that the connection is up.
    await poll(async () => (ports.mock.contexts.at(-1) as ObservedTransport).hasPeers)
    const isAlone = (): boolean => lines.some((line) => line.includes('runs as a single-node cluster again'))
    const timeIsUp = async (): Promise<void> => {
      const { length } = waits()
      waits().at(-1)?.()
      await poll(async () => isAlone() || waits().length > length)
    }
    await timeIsUp()
    expect(isAlone()).toBe(false)
    await caller.stop()
    while (!isAlone()) await timeIsUp()
  } finally {
    vi.restoreAllMocks()
    await Promise.all([caller.stop(), service.stop()])
  }
})
