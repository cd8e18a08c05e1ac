// Node options that skip bootstrap: the log starts right after a configuration with the given voters. For tests that
// are not about bootstrap; those that are bootstrap a real cluster.
import { bootstrapConfiguration } from '../../src/core/configuration.js'
import { INTERNALS } from '../../src/node/runtime/internals.js'

/** Returns options to spread into a node's options. Member `a` gets the address `a:1`. */
export function preBootstrapped(...ids: readonly string[]): object {
  return {
    [INTERNALS]: { initialConfiguration: bootstrapConfiguration(ids.map((id) => ({ id, address: `${id}:1` }))) },
  }
}
