// helios-raft/admin: the routes through which the `helios-raft` program operates a running node, for any HTTP server.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { layerAccess } from '../node/layer-access.js'
import { isForeignNode, OTHER_BUILD_ADVICE } from '../node/other-build.js'
import type { AnyRaftNode } from '../node/raft-node.js'
import { checkGivenKeys, isOptions, refuse } from '../base/option-checks.js'
import { AdminHandler } from './handler.js'
import type { AdminCluster } from './routes.js'
import { tokensOf } from './tokens.js'

export type { AdminCluster }

/**
 * Tokens, one for each line: as text, as its bytes, or as the path of a file, which is read for each request. A line
 * that begins with `#` is a comment.
 */
export type AdminToken = string | Uint8Array | { readonly file: string }

/** Options of `adminHandler`. */
export interface AdminOptions {
  /**
   * The tokens that callers may present, each of at least 16 printable ASCII characters. A token gives full control of
   * the cluster, and all its data. Never reuse the transport's secret.
   */
  token: AdminToken | readonly AdminToken[]
}

/** A request of node:http, Express or Fastify. */
export type AdminRequest = (IncomingMessage | { readonly raw: IncomingMessage }) & { readonly body?: unknown }

/** A response of node:http or Express, or a reply of Fastify. */
export type AdminResponse = ServerResponse | { readonly raw: ServerResponse; hijack(): unknown }

/**
 * Creates a request handler for the commands of `helios-raft`, which show the status, change the members, transfer
 * leadership, and take snapshots and backups. It works with node:http, Express and Fastify, under any path. Every
 * request needs a token, and every call but `status` is logged with the caller's address. Beyond loopback, serve it
 * over HTTPS.
 *
 * Send the header `Authorization: Bearer TOKEN`. These are the routes, with the fields of their JSON bodies:
 *
 * - `GET status` answers with the node's status; with `openCluster`, also with `excluded`.
 * - `POST members/add` takes `id` and `address`, and optionally `suffrage`, `metadata` and `force`. Like all routes under
 *   `members`, it answers with the configuration.
 * - `POST members/update` takes `id`, and `address` or `metadata`. It adds a `warning` if the member doesn't answer there.
 * - `POST members/remove`, `members/promote` and `members/demote` take `id`, and optionally `force`.
 * - `POST members/exclude` and `members/readmit` take `id`.
 * - `POST transfer-leader` optionally takes `to`, and answers with `leader`.
 * - `POST snapshot` optionally takes `compact`, and answers with `id`, `index`, `term` and the log's `firstIndex`.
 * - `POST backup` streams one backup at a time. If it fails midway, the connection breaks.
 *
 * A body may have 64 KiB, and take 5 s to arrive. Its `timeoutMs` works like `--timeout`, up to a day. A call ends when
 * its caller disconnects, but may have taken effect.
 *
 * A failure answers with `{ error: { message, outcome } }`. An error of the node also has `code`, `retryable` and
 * `leader`. The status is 400 for bad input, 401 for a wrong token, 404 for an unknown id, 409 for a conflict, 429 for
 * overload, 503 without a leader, 504 for a timeout, and 507 for a full disk.
 *
 * The header `Helios-Node` names the node that answers. A request whose `Helios-Node` names another node gets 421, so
 * that a load balancer can't misdirect a call.
 * @param source - a node, or the object that `openCluster` returns, whose members can only be excluded and readmitted
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function adminHandler(
  source: AnyRaftNode | AdminCluster,
  options: AdminOptions,
): (request: AdminRequest, response: AdminResponse) => Promise<void> {
  const cluster = isOptions(source) && 'exclude' in source ? source : null
  const node = cluster?.node ?? (source as AnyRaftNode)
  const access = layerAccess.get(node)
  if (access === undefined) {
    refuse(
      `adminHandler takes a RaftNode or openCluster's object${isForeignNode(node) ? `. ${OTHER_BUILD_ADVICE}` : ''}`,
    )
  }
  // Checked first, because the usual error would show a token that was passed in place of the options.
  if (!isOptions(options)) refuse('adminHandler needs { token } as its second argument')
  checkGivenKeys(options, ['token'], 'option of adminHandler')
  const sources = [options.token].flat()
  const tokens = (): readonly string[] => sources.flatMap((each) => tokensOf(each, 'the admin token'))
  if (tokens().length === 0) refuse('the admin token is an empty list: give at least one')
  const handler = new AdminHandler({ node, access, cluster }, tokens)
  return (request, response) => {
    if ('hijack' in response) response.hijack()
    return handler.handle(rawOf(request), rawOf(response), request.body)
  }
}

/** Unwraps an object of Fastify. */
function rawOf<Raw extends object>(given: Raw | { readonly raw: Raw }): Raw {
  return 'raw' in given ? given.raw : given
}
