// TIME and ROLE: this node's clock and its replication role.
import { endpointOf } from '../node/addresses.js'
import type { CommandSpec } from './command-spec.js'
import type { ReplyWriter } from './reply-writer.js'
import type { RespHost } from './session.js'

export const SERVER_COMMANDS: readonly CommandSpec[] = [
  {
    name: 'time',
    arity: 1,
    keys: [0, 0, 0],
    flags: ['loading', 'stale', 'fast'],
    needs: 'read',
    step: () => ({ kind: 'answer', reply: writeTime }),
  },
  {
    name: 'role',
    arity: 1,
    keys: [0, 0, 0],
    flags: ['noscript', 'loading', 'stale', 'fast'],
    needs: 'read',
    step: (_args, { host }) => ({ kind: 'answer', reply: (writer) => writeRole(writer, host) }),
  },
]

/** Writes the Unix time as whole seconds and microseconds. */
function writeTime(writer: ReplyWriter): void {
  const ms = Date.now()
  writer.array(2)
  writer.string(String(Math.floor(ms / 1000)))
  writer.string(String((ms % 1000) * 1000))
}

/** Writes the ROLE reply. Replication offsets are log indexes. */
function writeRole(writer: ReplyWriter, host: RespHost): void {
  const { role, lastIndex, lastApplied, quorumOk, leader, peers, configuration } = host.status()
  if (role !== 'leader') {
    const endpoint = endpointOf(leader)
    writer.array(5)
    writer.string('slave')
    writer.string(endpoint?.host ?? '')
    writer.integer(endpoint?.port ?? 0)
    writer.string(quorumOk ? 'connected' : 'connect')
    writer.integer(lastApplied)
    return
  }
  const replicas = peers.flatMap(({ id, state, matchIndex }) => {
    const endpoint = endpointOf(configuration.members.find((member) => member.id === id))
    return endpoint === null || state !== 'replicate'
      ? []
      : [[endpoint.host, String(endpoint.port), String(matchIndex)]]
  })
  writer.array(3)
  writer.string('master')
  writer.integer(lastIndex)
  writer.array(replicas.length)
  for (const fields of replicas) {
    writer.array(fields.length)
    for (const field of fields) writer.string(field)
  }
}
