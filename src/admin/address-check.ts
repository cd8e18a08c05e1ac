// Checks from this node whether a member answers at its new address. The result is only a warning, because the member
// may not have moved yet.
import type { Member } from '../core/types.js'
import { unlessAborted } from '../base/abort-watch.js'
import type { LayerAccess } from '../node/layer-access.js'

/**
 * Resolves with a warning; undefined if the member answers, or this node can't tell.
 * @param deadline - ends the wait for an answer
 */
export async function addressWarning(
  { node, access }: { readonly node: Pick<Member, 'id'>; readonly access: Pick<LayerAccess, 'probe'> },
  { id, address }: Pick<Member, 'id' | 'address'>,
  deadline: AbortSignal,
): Promise<string | undefined> {
  // A node may be unable to reach its own address, as behind NAT, so there only another node's answer proves a mistake.
  const isOwn = id === node.id
  const probed = access.probe(isOwn ? { address } : { address, expectedId: id })
  const outcome = await unlessAborted(probed, deadline).catch(() => null)
  const advice = `Unless '${id}' is about to run there, correct the address with members update`
  if (outcome?.type === 'node' && outcome.id !== id) {
    return `'${outcome.id}' answers at ${address}, not '${id}'. ${advice}`
  }
  if (isOwn) return undefined
  if (outcome === null) return `the timeout passed before '${node.id}' had reached '${id}' at ${address}. ${advice}`
  return outcome.type === 'absent' ? `'${node.id}' can't reach '${id}' at ${address}. ${advice}` : undefined
}
