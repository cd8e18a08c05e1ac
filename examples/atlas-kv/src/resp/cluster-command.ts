// CLUSTER and ASKING, to the extent that clients need them to fail over to another node. The whole cluster is one
// shard: the leader owns all slots, and the other members are replicas that also accept writes.
import { setTimeout as wait } from 'node:timers/promises'
import { type ClusterView, clusterView } from '../admin/node-view.js'
import type { Database } from '../state-machine/database.js'
import { PARTS } from '../state-machine/key-table.js'
import type { ByteString } from '../state-machine/byte-string.js'
import type { Arguments } from './arguments.js'
import { argument, CommandError, integerAt } from './arguments.js'
import {
  type ClusterNode,
  type ClusterNodes,
  clusterNodes,
  haveAnnounced,
  membersNow,
  ownName,
} from './cluster-nodes.js'
import type { CommandSpec } from './command-spec.js'
import { hashSlot, SLOTS } from './hash-slot.js'
import { LOADING } from './raft-errors.js'
import type { ReplyWriter } from './reply-writer.js'
import type { Session } from './session.js'
import { type ReadStep, writeValue } from './step.js'
import { immediateSubcommand, commandOf, type Subcommand } from './subcommands.js'

/** Maximum wait for members to announce their addresses. Clients time out after a second. */
const ANNOUNCEMENT_MS = 600
const POLL_MS = 20

export const CLUSTER_COMMANDS: readonly CommandSpec[] = [
  commandOf(
    'cluster',
    [
      map('slots', 'Return information about slots range mappings. Each range is made of:', writeSlots, [
        'start, end, master and replicas IP addresses, ports and ids',
      ]),
      map('shards', 'Return information about slot range mappings and the nodes associated with them.', writeShards),
      map('nodes', 'Return cluster configuration seen by node. Output format:', writeNodes, [
        '<id> <ip:port@bus-port[,hostname]> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...',
      ]),
      immediateSubcommand(
        { name: 'info', arity: 2, help: ['', 'Return information about the cluster.'] },
        (_args, session) => (writer) => writer.verbatim(infoText(session)),
      ),
      immediateSubcommand(
        { name: 'myid', arity: 2, help: ['', 'Return the node id.'] },
        (_args, { host }) =>
          (writer) =>
            writer.string(ownName(host.status())),
      ),
      immediateSubcommand({ name: 'keyslot', arity: 3, help: ['<key>', 'Return the hash slot for <key>.'] }, (args) => {
        const slot = hashSlot(argument(args, 2).toString('latin1'))
        return (writer) => writer.integer(slot)
      }),
      {
        name: 'countkeysinslot',
        arity: 3,
        help: ['<slot>', 'Return the number of keys in <slot>.'],
        step: (args, session) => readKeys(session, slotAt(args, 2), (keys) => [...keys].length),
      },
      {
        name: 'getkeysinslot',
        arity: 4,
        help: ['<slot> <count>', 'Return key names stored by current node in a slot.'],
        step: (args, session) => {
          const count = integerAt(args, 3)
          if (count < 0n) throw new CommandError('ERR Invalid slot or number of keys')
          return readKeys(session, slotAt(args, 2), (keys) => firstOf(keys, count))
        },
      },
    ],
    ['stale'],
  ),
  {
    name: 'asking',
    arity: 1,
    keys: [0, 0, 0],
    flags: ['fast'],
    needs: 'read',
    // A no-op, because slots never migrate between nodes.
    step: () => ({ kind: 'answer', reply: (writer) => writer.simple('OK') }),
  },
]

/** Creates a subcommand that lists the members. */
function map(
  name: string,
  text: string,
  write: (writer: ReplyWriter, nodes: ClusterNodes, session: Session) => void,
  more: readonly string[] = [],
): Subcommand {
  const reply = (session: Session, view: ClusterView) => (writer: ReplyWriter) => {
    if (session.host.isLoading) return writer.error(LOADING)
    const nodes = clusterNodes(session, view)
    if (nodes === null) writer.error('CLUSTERDOWN this node is not a member of a cluster yet')
    else write(writer, nodes, session)
  }
  const run = async (session: Session): Promise<(writer: ReplyWriter) => void> => {
    await waitForAnnouncements(session)
    return reply(session, await membersNow(session.host))
  }
  return {
    name,
    arity: 2,
    help: ['', text, ...more],
    step(_args, session) {
      const status = session.host.status()
      // A leader that knows every member's address can reply immediately.
      if (status.role !== 'leader' || !haveAnnounced(status)) return { kind: 'call', run: () => run(session) }
      return { kind: 'answer', reply: reply(session, clusterView(status)) }
    },
  }
}

/** Resolves when all members have announced their addresses, or after a short wait. */
async function waitForAnnouncements({ host }: Session): Promise<void> {
  const end = host.now() + ANNOUNCEMENT_MS
  while (!haveAnnounced(host.status()) && host.now() < end) await wait(POLL_MS)
}

function writeSlots(writer: ReplyWriter, { owner, others }: ClusterNodes): void {
  const nodes = [owner, ...others.filter(({ isUp }) => isUp)]
  writer.array(1)
  writer.array(2 + nodes.length)
  writer.integer(0)
  writer.integer(SLOTS - 1)
  for (const { host, port, name } of nodes) {
    writer.array(4)
    writer.string(host)
    writer.integer(port)
    writer.string(name)
    // Additional endpoints of the node: none.
    writer.map(0)
  }
}

function writeShards(writer: ReplyWriter, { owner, others }: ClusterNodes, { isEncrypted }: Session): void {
  writer.array(1)
  writer.map(2)
  writer.string('slots')
  writer.array(2)
  writer.integer(0)
  writer.integer(SLOTS - 1)
  writer.string('nodes')
  writer.array(1 + others.length)
  for (const node of [owner, ...others]) {
    const fields = {
      id: node.name,
      [isEncrypted ? 'tls-port' : 'port']: node.port,
      ip: node.host,
      endpoint: node.host,
      role: node === owner ? 'master' : 'replica',
      'replication-offset': node.offset,
      health: node.isUp ? 'online' : 'failed',
    }
    writer.map(Object.keys(fields).length)
    for (const [name, value] of Object.entries(fields)) {
      writer.string(name)
      if (typeof value === 'number') writer.integer(value)
      else writer.string(value)
    }
  }
}

function writeNodes(writer: ReplyWriter, { owner, others }: ClusterNodes, { host }: Session): void {
  const { currentTerm } = host.status()
  const line = (node: ClusterNode): string => {
    const role = node === owner ? 'master' : 'slave'
    const flags = [...(node.isSelf ? ['myself'] : []), role, ...(node.isUp ? [] : ['fail'])]
    const address = `${node.host}:${node.port}@${node.raftPort}`
    const link = node.isUp ? 'connected' : 'disconnected'
    const [master, slots] = node === owner ? ['-', [`0-${SLOTS - 1}`]] : [owner.name, []]
    return `${[node.name, address, flags.join(','), master, 0, 0, currentTerm, link, ...slots].join(' ')}\n`
  }
  writer.verbatim([owner, ...others].map(line).join(''))
}

function infoText(session: Session): string {
  const { quorumOk, currentTerm, leader } = session.host.status()
  const isOk = !session.host.isLoading && quorumOk && leader !== null
  const nodes = clusterNodes(session, clusterView(session.host.status()))
  const lines = {
    cluster_state: isOk ? 'ok' : 'fail',
    cluster_slots_assigned: nodes === null ? 0 : SLOTS,
    cluster_slots_ok: isOk ? SLOTS : 0,
    cluster_slots_pfail: 0,
    cluster_slots_fail: isOk || nodes === null ? 0 : SLOTS,
    cluster_known_nodes: nodes === null ? 0 : 1 + nodes.others.length,
    cluster_size: nodes === null ? 0 : 1,
    cluster_current_epoch: currentTerm,
    cluster_my_epoch: currentTerm,
  }
  return Object.entries(lines)
    .map(([name, value]) => `${name}:${value}\r\n`)
    .join('')
}

function slotAt(args: Arguments, at: number): number {
  const slot = integerAt(args, at)
  if (slot < 0n || slot >= BigInt(SLOTS)) throw new CommandError('ERR Invalid slot')
  return Number(slot)
}

function readKeys(
  { database }: Session,
  slot: number,
  answer: (keys: Iterable<ByteString>) => number | readonly ByteString[],
): ReadStep {
  return { kind: 'read', query: (state) => answer(keysIn(state.database(database), slot)), reply: writeValue }
}

function* keysIn(database: Database, slot: number): Iterable<ByteString> {
  for (let part = 0; part < PARTS; part++) {
    for (const [key] of database.part(part)) if (hashSlot(key) === slot) yield key
  }
}

function firstOf(keys: Iterable<ByteString>, count: bigint): readonly ByteString[] {
  const first: ByteString[] = []
  if (count === 0n) return first
  for (const key of keys) if (first.push(key) >= count) break
  return first
}
