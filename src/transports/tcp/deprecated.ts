// The former names of `helios-raft/tcp`. They are translated here, so the rest of the code knows only the current ones.
import { renameOptions } from '../../renamed-options.js'
import type { TcpCredentials } from './security/credential-options.js'

/**
 * Returns the credentials with the current names only.
 * @throws RaftError RAFT_INVALID_OPTION if an option is given under both names with different values
 */
export function currentCredentials({ tls, secret, insecure }: TcpCredentials): TcpCredentials {
  return { tls: renameOptions(tls, [{ from: 'withdrawn', to: 'revoked' }]), secret, insecure }
}
