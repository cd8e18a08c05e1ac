// Refuses a runtime that is known to corrupt data. `engines` isn't enough, because npm only warns about it.
import { RaftError } from '../../base/errors.js'

/**
 * In Node.js 22.7.0, `Buffer.from` and `Buffer.write` produce Latin-1 instead of UTF-8 once V8 has optimized the call.
 * Dependencies and the application's codecs and snapshots use them too, so the library can't avoid them.
 * @throws RaftError RAFT_VERSION
 */
export function checkRuntime(): void {
  const versions = globalThis.process?.versions
  // Bun and Deno report a Node.js version, but have their own Buffer.
  if (versions?.node !== '22.7.0' || 'bun' in versions || 'deno' in versions) return
  throw new RaftError(
    'RAFT_VERSION',
    'Node.js 22.7.0 corrupts accented text when it encodes UTF-8: use 22.8.0 or later',
  )
}
