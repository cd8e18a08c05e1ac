// Asks the other members for their status, as atlasctl does: over HTTP, signed if there are passwords.
import type { Member, RaftStatus } from 'helios-raft'
import { addressOf } from '../config/values.js'
import type { NodeClient } from '../doors/node-client.js'
import { addressesOf } from '../node/addresses.js'

interface Question {
  readonly members: readonly Member[]
  readonly signal: AbortSignal
}

/** A promise for each member that has announced an HTTP address. It rejects if the member doesn't answer. */
export function otherStatuses(client: NodeClient): (question: Question) => readonly Promise<RaftStatus>[] {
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
  // The page validates it before use.
  return JSON.parse(text) as RaftStatus
}
