// One request to a member of a running cluster to add this node, over HTTP or RESP, whichever the address speaks. Where the
// cluster has passwords it is signed. Asking twice does no harm: a member is told that it is one.
import type { SigningKey } from '../access/access.js'
import type { Address } from '../config/values.js'
import { jsonIn, NodeClient } from '../doors/node-client.js'
import { isPlainServer, isTlsOnly, tlsReason, type Trust } from '../doors/outbound.js'
import { errorText } from '../log/error-text.js'
import type { NodeAddresses } from '../node/addresses.js'
import { askOverResp, joinQuestion } from '../resp/signed-requests.js'

const PASSWORD_MISSING =
  'the cluster has a password, and this node has none: start it with --requirepass-file FILE, as the others'
const TLS_MISSING = 'it takes TLS only: start this node with --tls-cert, --tls-key and --tls-ca, as the others'

/** The node that asks. */
export interface Joiner {
  readonly id: string
  /** Where the members dial it, `host:port`. */
  readonly address: string
  readonly addresses: NodeAddresses
  /** The TLS settings for the request; null for none. @defaultValue null */
  readonly trust?: ((port: 'http' | 'resp') => Trust | null) | undefined
  /** What it signs with; null without a password. @defaultValue null */
  readonly key?: (() => Promise<SigningKey | null>) | undefined
}

/**
 * Resolves when its id belongs to a member. Rejects with what the member said, or why it could not be asked.
 * @returns `member` when it may have been a member before; RESP doesn't tell
 */
export async function requestJoin(member: Address, joiner: Joiner, signal: AbortSignal): Promise<'added' | 'member'> {
  try {
    return await askOverHttp(member, joiner, signal)
  } catch (error) {
    // The parser complains: the answer was not HTTP. Or only the port for HTTP has TLS.
    const isHttp = !codeOf(error).startsWith('HPE_') && !(isPlainServer(error) && joiner.trust?.('resp') === null)
    if (isHttp) throw error
  }
  const asker = { trust: joiner.trust?.('resp') ?? null, key: (await joiner.key?.()) ?? null, signal }
  await askOverResp({ address: member, id: null }, joinQuestion(joiner), asker).catch((error: unknown) => {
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
  if (typeof answer !== 'object' || answer === null || Array.isArray(answer))
    throw new Error(`what answers there is not Atlas KV (HTTP ${status})`)
  if (status === 201) return 'added'
  if (status === 200) return 'member'
  if (status === 401 && (await key()) === null) throw new Error(PASSWORD_MISSING)
  const { error } = answer as { readonly error?: { readonly message?: unknown } }
  throw new Error(`HTTP ${status}: ${String(error?.message ?? 'no reason given')}`)
}

/** In words, for a log line. */
export function joinFailure(error: unknown): string {
  const code = codeOf(error)
  // A Raft port closes a connection that doesn't begin with Raft's hello.
  if (code === 'UND_ERR_SOCKET' || code === 'ECONNRESET')
    return `it closed the connection (${code}): name the HTTP or RESP port of a member, not its Raft port`
  const reason = tlsReason(error)
  if (reason !== null) return reason
  if (code !== '') return `no answer (${code})`
  return errorText(error)
}

/** The system's code. */
function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : ''
}
