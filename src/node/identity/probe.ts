// Asks the transport who is at an address. This is the node's only caller of `whoIsAt` and `answersAt`, and the only
// place that interprets their errors. A probe exchanges hellos, so it also refreshes the peer's hello in `PeerTable`.
import type { NodeId } from '../../core/types.js'
import { isRaftError, textOf } from '../../base/errors.js'
import type { Transport } from '../../interfaces/transport.js'
import { logTransportError, type TransportOwner } from '../platform/transport-errors.js'

/** What a probe found at one address. */
export type ProbeOutcome =
  /** A node answered, and each side accepted the other's hello. */
  | { readonly type: 'node'; readonly address: string; readonly id: NodeId }
  /**
   * `absent`: the name doesn't exist, or nothing listens there. `refused`: one side refused the other's handshake.
   * `unknown`: a node may be there, as after a timeout, or the transport can't probe.
   */
  | { readonly type: 'absent' | 'refused' | 'unknown'; readonly address: string; readonly reason: string }

export interface ProbeTarget {
  readonly address: string
  /**
   * If set, the probe only checks whether the node with this id responds. The outcome `absent` then means that it
   * didn't respond, for whatever reason, and is no evidence that the address is unused (H49).
   */
  readonly expectedId?: NodeId
}

/**
 * Node.js error codes that don't show whether a node exists at the address. A custom transport may pass them on.
 * ECONNREFUSED is included only for a DNS query, where it means that the DNS server is down.
 */
const INCONCLUSIVE =
  /\b(EAI_AGAIN|EAI_FAIL|ESERVFAIL|EREFUSED|query\w+ ECONNREFUSED|ETIMEOUT|ETIMEDOUT|EHOSTUNREACH|ENETUNREACH|ENETDOWN)\b/

/**
 * Probes an address. Never throws or rejects, and may be called from inside a callback of the transport.
 * @param owner - logs an error of `answersAt`
 */
export async function probe(
  transport: Pick<Transport, 'whoIsAt' | 'answersAt'>,
  { address, expectedId: id }: ProbeTarget,
  owner?: TransportOwner,
): Promise<ProbeOutcome> {
  // Yield first, because the transport must never be called from inside one of its own callbacks (H99).
  await Promise.resolve()
  try {
    if (id === undefined && transport.whoIsAt !== undefined) {
      return { type: 'node', address, id: await transport.whoIsAt(address) }
    }
    if (id !== undefined && transport.answersAt !== undefined) {
      const responds = await transport.answersAt(id, address)
      return responds ? { type: 'node', address, id } : { type: 'absent', address, reason: `'${id}' does not respond` }
    }
    return { type: 'unknown', address, reason: "the transport can't probe addresses" }
  } catch (error) {
    // The transport contract doesn't allow `answersAt` to reject, so an error from it says nothing about the address.
    if (id !== undefined && owner !== undefined) logTransportError(owner, id, error)
    return { type: id === undefined ? classify(error) : 'unknown', address, reason: textOf(error) }
  }
}

/** Classifies an error of `whoIsAt`. */
function classify(error: unknown): 'absent' | 'refused' | 'unknown' {
  if (isRaftError(error)) return error.code === 'RAFT_IDENTITY' ? 'refused' : 'unknown'
  // The built-in transports throw a plain Error only if nothing is at the address. A custom transport may throw one for
  // any failure, and name the code only in its text.
  const code = (error as { readonly code?: unknown } | null | undefined)?.code
  const text = `${textOf(error)} ${typeof code === 'string' ? code : ''}`
  if (text.includes('RAFT_IDENTITY')) return 'refused'
  return INCONCLUSIVE.test(text) ? 'unknown' : 'absent'
}
