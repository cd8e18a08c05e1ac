// Refuses the releases of Node.js on which a node would misbehave silently. `engines` isn't enough, because npm only
// warns about it.
import { RaftError } from '../../base/errors.js'

const FAULTS: Readonly<Record<string, string>> = {
  // It lacks `process.getBuiltinModule`, so a callback would see the `AsyncLocalStorage` of an unrelated request.
  '22.2.0': "would run a request's callbacks in the async context of another",
  // `Buffer.from` and `Buffer.write` produce Latin-1 instead of UTF-8 once V8 has optimized the call. Dependencies and
  // the application's codecs and snapshots use them too, so the library can't avoid them.
  '22.7.0': 'corrupts accented text when it encodes UTF-8',
}

/** @throws RaftError RAFT_VERSION on Node.js 22.2.0 and 22.7.0 */
export function checkRuntime(): void {
  const versions = globalThis.process?.versions
  // Bun and Deno report a Node.js version, but don't share its faults.
  if (versions === undefined || 'bun' in versions || 'deno' in versions) return
  const fault = FAULTS[versions.node]
  if (fault === undefined) return
  throw new RaftError('RAFT_VERSION', `Node.js ${versions.node} ${fault}: use 22.8.0 or later`)
}
