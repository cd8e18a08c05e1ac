// A minimal cluster: run `raft-example node-1`, `node-2` and `node-3` in three terminals. It opens only Raft ports,
// keeps a LevelDB log in data/node-N, and logs to the terminal. The first leader writes three sample keys once.
// `--config` overrides the addresses.
import { setTimeout as wait } from 'node:timers/promises'
import type { Logger } from 'helios-raft'
import { type DueTicker, RaftNode } from 'helios-raft'
import { TcpTransport } from 'helios-raft/tcp'
import { HELP_FLAG, parseFlags, quote, valueFlag } from './config/flags.js'
import type { AtlasOptions } from './config/options.js'
import { UsageError } from './config/usage-error.js'
import { formatAddress, memberAddress } from './config/values.js'
import { raftLogAdapter } from './log/raft-log-adapter.js'
import { textLogger } from './log/text-logger.js'
import { listenError, nodeError } from './node/start-error.js'
import { type NodeStorage, serverStorage } from './node/storage.js'
import { raftCredentials } from './server/client-tls.js'
import { expiryTicker } from './server/expiry-ticker.js'
import { loadAtlasOptions } from './server/load-options.js'
import { exitWith, runService } from './server/program.js'
import { bytesOf } from './state-machine/bytes.js'
import type { KvCommand, KvResult, SetCommand } from './state-machine/command.js'
import { kvCommandCodec } from './state-machine/command-codec.js'
import { KvStateMachine } from './state-machine/kv-state-machine.js'

const NAME = 'raft-example'
const USAGE =
  'usage: raft-example node-1 (or node-2, node-3), or raft-example ID --config FILE; --log-level debug shows more'
const MEMBERS: ReadonlyMap<string, string> = new Map([
  ['node-1', '127.0.0.1:9001'],
  ['node-2', '127.0.0.1:9002'],
  ['node-3', '127.0.0.1:9003'],
])
/** Marker key, written last. If it exists, all samples were written, even if one has since expired. */
const MARKER = 'raft-example:seeded'
const BOB_TTL_MS = 5 * 60 * 1000
/** Retry delay for writing the samples. */
const RETRY_MS = 1_000

/** The sample commands, each with the line to log once it is written. */
const SAMPLES: readonly (readonly [command: SetCommand, line: string])[] = [
  [sample('user:1:name', 'Alice'), '✓ Set user:1:name = Alice'],
  [sample('user:2:name', 'Bob', BOB_TTL_MS), '✓ Set user:2:name = Bob (TTL: 5m)'],
  [sample('counter', '1'), '✓ Set counter = 1'],
]

function sample(key: string, value: string, ttlMs?: number): SetCommand {
  const expiry = ttlMs === undefined ? null : { inMs: ttlMs }
  return { type: 'set', key, value: bytesOf(value), condition: 'absent', expiry, returnPrevious: false }
}

interface ExampleOptions {
  readonly options: AtlasOptions
  readonly storage: NodeStorage
  readonly logger: Logger
  readonly fail: (error: unknown) => void
}

class Example {
  readonly #node: RaftNode<KvCommand, KvResult>
  readonly #machine = new KvStateMachine()
  readonly #transport: TcpTransport
  readonly #ticker: DueTicker
  readonly #options: AtlasOptions
  readonly #logger: Logger
  #isSeeding = false
  #isStopped = false

  constructor({ options, storage, logger, fail }: ExampleOptions) {
    const { nodeId, peers, electionTimeoutMs, heartbeatIntervalMs, snapshot } = options
    this.#options = options
    this.#logger = logger
    const address = memberAddress(options.raft)
    this.#transport = new TcpTransport({ listen: formatAddress(options.raftListen), ...raftCredentials(options) })
    this.#node = new RaftNode<KvCommand, KvResult>({
      id: nodeId,
      stateMachine: this.#machine,
      logStore: storage.logStore,
      snapshotStore: storage.snapshotStore,
      transport: this.#transport,
      bootstrap: [{ id: nodeId, address }, ...peers],
      codec: kvCommandCodec,
      electionTimeoutMs,
      heartbeatIntervalMs,
      snapshot,
      logger,
    })
    this.#ticker = expiryTicker(this.#node, this.#machine)
    this.#node.on('fatal', fail)
    this.#node.on('role', ({ role }) => {
      if (role === 'leader') void this.#seed()
    })
  }

  async start(): Promise<void> {
    await this.#transport.listen().catch((error: unknown) => {
      throw listenError(error, 'Raft', this.#options.raft, this.#options.given.get('raft-addr')?.where ?? 'built in')
    })
    await this.#node.start().catch(async (error: unknown) => {
      await this.stop()
      throw nodeError(error, this.#options.raftDirectory)
    })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#ticker.stop()
    await this.#node.stop()
    await this.#transport.stop()
  }

  /**
   * Writes the sample keys. Idempotent: each key is set only if absent, and the marker comes last in the same batch.
   */
  async #seed(): Promise<void> {
    if (this.#isSeeding) return
    this.#isSeeding = true
    while (this.#node.isLeader && !this.#isStopped) {
      try {
        const seeded = await this.#node.read(() => this.#machine.state.get(MARKER) !== null)
        if (seeded.value) {
          this.#logger.info({}, 'Sample keys already exist')
        } else {
          this.#logger.info({}, 'Writing test data...')
          await this.#node.proposeMany([...SAMPLES.map(([command]) => command), sample(MARKER, '1')])
          for (const [, line] of SAMPLES) this.#logger.info({}, line)
        }
        break
      } catch (error) {
        this.#logger.debug({ error }, 'Sample keys not written yet')
        await wait(RETRY_MS)
      }
    }
    this.#isSeeding = false
  }
}

/** Translates the arguments into helios-atlasd flags. Throws UsageError. */
function settingsOf(argv: readonly string[]): readonly string[] | 'help' {
  const isId = (word: string, at: number): boolean =>
    !word.startsWith('-') && !/^--?(config|log-level)$/.test(argv[at - 1] ?? '')
  const [id, extra] = argv.filter(isId)
  if (extra !== undefined) throw new UsageError(`unexpected argument ${quote(extra)}; ${USAGE}`)
  const specs = [
    valueFlag('config', 'FILE', 'addresses and directories'),
    valueFlag('log-level', 'LEVEL', 'debug, info, warn or error'),
    HELP_FLAG,
  ]
  const flags = parseFlags(
    argv.filter((word, at) => !isId(word, at)),
    specs,
  )
  if (flags.get('help') === 'true') return 'help'
  const config = flags.get('config')
  const level = flags.has('log-level') ? [`--log-level=${flags.get('log-level')}`] : []
  if (config !== undefined) {
    return [`--config=${config}`, ...level, ...(id === undefined ? [] : [`--raft-node-id=${id}`])]
  }
  if (id === undefined) throw new UsageError(`which node is this? ${USAGE}`)
  return [...builtIn(id), ...level]
}

function builtIn(id: string): readonly string[] {
  const address = MEMBERS.get(id)
  if (address === undefined) throw new UsageError(`there is no node ${quote(id)}; ${USAGE}`)
  const peers = [...MEMBERS].filter(([other]) => other !== id).map((peer) => peer.join(':'))
  return [
    `--raft-node-id=${id}`,
    `--raft-addr=${address}`,
    `--raft-peers=${peers.join(',')}`,
    `--data-dir=data/${id}`,
    `--raft-data-dir=data/${id}`,
    '--store=level',
  ]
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
  const settings = settingsOf(process.argv.slice(2))
  if (settings === 'help') return void process.stdout.write(`${USAGE}\n`)
  // The cast is safe: the settings include no informational flag such as --help.
  const options = (await loadAtlasOptions(settings, {})) as AtlasOptions
  const form = { level: options.logLevel, format: () => options.logFormat }
  const logger = withoutRepeats(raftLogAdapter(textLogger(form)), options.nodeId)
  const ownLogger = textLogger({ ...form, source: 'example' })
  for (const warning of options.warnings) ownLogger.warn({}, warning)
  const storage = await serverStorage(options)
  await runService(NAME, ownLogger, (fail) => new Example({ options, storage, logger, fail }))
}

main().catch((error: unknown) => exitWith(NAME, error))
