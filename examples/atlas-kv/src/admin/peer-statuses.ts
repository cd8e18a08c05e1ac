// Fetches the status of the other members as atlasctl does: over HTTP, with signed requests if passwords are
// configured.
import type { Member, RaftStatus } from 'helios-raft'
import { addressOf } from '../config/values.js'
import type { NodeClient } from '../net/node-client.js'
import { addressesOf } from '../node/addresses.js'

interface StatusQuery {
  readonly members: readonly Member[]
  readonly signal: AbortSignal
}

/**
 * Returns a function that yields one status promise per member with an advertised HTTP address. A promise rejects if
 * its member does not respond.
 */
export function peerStatuses(client: NodeClient): (question: StatusQuery) => readonly Promise<RaftStatus>[] {
  return ({ members, signal }) =>
    members.flatMap((member) => {
      const { http } = addressesOf(member)
      return http === '' ? [] : statusOf(client, { id: member.id, http, signal })
    })
}

async function statusOf(
  client: NodeClient,
  { id, http, signal }: { readonly id: string; readonly http: string; readonly signal: AbortSignal },
): Promise<RaftStatus> {
  const target = { address: addressOf(http, 'the address of a member'), id }
  const { status, text } = await client.ask(target, { method: 'GET', path: '/admin/status', signal })
  if (status !== 200) throw new Error(`${id} answered with HTTP ${status}`)
  // The status page validates the response before using it.
  return JSON.parse(text) as RaftStatus
}
