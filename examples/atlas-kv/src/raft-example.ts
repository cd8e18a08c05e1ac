// One Raft node with Atlas KV's state machine, a LevelDB log in data/node-N, and no client ports. Run `raft-example node-1`,
// `node-2` and `node-3` in three terminals; the first leader writes three sample keys. It reuses Atlas KV's configuration and
// logging. For a self-contained program to copy, see examples/quickstart.
import { type Logger, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import type { AtlasOptions } from './config/options.js'
import { formatAddress, memberAddress } from './config/values.js'
import { raftLogAdapter } from './log/raft-log-adapter.js'
import { textLogger } from './log/text-logger.js'
import { listenError, nodeError } from './node/start-error.js'
import { type NodeStorage, serverStorage } from './node/storage.js'
import { loadExampleOptions, USAGE } from './raft-example-flags.js'
import { SampleWriter } from './raft-example-samples.js'
import { raftCredentials } from './server/client-tls.js'
import { expiryTicker } from './server/expiry-ticker.js'
import { exitWith, runService, type Service } from './server/program.js'
import type { KvCommand, KvResult } from './state-machine/command.js'
import { kvCommandCodec } from './state-machine/command-codec.js'
import { KvStateMachine } from './state-machine/kv-state-machine.js'

const NAME = 'raft-example'

function createExample({ options, storage, logger, fail }: ExampleOptions): Service {
  const stateMachine = new KvStateMachine()
  const transport = new TcpTransport({ listen: formatAddress(options.raftListen), ...raftCredentials(options) })
  const node = new RaftNode<KvCommand, KvResult>({
    id: options.nodeId,
    stateMachine,
    logStore: storage.logStore,
    snapshotStore: storage.snapshotStore,
    transport,
    bootstrap: [{ id: options.nodeId, address: memberAddress(options.raft) }, ...options.peers],
    codec: kvCommandCodec,
    electionTimeoutMs: options.electionTimeoutMs,
    heartbeatIntervalMs: options.heartbeatIntervalMs,
    snapshot: options.snapshot,
    logger,
  })
  const ticker = expiryTicker(node, stateMachine)
  const samples = new SampleWriter(node, stateMachine, logger)
  node.on('fatal', fail)
  node.on('role', ({ role }) => {
    if (role === 'leader') void samples.write()
  })

  async function start(): Promise<void> {
    await transport.listen().catch((error: unknown) => {
      throw listenError(error, 'Raft', options.raft, options.given.get('raft-addr')?.where ?? 'built in')
    })
    await node.start().catch(async (error: unknown) => {
      await stop()
      throw nodeError(error, options.raftDirectory)
    })
  }

  async function stop(): Promise<void> {
    samples.stop()
    ticker.stop()
    await node.stop()
    await transport.stop()
  }

  return { start, stop }
}

interface ExampleOptions {
  readonly options: AtlasOptions
  readonly storage: NodeStorage
  readonly logger: Logger
  readonly fail: (error: unknown) => void
}

/**
 * Lowers two of the node's lines to debug level, because they repeat their neighbours: the leader has just logged that
 * it "is the LEADER", and `runService` logs its own "Shutdown complete".
 */
function withoutRepeats(logger: Logger, nodeId: string): Logger {
  const repeats = [`Leader is ${nodeId}`, 'Shutdown complete']
  return { ...logger, info: (fields, message) => logger[repeats.includes(message) ? 'debug' : 'info'](fields, message) }
}

async function main(): Promise<void> {
  const options = await loadExampleOptions(process.argv.slice(2))
  if (options === 'help') return void process.stdout.write(`${USAGE}\n`)
  const form = { level: options.logLevel, format: () => options.logFormat }
  const logger = withoutRepeats(raftLogAdapter(textLogger(form)), options.nodeId)
  const ownLogger = textLogger({ ...form, source: 'example' })
  for (const warning of options.warnings) ownLogger.warn({}, warning)
  const storage = await serverStorage(options)
  await runService(NAME, ownLogger, (fail) => createExample({ options, storage, logger, fail }))
}

main().catch((error: unknown) => exitWith(NAME, error))
