// Builds the member list for a cluster without HTTP ports, from one node's RAFT STATUS and RAFT NODES.
import { StartError } from '../config/usage-error.js'
import { type Address, formatAddress } from '../config/values.js'
import { type AdminClient, STATUS_TIMEOUT_MS, type MemberRow, type NodesResponse, NO_RESPONSE } from './admin-client.js'
import { askForNodes } from './node-response.js'

/**
 * Fetches the member list over HTTP. Falls back to RESP if the address turns out to be a RESP port, or if the
 * connection is refused and `resp` is given. Throws StartError.
 * @param resp - the same node's RESP address
 */
export async function askForNodesWithFallback(client: AdminClient, resp?: Address): Promise<NodesResponse> {
  try {
    return await askForNodes(client)
  } catch (error) {
    const cause = error instanceof Error ? error.cause : null
    const code = cause instanceof Error && 'code' in cause ? String(cause.code) : ''
    // The HTTP parser fails with an HPE_ code if the port isn't HTTP.
    const address = code.startsWith('HPE_') ? client.node : code === 'ECONNREFUSED' ? resp : undefined
    if (address === undefined) throw error
    const answer = await nodesOverResp(client, address)
    if (typeof answer !== 'string') return answer
    throw answer === NO_RESPONSE ? error : new StartError(`${formatAddress(address)} ${answer}`)
  }
}

/** Returns the member list, or a description of why the node didn't provide it. */
async function nodesOverResp(client: AdminClient, address: Address): Promise<NodesResponse | string> {
  const target = { id: null, address }
  const status = await client.glanceOverResp(target, STATUS_TIMEOUT_MS)
  if (typeof status === 'string') return status
  const listed = await client.membersOverResp(target, STATUS_TIMEOUT_MS)
  if ('problem' in listed) return listed.problem
  return {
    leader: status.get('raft_leader') || null,
    term: Number(status.get('raft_term')),
    commitIndex: Number(status.get('raft_commit_index')),
    seenBy: status.get('raft_node_id') ?? '',
    isJoint: status.get('raft_configuration') === 'joint',
    nodes: listed.text.split('\n').filter(Boolean).map(rowOf),
  }
}

/** Parses one line of RAFT NODES. An empty field means that the value is unknown. */
function rowOf(line: string): MemberRow {
  const fields = new Map(line.split(' ').map((field) => field.split('=') as [string, string]))
  const text = (name: string): string | null => fields.get(name) || null
  const number = (name: string): number | null => (text(name) === null ? null : Number(text(name)))
  return {
    id: text('id') ?? '',
    address: text('addr') ?? '',
    suffrage: text('suffrage') ?? '',
    change: text('change'),
    isLeader: text('leader') === '1',
    http: text('http'),
    resp: text('resp'),
    replication: text('replication'),
    lag: number('lag'),
    lastContactMs: number('last_contact_ms'),
  }
}
