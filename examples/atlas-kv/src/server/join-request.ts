// Asks a member of a running cluster to add this node, over HTTP or RESP, whichever the address serves. The request is
// signed if the cluster has passwords. It is idempotent: an existing member is simply confirmed.
import type { SigningKey } from '../access/access.js'
import type { Address } from '../config/values.js'
import { jsonIn, NodeClient } from '../net/node-client.js'
import { isPlainServer, isTlsOnly, tlsReason, type Trust } from '../net/outbound.js'
import { errorText } from '../log/error-text.js'
import type { NodeAddresses } from '../node/addresses.js'
import { requestOverResp, joinRequest } from '../resp/signed-requests.js'

const PASSWORD_MISSING =
  'the cluster has a password, and this node has none: start it with --requirepass-file FILE, as the others'
const TLS_MISSING = 'it takes TLS only: start this node with --tls-cert, --tls-key and --tls-ca, as the others'

/** The joining node. */
export interface Joiner {
  readonly id: string
  /** Raft address of the joining node, as `host:port`. */
  readonly address: string
  readonly addresses: NodeAddresses
  /** The TLS settings for the request; null for none. @defaultValue null */
  readonly trust?: ((port: 'http' | 'resp') => Trust | null) | undefined
  /** Returns the signing key, or null if there is no password. @defaultValue null */
  readonly key?: (() => Promise<SigningKey | null>) | undefined
}

/**
 * Resolves once the joiner's id is a member. Rejects with the member's error or a connection error.
 * @returns `member` if the node may already have been a member; RESP doesn't distinguish the two cases
 */
export async function requestJoin(member: Address, joiner: Joiner, signal: AbortSignal): Promise<'added' | 'member'> {
  try {
    return await askOverHttp(member, joiner, signal)
  } catch (error) {
    // Fall back to RESP if the response was not HTTP, or if the port is plaintext and only HTTP is configured for TLS.
    const isHttp = !codeOf(error).startsWith('HPE_') && !(isPlainServer(error) && joiner.trust?.('resp') === null)
    if (isHttp) throw error
  }
  const asker = { trust: joiner.trust?.('resp') ?? null, key: (await joiner.key?.()) ?? null, signal }
  await requestOverResp({ address: member, id: null }, joinRequest(joiner), asker).catch((error: unknown) => {
    if (isTlsOnly(errorText(error))) throw new Error(TLS_MISSING)
    throw errorText(error).startsWith('NOAUTH') ? new Error(PASSWORD_MISSING) : error
  })
  return 'member'
}

async function askOverHttp(member: Address, joiner: Joiner, signal: AbortSignal): Promise<'added' | 'member'> {
  const { id, address, addresses, trust = () => null, key = async () => null } = joiner
  const body = { id, address, metadata: addresses }
  const request = { method: 'POST', path: '/admin/nodes', body, signal }
  const { status, text } = await new NodeClient({ trust: () => trust('http'), key }).ask(
    { address: member, id: null },
    request,
  )
  if (isTlsOnly(text)) throw new Error(TLS_MISSING)
  const answer = jsonIn(text)
  if (typeof answer !== 'object' || answer === null || Array.isArray(answer)) {
    throw new Error(`what answers there is not Atlas KV (HTTP ${status})`)
  }
  if (status === 201) return 'added'
  if (status === 200) return 'member'
  if (status === 401 && (await key()) === null) throw new Error(PASSWORD_MISSING)
  const { error } = answer as { readonly error?: { readonly message?: unknown } }
  throw new Error(`HTTP ${status}: ${String(error?.message ?? 'no reason given')}`)
}

/** Describes a failed join request for the log. */
export function joinFailure(error: unknown): string {
  const code = codeOf(error)
  // A Raft port closes connections that don't start with the Raft handshake.
  if (code === 'UND_ERR_SOCKET' || code === 'ECONNRESET') {
    return `it closed the connection (${code}): name the HTTP or RESP port of a member, not its Raft port`
  }
  const reason = tlsReason(error)
  if (reason !== null) return reason
  if (code !== '') return `no answer (${code})`
  return errorText(error)
}

/** Returns the system error code, or an empty string. */
function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : ''
}
