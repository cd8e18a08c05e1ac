// The members of a cluster whose nodes have no HTTP, from RAFT STATUS and RAFT NODES of one of them.
import { StartError } from '../config/usage-error.js'
import { type Address, formatAddress } from '../config/values.js'
import { type AdminClient, LOOK_MS, type MemberRow, type NodesAnswer, SILENT } from './admin-client.js'
import { askForNodes } from './node-answer.js'

/**
 * Over HTTP; over RESP if the address turns out to speak that, or if nobody listens there and `resp` is given. Throws StartError.
 * @param resp - where Redis clients reach the same node
 */
export async function askForNodesAnyhow(client: AdminClient, resp?: Address): Promise<NodesAnswer> {
  try {
    return await askForNodes(client)
  } catch (error) {
    const cause = error instanceof Error ? error.cause : null
    const code = cause instanceof Error && 'code' in cause ? String(cause.code) : ''
    // The HTTP parser rejects anything that isn't HTTP.
    const address = code.startsWith('HPE_') ? client.node : code === 'ECONNREFUSED' ? resp : undefined
    if (address === undefined) throw error
    const answer = await nodesOverResp(client, address)
    if (typeof answer !== 'string') return answer
    throw answer === SILENT ? error : new StartError(`${formatAddress(address)} ${answer}`)
  }
}

/** Or what the node does instead of answering. */
async function nodesOverResp(client: AdminClient, address: Address): Promise<NodesAnswer | string> {
  const target = { id: null, address }
  const status = await client.glanceOverResp(target, LOOK_MS)
  if (typeof status === 'string') return status
  const listed = await client.membersOverResp(target, LOOK_MS)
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

/** Of a line of RAFT NODES. An empty field is one that the node doesn't know. */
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
