// Translates the deprecated API names of `helios-raft/tcp`, so that the rest of the code uses only the current ones.
import { renamedValue } from '../../base/renamed-options.js'

export const DEPRECATED_TLS_KEYS: readonly string[] = ['withdrawn']

/**
 * Returns `tls.revoked`, under whichever name it was given. It reads the caller's own object, so a list that was
 * assigned later takes effect when the credentials are reloaded.
 * @throws RaftError RAFT_INVALID_OPTION if it is given under both names with different values
 */
export function revokedOf(tls: object): unknown {
  return renamedValue(tls, { from: 'withdrawn', to: 'revoked' })
}
