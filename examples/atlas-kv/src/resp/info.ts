// INFO in Redis's format, with the sections that apply to this server, plus `# Raft`. Every number is a real value,
// read at the time of the call.
import type { PeerStatus, RaftStatus } from 'helios-raft'
import { countMembers } from '../admin/node-view.js'
import { withAtlasDiskAdvice } from '../log/disk-advice.js'
import { oneField, oneLine } from '../log/one-line.js'
import { endpointOf } from '../node/addresses.js'
import { raftState } from '../node/raft-state.js'
import { isDiverged } from '../node/divergence.js'
import { writeRefusalsOf } from '../node/write-refusals.js'
import type { RespHost } from './session.js'

/** The Redis version whose commands and messages this server matches. Reported because clients check it. */
export const REDIS_VERSION = '7.0.15'
const KNOWN = [
  'server',
  'clients',
  'memory',
  'persistence',
  'stats',
  'replication',
  'cluster',
  'keyspace',
  'raft',
] as const
type Section = (typeof KNOWN)[number]
type Line = readonly [key: string, value: string | number]

/**
 * Renders the INFO reply.
 * @param sections - lower-case section names. An empty list, `default`, `all` or `everything` selects all; unknown
 * names are ignored
 */
export function renderInfo(host: RespHost, sections: readonly string[]): string {
  const all = sections.length === 0 || sections.some((name) => ['default', 'all', 'everything'].includes(name))
  const shown = KNOWN.filter((name) => all || sections.includes(name))
  return shown.map((name) => renderSection(name, SECTIONS[name](host))).join('\r\n')
}

/** Renders the RAFT STATUS reply: the `# Raft` lines, plus an explanation of what the node is waiting for. */
export function raftStatusText(host: RespHost): string {
  const status = withAtlasDiskAdvice(host.status())
  const { ready, suffrage, votedFor, explanation, configuration, logBytes, snapshotBytes } = status
  const lines: readonly Line[] = [
    ...raftLines(host),
    ['raft_ready', ready ? 1 : 0],
    ['raft_diverged', isDiverged(status) ? 1 : 0],
    ['raft_write_refusals', writeRefusalsOf(host.room, status).join()],
    ['raft_suffrage', suffrage],
    ['raft_voted_for', votedFor ?? ''],
    ['raft_configuration', configuration.votersOutgoing.length > 0 ? 'joint' : 'simple'],
    ['raft_log_bytes', logBytes ?? 0],
    ['raft_snapshot_bytes', snapshotBytes],
    ['raft_explanation', explanation ?? ''],
  ]
  return lines.map((line) => `${lineText(line)}\r\n`).join('')
}

function renderSection(name: Section, lines: readonly Line[]): string {
  const title = `# ${name[0]?.toUpperCase()}${name.slice(1)}`
  return [title, ...lines.map(lineText), ''].join('\r\n')
}

/** Formats one line. The value is escaped, because member addresses come from other nodes and may contain anything. */
function lineText([key, value]: Line): string {
  return `${key}:${oneLine(String(value))}`
}

const SECTIONS: Readonly<Record<Section, (host: RespHost) => readonly Line[]>> = {
  server: (host) => [
    ['redis_version', REDIS_VERSION],
    ['atlas_version', host.version],
    ['redis_mode', redisMode(host)],
    ['os', `${process.platform} ${process.arch}`],
    ['arch_bits', 64],
    ['node_version', process.versions.node],
    ['process_id', process.pid],
    ['tcp_port', host.settings.port],
    ['uptime_in_seconds', Math.floor(process.uptime())],
    ['uptime_in_days', Math.floor(process.uptime() / 86_400)],
  ],
  clients: (host) => [
    ['connected_clients', [...host.sessions()].length],
    ['maxclients', host.settings.maxClients],
    ['blocked_clients', host.counters.clientsBlocked],
  ],
  memory: (host) => {
    const { usedBytes, maxBytes } = host.room
    return [
      ['used_memory', usedBytes],
      ['used_memory_rss', process.memoryUsage.rss()],
      ['mem_clients_normal', [...host.sessions()].reduce((sum, { heldBytes }) => sum + heldBytes, 0)],
      ['maxmemory', maxBytes],
      ['maxmemory_policy', 'noeviction'],
    ]
  },
  persistence: (host) => [
    ['loading', host.isLoading ? 1 : 0],
    ['rdb_bgsave_in_progress', host.admin.isSaving ? 1 : 0],
    ['rdb_last_save_time', host.admin.lastSaveAt],
    ['aof_enabled', 1],
    ['aof_current_size', host.status().logBytes ?? 0],
    ['aof_fsync', 'every'],
  ],
  stats: ({ counters, access }) => [
    ['total_connections_received', counters.connectionsReceived],
    ['total_commands_processed', counters.commandsProcessed],
    ['rejected_connections', counters.connectionsRejected],
    ['acl_access_denied_auth', access.wrongPasswords],
    ['evicted_clients', counters.clientsEvicted],
    ['client_output_buffer_limit_disconnections', counters.clientsStalled],
  ],
  replication: (host) => replicationLines(host.status()),
  cluster: (host) => [['cluster_enabled', redisMode(host) === 'cluster' ? 1 : 0]],
  keyspace: ({ machine }) =>
    [...machine.state.databases.entries()]
      .filter(([, { size }]) => size > 0)
      .map(([n, { size, volatileCount }]): Line => [`db${n}`, `keys=${size},expires=${volatileCount},avg_ttl=0`]),
  raft: (host) => raftLines(host),
}

function replicationLines(status: RaftStatus): readonly Line[] {
  if (status.role === 'leader') {
    return [
      ['role', 'master'],
      ['connected_slaves', status.peers.filter((peer) => peer.state === 'replicate').length],
    ]
  }
  const leader = endpointOf(status.leader)
  return [
    ['role', 'slave'],
    ['master_host', leader?.host ?? ''],
    ['master_port', leader?.port ?? ''],
    ['master_link_status', status.quorumOk ? 'up' : 'down'],
    ['slave_read_only', 0],
    ['connected_slaves', 0],
  ]
}

/**
 * Returns `cluster` if clients must follow MOVED, as in Redis Cluster. If nodes forward writes, standalone clients can
 * do everything, including operations that cluster clients reject themselves, such as selecting another database.
 */
export function redisMode({ settings }: RespHost): 'cluster' | 'standalone' {
  return settings.followerWrites === 'moved' ? 'cluster' : 'standalone'
}

function raftLines(host: RespHost): readonly Line[] {
  const status = host.status()
  const { voters, learners } = countMembers(status.configuration)
  return [
    ['raft_enabled', String(host.settings.isRaftEnabled)],
    ['raft_node_id', status.id],
    ['raft_state', raftState(status.role)],
    ['raft_leader', status.leader?.id ?? ''],
    ['raft_leader_addr', status.leader?.address ?? ''],
    ['raft_term', status.currentTerm],
    ['raft_commit_index', status.commitIndex],
    ['raft_last_applied', status.lastApplied],
    ['raft_last_log_index', status.lastIndex],
    ['raft_snapshot_index', status.snapshotIndex],
    ['raft_voters', voters],
    ['raft_learners', learners],
    ['raft_quorum_ok', status.quorumOk ? 1 : 0],
    ['raft_last_contact_ms', milliseconds(status.role === 'leader' ? 0 : status.leaderContactMs)],
    ['raft_read_consistency', host.settings.readConsistency],
    ['raft_durability', 'every'],
    ['raft_cluster_id', status.clusterId],
    ['raft_founding_id', status.bootstrapId],
    ['raft_pending_proposals', status.pendingProposals],
    ...status.peers.map((peer, i): Line => [`raft_peer${i}`, peerLine(peer, status)]),
  ]
}

function peerLine(peer: PeerStatus, status: RaftStatus): string {
  const { members, votersOutgoing } = status.configuration
  // A member that is being removed remains a peer during the joint configuration.
  const address = [...members, ...votersOutgoing].find((member) => member.id === peer.id)?.address ?? ''
  const lag = Math.max(0, status.lastIndex - peer.matchIndex)
  const contact = milliseconds(peer.lastContactMs)
  return `id=${peer.id},addr=${oneField(address)},state=${peer.state},match=${peer.matchIndex},lag=${lag},last_contact_ms=${contact}`
}

/** Rounds to whole milliseconds. Returns -1 for "never". */
function milliseconds(value: number | null): number {
  return value === null || !Number.isFinite(value) ? -1 : Math.round(value)
}
