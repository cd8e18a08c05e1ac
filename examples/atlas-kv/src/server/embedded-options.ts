// The settings of embedded Atlas, as an object. They have the same meaning and validation as the server's settings.
import type { Logger } from 'helios-raft'
import type { ConfigFile } from '../config/config-file.js'
import { type AtlasOptions, resolveAtlasOptions } from '../config/options.js'
import { UsageError } from '../config/usage-error.js'
import type { Peer } from '../config/values.js'

/** Options for one node's data. */
export interface AtlasConfig {
  /** Data directory, created if missing. Must not be shared with another node. */
  readonly dataDir: string
  /** Memory limit for all keys and values, such as `100mb`. @defaultValue derived from the available memory */
  readonly maxMemory?: string | undefined
  /** Maximum value size, from `64kb` to `7mb`. @defaultValue `7mb` */
  readonly maxValue?: string | undefined
  /** Read consistency level: `linearizable`, `lease` or `local`. @defaultValue `linearizable` */
  readonly readConsistency?: string | undefined
  /** @defaultValue no logging */
  readonly logger?: Logger | undefined
}

/** Options for the node's cluster. Durations are written like `500ms`. */
export interface RaftConfig {
  /** False for a standalone node. @defaultValue true */
  readonly enabled?: boolean | undefined
  /** This node's id; required if there are peers. @defaultValue `node-1` */
  readonly nodeId?: string | undefined
  /** This node's Raft address, as `host:port`. @defaultValue `127.0.0.1:7000` */
  readonly bindAddr?: string | undefined
  /** The log's directory. @defaultValue `raft` inside the data directory */
  readonly dataDir?: string | undefined
  /** The other nodes. */
  readonly peers?: readonly Peer[] | undefined
  /** @defaultValue `500ms` */
  readonly electionTimeout?: string | undefined
  /** @defaultValue `100ms` */
  readonly heartbeatTimeout?: string | undefined
  /** Number of entries between snapshots. @defaultValue 10,000, more for a large state */
  readonly snapshotThreshold?: number | undefined
  /**
   * File with the secret that all nodes share to encrypt their traffic. A non-loopback address requires this or `tls`.
   */
  readonly secretFile?: string | undefined
  /** PEM files: this node's certificate, its key, and the cluster's certificate authority. */
  readonly tls?: { readonly cert: string; readonly key: string; readonly ca: string } | undefined
}

/**
 * Converts the embedded configuration to server options. Throws UsageError with one line per problem, each naming the
 * option.
 */
export function embeddedOptions(config: AtlasConfig, raft: RaftConfig): AtlasOptions {
  const given: Readonly<Record<string, readonly [where: string, value: string | number | boolean | undefined]>> = {
    'data-dir': ['dataDir', config.dataDir],
    maxmemory: ['maxMemory', config.maxMemory],
    'max-value': ['maxValue', config.maxValue],
    'read-consistency': ['readConsistency', config.readConsistency],
    raft: ['raft.enabled', raft.enabled],
    'raft-node-id': ['raft.nodeId', raft.nodeId],
    'raft-addr': ['raft.bindAddr', raft.bindAddr],
    'raft-data-dir': ['raft.dataDir', raft.dataDir],
    'raft-peers': ['raft.peers', raft.peers?.map(({ id, address }) => `${id}:${address}`).join(',')],
    'election-timeout': ['raft.electionTimeout', raft.electionTimeout],
    'heartbeat-interval': ['raft.heartbeatTimeout', raft.heartbeatTimeout],
    'snapshot-threshold': ['raft.snapshotThreshold', raft.snapshotThreshold],
    'raft-secret-file': ['raft.secretFile', raft.secretFile],
    'tls-cert': ['raft.tls.cert', raft.tls?.cert],
    'tls-key': ['raft.tls.key', raft.tls?.key],
    'tls-ca': ['raft.tls.ca', raft.tls?.ca],
  }
  if (typeof config.dataDir !== 'string' || config.dataDir === '') {
    throw new UsageError('dataDir is missing: name the directory for the data of this node')
  }
  const values = Object.entries(given).flatMap(([name, [where, value]]) => {
    return value === undefined ? [] : [[name, { text: String(value), where }] as const]
  })
  const file: ConfigFile = { path: '', values: new Map(values), table: null, warnings: [], problems: [] }
  // The cast is safe: without flags, the result is never help or version text.
  return resolveAtlasOptions([], {}, file) as AtlasOptions
}
