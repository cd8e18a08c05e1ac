// Resolves the helios-atlasd settings from flags, the environment, a configuration file and defaults, in that order of
// precedence, and validates them against each other. Does no disk or network I/O.
import type { ReadConsistency } from 'helios-raft'
import type { LogKind } from 'helios-raft/files'
import { LOG_FORMATS, LOG_LEVELS, type LogFormat, type LogLevel } from '../log/line-format.js'
import type { ConfigFile } from './config-file.js'
import { type DataLimits, maxValueOf, sizeOrAutoOf } from './data-limits.js'
import type { FlagSpec } from './flags.js'
import {
  booleanFlag,
  HELP_FLAG,
  parseFlags,
  quote,
  unknownVariables,
  VERSION_FLAG,
  valueFlag,
  variableOf,
} from './flags.js'
import { applyNodeTable } from './node-table.js'
import { checkRaftAddress, clientPortWarnings, exposureWarnings } from './exposure.js'
import { checkPasswordVariables } from './password-variables.js'
import { hasPassword, type PasswordSources, passwordSourcesOf, passwordWarnings } from './password-options.js'
import { resolveJoin, resolvePeers } from './peer-options.js'
import { configText } from './print-config.js'
import { READ_CONSISTENCIES } from './read-consistency.js'
import { type GivenValue, SettingValues } from './setting-values.js'
import type { Setting } from './setting.js'
import { SETTINGS } from './settings.js'
import { raftDirectoryIn, storeNamed } from './store.js'
import { resolveRaftSecret, resolveTls, secretWarnings, securedFlags, type TlsOptions } from './tls-options.js'
import { unfilledWarnings } from './unfilled-settings.js'
import { UsageError } from './usage-error.js'
import type { Address, Peer } from './values.js'
import { addressOf, countOf, durationOf, formatAddress, isWildcard, nodeIdOf } from './values.js'

/** Settings that imply a multi-node cluster. A warning is logged if one is set but the node runs alone. */
const CLUSTER_SETTINGS: readonly string[] = [
  'raft',
  'raft-node-id',
  'raft-addr',
  'raft-listen',
  'raft-peers',
  'raft-join',
  'raft-secret',
  'raft-secret-file',
  'election-timeout',
  'heartbeat-interval',
  'follower-writes',
]

type Environment = Readonly<Record<string, string | undefined>>

/** Same meaning as the library's snapshot options; undefined selects the library's default. */
interface SnapshotOptions {
  readonly everyEntries: number | undefined
  readonly everyMs: number
  readonly trailingEntries: number | undefined
}

export interface AtlasOptions extends DataLimits {
  readonly dataDirectory: string
  readonly raftDirectory: string
  /** Log store type. Null to use the existing log's store, or the default for a new log. */
  readonly store: LogKind | null
  readonly nodeId: string
  /** RESP listen address. */
  readonly resp: Address
  /** Address advertised to Redis clients; null to use the RESP listen address. */
  readonly announced: Address | null
  /** HTTP listen address; null if HTTP is disabled. */
  readonly http: Address | null
  /** The separate metrics address; null if there is none. */
  readonly metrics: Address | null
  /** Whether to also trace each message between nodes when tracing is enabled. */
  readonly tracesMessages: boolean
  /** Raft address advertised to the other nodes. */
  readonly raft: Address
  /** Raft listen address. */
  readonly raftListen: Address
  /** The other nodes; empty for a single-node cluster. */
  readonly peers: readonly Peer[]
  /** HTTP or RESP addresses of members of the cluster to join; empty to create a cluster or to stay in the current one. */
  readonly join: readonly Address[]
  /** Names of the given flags and variables that imply a multi-node cluster, as the user wrote them. */
  readonly clusterSettings: readonly string[]
  readonly electionTimeoutMs: number
  readonly heartbeatIntervalMs: number
  readonly snapshot: SnapshotOptions
  readonly readConsistency: ReadConsistency
  readonly followerWrites: 'forward' | 'reject' | 'moved'
  /** False if the node is configured to run standalone. */
  readonly isRaftEnabled: boolean
  readonly insecure: boolean
  /** TLS options; null if no port uses TLS. */
  readonly tls: TlsOptions | null
  /** The nodes' shared secret; null if there is none. */
  readonly raftSecret: string | { readonly file: string } | null
  readonly logLevel: LogLevel
  readonly logFormat: LogFormat
  readonly passwords: PasswordSources
  /** Whether only loopback clients are served if there is no password. */
  readonly hasProtectedMode: boolean
  /** Raw values of the explicitly given settings by name, including secrets. */
  readonly given: ReadonlyMap<string, GivenValue>
  /** Warnings to log at startup. */
  readonly warnings: readonly string[]
}

/** The library rejects an election timeout shorter than this many heartbeat intervals. */
const HEARTBEATS_PER_ELECTION = 3

const FOLLOWER_WRITES: readonly AtlasOptions['followerWrites'][] = ['forward', 'reject', 'moved']

/** The --config flag, which cannot be set from the configuration file. */
const CONFIG_FLAG: FlagSpec = valueFlag('config', 'FILE', 'settings from a file of YAML or JSON')

/** Flags that print information and exit. */
const INFO_FLAGS: readonly FlagSpec[] = [
  booleanFlag('check-config', 'validate the settings, read the files that they name, and exit'),
  booleanFlag('print-config', 'print each setting and where it comes from, and exit'),
  VERSION_FLAG,
  HELP_FLAG,
]
const ALL_FLAGS: readonly FlagSpec[] = [CONFIG_FLAG, ...SETTINGS, ...INFO_FLAGS]

/** Returns the --help text. */
export function atlasHelp(): string {
  const lines = ALL_FLAGS.map((flag: Setting) => {
    const { name, placeholder, help, default: usual, defaultNote = usual, otherVariable } = flag
    const notes = [
      ...(otherVariable === undefined ? [] : [`or ${otherVariable}`]),
      ...(defaultNote === undefined ? [] : [`default ${defaultNote}`]),
    ]
    const more = notes.length === 0 ? '' : ` (${notes.join('; ')})`
    return `  ${`--${name}${placeholder ? ` ${placeholder}` : ''}`.padEnd(30)} ${help}${more}`
  })
  return `usage: helios-atlasd [flags]\n\nA replicated key-value server that Redis clients can talk to.\n\n${lines.join('\n')}\n\nEach setting can also come from the environment, ATLAS_DATA_DIR for --data-dir, or from the file, as\natlas: { data_dir: ./data }. Flags override the environment, which overrides the file.\n`
}

/**
 * Returns the path given by --config or its environment variable. Returns null if there is none, or with --help or
 * --version. Throws UsageError.
 */
export function configPathOf(argv: readonly string[], environment: Environment): string | null {
  const flags = parseFlags(argv, ALL_FLAGS)
  if (flags.get('help') === 'true' || flags.get('version') === 'true') return null
  return flags.get(CONFIG_FLAG.name) ?? (environment[variableOf(CONFIG_FLAG.name)]?.trim() || null)
}

/**
 * Returns the resolved settings, or what --help, --version or --print-config asks for. Throws UsageError with one line
 * per problem.
 * @param file - the parsed file at `configPathOf`
 */
export function resolveAtlasOptions(
  argv: readonly string[],
  environment: Environment,
  file: ConfigFile | null = null,
): AtlasOptions | 'help' | 'version' | { readonly text: string } {
  const flags = parseFlags(argv, ALL_FLAGS)
  if (flags.get('help') === 'true') return 'help'
  if (flags.get('version') === 'true') return 'version'
  const values = new SettingValues({ settings: SETTINGS, flags, environment, file })
  if (file !== null) {
    values.attempt(
      () => applyNodeTable(values, file),
      () => {},
    )
  }
  values.attempt(
    () => checkPasswordVariables(values, environment),
    () => {},
  )
  const options = optionsFrom(values, [
    ...(file?.warnings ?? []),
    ...unfilledWarnings(SETTINGS, values),
    ...passwordWarnings(values),
    ...secretWarnings(values),
    ...unknownVariables([CONFIG_FLAG, ...SETTINGS], environment),
  ])
  values.throwProblems()
  if (flags.get('check-config') === 'true' || flags.get('print-config') !== 'true') return options
  return { text: configText(SETTINGS, values, { 'raft-data-dir': options.raftDirectory }) }
}

/** Returns whether --check-config is given. Throws UsageError. */
export function wantsConfigCheck(argv: readonly string[]): boolean {
  return parseFlags(argv, ALL_FLAGS).get('check-config') === 'true'
}

function optionsFrom(values: SettingValues, warnings: readonly string[]): AtlasOptions {
  const nodeId = values.read('raft-node-id', nodeIdOf)
  const raft = values.read('raft-addr', addressOf)
  const raftListen = values.readGiven('raft-listen', addressOf) ?? raft
  const raftPort = raftListen === raft ? 'raft-addr' : 'raft-listen'
  const resp = values.read('listen', addressOf)
  const overHttp = { http: values.read('http', addressOrOff), metrics: values.read('metrics', addressOrOff) }
  const dataDirectory = values.read('data-dir', String)
  const passwords = values.attempt(
    () => passwordSourcesOf(values),
    () => ({ password: null, passwordFile: null, usersFile: null }),
  )
  const { tls, raftSecret, insecure, secured } = protectionOf(values, raftPort, raftListen)
  return Object.freeze({
    dataDirectory,
    raftDirectory: values.text('raft-data-dir') ?? raftDirectoryIn(dataDirectory),
    store: values.readGiven('store', storeNamed),
    nodeId,
    resp,
    raft,
    raftListen,
    announced: values.readGiven('announce', announcedAddress),
    ...overHttp,
    tracesMessages: values.isOn('trace-messages'),
    peers: values.attempt(
      () => resolvePeers(values, { id: nodeId, address: formatAddress(raft) }),
      () => [],
    ),
    join: values.attempt(
      () => resolveJoin(values, raft),
      () => [],
    ),
    clusterSettings: clusterSettings(values),
    ...timingsOf(values),
    snapshot: snapshotPolicyOf(values),
    maxMemoryBytes: values.read('maxmemory', sizeOrAutoOf),
    diskReserveBytes: values.read('disk-reserve', sizeOrAutoOf),
    maxValueBytes: values.read('max-value', maxValueOf),
    readConsistency: values.read('read-consistency', oneOf(READ_CONSISTENCIES)),
    followerWrites: values.read('follower-writes', oneOf(FOLLOWER_WRITES)),
    isRaftEnabled: values.isOn('raft'),
    insecure,
    tls,
    raftSecret,
    logLevel: values.read('log-level', oneOf(LOG_LEVELS)),
    logFormat: values.read('log-format', oneOf(LOG_FORMATS)),
    passwords,
    hasProtectedMode: values.isOn('protected-mode'),
    given: values.all(),
    warnings: [
      ...warnings,
      ...clientPortWarnings(values, { listen: resp, ...overHttp }, { isOpen: !hasPassword(passwords), secured }),
      ...exposureWarnings(values, { [raftPort]: raftListen }, { isOpen: true, secured }),
    ],
  })
}

function snapshotPolicyOf(values: SettingValues): AtlasOptions['snapshot'] {
  return {
    everyEntries: values.readGiven('snapshot-threshold', thresholdOf) ?? undefined,
    everyMs: values.read('snapshot-interval', (text, where) =>
      text === 'off' ? Number.POSITIVE_INFINITY : durationOf(text, where),
    ),
    trailingEntries: values.readGiven('snapshot-keep', countOf) ?? undefined,
  }
}

interface Protection extends Pick<AtlasOptions, 'tls' | 'raftSecret' | 'insecure'> {
  /** Names of the settings whose addresses are encrypted. */
  readonly secured: readonly string[]
}

function protectionOf(values: SettingValues, port: 'raft-addr' | 'raft-listen', listen: Address): Protection {
  const insecure = values.isOn('insecure')
  return values.attempt(
    () => {
      const tls = resolveTls(values)
      const raftSecret = resolveRaftSecret(values)
      const secured = [...securedFlags(tls), ...(raftSecret === null ? [] : ['raft-addr', 'raft-listen'])]
      checkRaftAddress(listen, insecure || secured.includes(port), values.where(port))
      return { tls, raftSecret, insecure, secured }
    },
    () => ({ tls: null, raftSecret: null, insecure, secured: [] }),
  )
}

function timingsOf(values: SettingValues): Pick<AtlasOptions, 'electionTimeoutMs' | 'heartbeatIntervalMs'> {
  const electionTimeoutMs = values.read('election-timeout', durationOf)
  const heartbeatIntervalMs = values.read('heartbeat-interval', durationOf)
  return values.attempt(
    () => {
      if (electionTimeoutMs >= HEARTBEATS_PER_ELECTION * heartbeatIntervalMs) {
        return { electionTimeoutMs, heartbeatIntervalMs }
      }
      const [election, heartbeat] = ['election-timeout', 'heartbeat-interval'].map(
        (name) => `${values.where(name)} ${values.text(name)}`,
      )
      throw new UsageError(`${election} is less than three times ${heartbeat}: raise the first or lower the second`)
    },
    () => ({ electionTimeoutMs, heartbeatIntervalMs }),
  )
}

/**
 * Returns the given cluster settings as the user wrote them, such as `--raft-addr` or `ATLAS_RAFT_ADDR`. Includes empty
 * variables, which a template may leave behind. Returns none for a standalone node.
 */
function clusterSettings(values: SettingValues): readonly string[] {
  if (!values.isOn('raft')) return []
  return CLUSTER_SETTINGS.flatMap((name) => values.mentions(name))
}

/** Parses the address advertised to clients that cannot use the listen address. */
function announcedAddress(text: string, where: string): Address {
  const address = addressOf(text, where)
  if (!isWildcard(address) && address.port > 0) return address
  throw new UsageError(`${where} is ${quote(text)}, but clients connect to it: name a host and a port`)
}

function addressOrOff(text: string, where: string): Address | null {
  return text === 'off' ? null : addressOf(text, where)
}

function thresholdOf(text: string, where: string): number {
  const entries = countOf(text, where)
  if (entries > 0) return entries
  throw new UsageError(`${where} is 0, but there must be at least one entry between two snapshots: use off for none`)
}

function oneOf<T extends string>(choices: readonly T[]): (text: string, where: string) => T {
  return (text, where) => {
    const choice = choices.find((candidate) => candidate === text.toLowerCase())
    if (choice !== undefined) return choice
    throw new UsageError(`${where} is ${quote(text)}, but it must be one of ${choices.join(', ')}`)
  }
}
