// Finds out whether and how a `LevelState` can propose write commands through its node, without the application's help.
import { layerAccess, ORIGIN, type StateHost, type Subtree } from '../../node/layer-access.js'
import type { AnyRaftNode } from '../../node/raft-node.js'
import { isWriteCommand, writeCommand } from '../write-command.js'

/** Returns a host for a state; null if a wrapper or the node's codec could alter its commands. */
export function ownHostOf(node: AnyRaftNode, machine: object): StateHost | null {
  const path = pathTo(machine, layerAccess.get(node)?.stateMachine ?? {})
  if (path === null || !carriesWrites(node, path)) return null
  return { node, propose: async (command) => (await node.propose(addressed(command, path) as never)).result }
}

/**
 * Whether the node's codec preserves byte arrays. With a codec that doesn't, such as JSON, a write would log an entry
 * that stops every node.
 * @param path - the names of the parts that lead to the state
 */
export function carriesWrites(node: AnyRaftNode, path: readonly string[]): boolean {
  const codec = layerAccess.get(node)?.codec
  if (codec === undefined) return true
  try {
    const decoded = codec.decode(codec.encode(addressed(writeCommand([]), path)))
    return isWriteCommand(path.reduce((outer) => (outer as { readonly command: unknown }).command, decoded))
  } catch {
    return false
  }
}

function pathTo(machine: object, outer: Subtree['given']): readonly string[] | null {
  if (outer === machine) return []
  const origin = outer[ORIGIN]
  if (origin?.machine !== outer) return null
  for (const [name, { given }] of origin.parts ?? []) {
    const path = pathTo(machine, given)
    if (path !== null) return [name, ...path]
  }
  return null
}

function addressed(command: unknown, path: readonly string[]): unknown {
  return path.reduceRight((inner, part) => ({ part, command: inner }), command)
}
