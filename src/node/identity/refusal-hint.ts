// The hint that goes with a refused hello. The refusing side sends no hello of its own, so without a hint the refused
// node would learn nothing but an error code. Hints go only to authenticated peers that announce support for them.
import { isNodeId } from '../../core/configuration.js'
import type { NodeId } from '../../core/types.js'
import { RaftError } from '../../base/errors.js'

/** A node of another cluster. */
export interface ForeignNode {
  readonly nodeId: NodeId
  readonly storeId: string
  /** The foreign cluster's unique id (nonce), which was chosen when it was created. */
  readonly nonce: string
  /** Whether the foreign cluster has the same id as this node's, so that the two compete for the same clients. */
  readonly hasSameClusterId: boolean
  readonly isDiskless: boolean
}

export type RefusalHint =
  /** Tells a member that has lost its store where to ask to be added again. Only the leader can act on the loss. */
  | { readonly type: 'join'; readonly address: string }
  /** Tells a node of another cluster which node refused it. */
  | ({ readonly type: 'otherCluster'; readonly hasLeader: boolean } & ForeignNode)

/** Maximum size of a hint. Together with the error code, it must fit in a frame no larger than a hello. */
const MAX_HINT_BYTES = 448
/** Printable ASCII, because hints are written to logs. */
const PRINTABLE = /^[ -~]*$/

/** Why a hello was refused. Covers only the causes that reveal another cluster, lost data or a node id in use. */
export type RefusalCause = 'otherCluster' | 'lostStore' | 'lostData' | 'idTaken'

/** A RAFT_IDENTITY error for a hello. The transport passes its `hint`, if any, to the refused node. */
export class HelloRefusal extends RaftError {
  readonly why: RefusalCause
  hint: string | undefined

  constructor(why: RefusalCause, message: string) {
    super('RAFT_IDENTITY', message)
    this.why = why
  }
}

/** Encodes a hint. Returns undefined if it is too long or not ASCII, because the peer would discard it. */
export function encodeHint(hint: RefusalHint): string | undefined {
  const text = JSON.stringify(hint)
  return text.length <= MAX_HINT_BYTES && PRINTABLE.test(text) ? text : undefined
}

/** Returns null for a malformed hint, or for a type that only a later release knows. */
export function decodeHint(text: string): RefusalHint | null {
  const { type, address, nodeId, storeId, nonce, hasSameClusterId, isDiskless, hasLeader } = fieldsOf(text)
  if (type === 'join') return isText(address) ? { type, address } : null
  if (type !== 'otherCluster' || !isText(nodeId) || !isNodeId(nodeId) || !isText(storeId) || !isText(nonce)) return null
  return {
    type,
    nodeId,
    storeId,
    nonce,
    hasSameClusterId: hasSameClusterId === true,
    isDiskless: isDiskless === true,
    hasLeader: hasLeader === true,
  }
}

function fieldsOf(text: string): Readonly<Record<string, unknown>> {
  try {
    return text.length > MAX_HINT_BYTES ? {} : { ...(JSON.parse(text) as object) }
  } catch {
    return {}
  }
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && PRINTABLE.test(value)
}
