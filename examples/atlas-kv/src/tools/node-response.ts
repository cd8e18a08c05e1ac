// Distinguishes an Atlas KV node's responses from those of another server, which may return 200 for everything.
import { StartError } from '../config/usage-error.js'
import type { AdminClient, AdminRequest, NodesResponse } from './admin-client.js'

type AskOptions = Pick<AdminRequest, 'body' | 'signal'>
type Fields = Readonly<Record<string, unknown>>

/** A request, and the field that a node's response to it always includes. */
export interface Expected {
  readonly method: string
  readonly path: string
  readonly field: string
}

/** Sends the request and returns the response. Throws StartError on failure, or if the expected field is missing. */
export async function askFor(
  client: AdminClient,
  { method, path, field }: Expected,
  options: AskOptions = {},
): Promise<Fields> {
  const answer = await client.ask({ method, path, ...options })
  if (isFields(answer) && field in answer) return answer
  throw stranger(client, field)
}

/** Returns the node's view of the members. Throws StartError. */
export async function askForNodes(client: AdminClient, options: AskOptions = {}): Promise<NodesResponse> {
  const answer = await askFor(client, { method: 'GET', path: '/admin/nodes', field: 'nodes' }, options)
  const { nodes } = answer
  if (Array.isArray(nodes) && nodes.every(isMember)) return answer as unknown as NodesResponse
  throw stranger(client, 'nodes')
}

function isMember(value: unknown): boolean {
  if (!isFields(value)) return false
  const { id, address, suffrage, http, resp } = value
  const isText = [id, address, suffrage].every((field) => typeof field === 'string')
  return isText && [http, resp].every((field) => field === null || typeof field === 'string')
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null
}

function stranger({ address }: AdminClient, field: string): StartError {
  return new StartError(
    `what answers at ${address} is not an Atlas KV node: its answer lacks "${field}"; name the HTTP port of a node with --addr`,
  )
}
