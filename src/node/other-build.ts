// Recognizes objects that come from another build of the library. Its internals may differ, and the public API alone
// doesn't give the layers above the node their guarantees.
import { refuse } from '../base/option-checks.js'
import { layerAccess } from './layer-access.js'

/** Ends an error about such an object. */
export const OTHER_BUILD_ADVICE =
  'It seems to come from a second copy of helios-raft, of another build: install only one version, rebuild each bundle that contains it, and restart the process. If it is your own wrapper or proxy, pass the original instead'

/**
 * @param name - what the error calls the node, or the cluster that it belongs to
 * @throws RaftError RAFT_INVALID_OPTION if `node` is from another build
 */
export function checkBuild(name: string, node: unknown): void {
  if (isForeignNode(node)) refuse(`${name} can't be used. ${OTHER_BUILD_ADVICE}`)
}

/** Whether `node` looks like a RaftNode, but is not from this build. */
export function isForeignNode(node: unknown): boolean {
  return !layerAccess.has(node as object) && hasClassWith(node, 'openSession')
}

/**
 * Whether the class of `value` has the method. That is how an object of any build is told from an application's plain
 * object: builds share no classes, and minifiers rename them.
 */
export function hasClassWith(value: unknown, method: string): boolean {
  return method in Object(Object(value).constructor?.prototype)
}
