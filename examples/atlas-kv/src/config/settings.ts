// The table of all helios-atlasd settings. One row defines the flag, its environment variable (`ATLAS_LISTEN` for
// `--listen`), its configuration key (`atlas.listen`), and its line in --help, --print-config and the docs. options.ts
// interprets the values.
import { DATA_LIMIT_SETTINGS } from './data-limits.js'
import { PASSWORD_SETTINGS } from './password-options.js'
import { READ_CONSISTENCY_NAMES } from './read-consistency.js'
import { type Setting, setting } from './setting.js'
import { DEFAULT_STORE } from './store.js'
import { TLS_SETTINGS } from './tls-options.js'

export const SETTINGS: readonly Setting[] = [
  setting('data-dir', 'DIR', 'data directory; created if missing', {
    default: './data',
    keys: ['atlas.data_dir', 'storage.data_dir'],
  }),
  setting('listen', 'HOST:PORT', 'RESP, for redis-cli and Redis clients', { default: '127.0.0.1:6379' }),
  setting('announce', 'HOST:PORT', 'where Redis clients reach this node, if not at --listen'),
  setting('raft', null, 'false: a single node that ignores peers', { default: 'true', keys: ['raft.enabled'] }),
  setting('raft-node-id', 'ID', 'name of this node; needed with peers', { default: 'node-1' }),
  setting('raft-addr', 'HOST:PORT', 'where the other nodes reach this one', {
    default: '127.0.0.1:7000',
    keys: ['raft.bind_addr'],
  }),
  setting('raft-listen', 'HOST:PORT', 'where this one listens for them, if not at --raft-addr'),
  setting('raft-data-dir', 'DIR', 'directory of the Raft log', {
    defaultNote: '<data-dir>/raft',
    keys: ['raft.data_dir', 'storage.wal_dir'],
  }),
  setting('store', 'STORE', 'wal (append-only files) or level (LevelDB), for a new directory', {
    defaultNote: `${DEFAULT_STORE}, or the store of the existing log`,
  }),
  setting('raft-peers', 'LIST', 'the other nodes, node-2:127.0.0.1:7001,node-3:…', {
    otherVariable: 'HELIOS_RAFT_PEERS',
    isList: true,
  }),
  setting(
    'raft-join',
    'HOST:PORT',
    'HTTP or RESP address of a member of the cluster to join; separate several with commas',
    {
      isList: true,
    },
  ),
  setting('http', 'HOST:PORT', 'HTTP and JSON API; off disables it', { default: 'off', keys: ['gateway.listen'] }),
  setting('metrics', 'HOST:PORT', '/metrics for Prometheus on a separate port, in addition to the HTTP port', {
    default: 'off',
  }),
  setting('trace-messages', null, 'with traces: also one for each message between nodes', { default: 'false' }),
  setting('election-timeout', 'TIME', 'randomized between one and two times this value', {
    default: '500ms',
    keys: ['raft.election_timeout'],
    isLive: true,
  }),
  setting('heartbeat-interval', 'TIME', 'at most a third of the election timeout', {
    default: '100ms',
    keys: ['raft.heartbeat_timeout', 'raft.heartbeat_interval'],
    isLive: true,
  }),
  setting('snapshot-threshold', 'N', 'entries between two snapshots, or off', {
    defaultNote: '10000, more for a large state',
    keys: ['raft.snapshot_threshold', 'atlas.snapshot_interval_cmds'],
    isLive: true,
  }),
  setting('snapshot-interval', 'TIME', 'mean time between two snapshots, if anything was written, or off', {
    default: 'off',
    keys: ['atlas.snapshot_interval_time'],
    isLive: true,
  }),
  setting('snapshot-keep', 'N', 'entries kept in the log after a snapshot is taken, for nodes that lag a little', {
    defaultNote: '10000, more for a large state',
    keys: ['raft.log_compaction_threshold'],
    isLive: true,
  }),
  setting('read-consistency', 'LEVEL', READ_CONSISTENCY_NAMES, { default: 'linearizable' }),
  setting('follower-writes', 'HOW', 'forward, reject or moved', { default: 'forward' }),
  ...DATA_LIMIT_SETTINGS,
  ...PASSWORD_SETTINGS,
  setting('protected-mode', null, 'without a password, serve only loopback clients; false: serve anyone', {
    default: 'true',
    keys: ['security.protected_mode'],
  }),
  setting('insecure', null, 'allow Raft beyond loopback without encryption, and plain connections alongside TLS', {
    default: 'false',
    keys: ['security.insecure'],
  }),
  ...TLS_SETTINGS,
  setting('log-level', 'LEVEL', 'debug, info, warn or error', {
    default: 'info',
    keys: ['observability.log_level'],
    isLive: true,
  }),
  setting('log-format', 'FORM', 'text, logfmt or json', {
    default: 'text',
    keys: ['observability.log_format'],
    isLive: true,
  }),
]
