// Validates the cluster passed to a store or an adapter. The usual mistake is a forgotten `await`.
import { isForeignNode, OTHER_BUILD_ADVICE } from '../../node/other-build.js'
import { isOptions, refuse, show } from '../../base/option-checks.js'
import type { Cluster } from '../types.js'

/**
 * @param methods - the cluster methods that the caller needs
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function checkCluster(caller: string, given: unknown, methods: readonly (keyof Cluster)[]): void {
  const isCluster = isOptions(given) && methods.every((name) => typeof (given as Cluster)[name] === 'function')
  if (!isCluster) refuseCluster(caller, given)
}

/** @throws RaftError RAFT_INVALID_OPTION */
export function refuseCluster(caller: string, given: unknown): never {
  const advice = isForeignNode((given as Partial<Cluster> | null)?.node) ? `. ${OTHER_BUILD_ADVICE}` : ''
  return refuse(`the first argument of ${caller} is ${show(given)}: use what \`await openCluster(…)\` gives${advice}`)
}
