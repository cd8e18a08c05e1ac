// Builds the command that starts a node from a directory that atlasctl has restored or recovered. As in the guides, it
// runs from the repository clone and enables HTTP, so that other nodes can join.
import type { RestoreCommand } from '../config/backup-options.js'
import { raftDirectoryIn } from '../config/store.js'
import { addressOf, isLoopback } from '../config/values.js'

const HTTP = '127.0.0.1:8080'

/** Returns the command, quoted so that it can be pasted into a shell. */
export function startLine({
  dataDirectory,
  raftDirectory,
  nodeId,
  raft,
}: Pick<RestoreCommand, 'dataDirectory' | 'raftDirectory' | 'nodeId' | 'raft'>): string {
  const words = ['npx helios-atlasd', `--data-dir ${quoted(dataDirectory)}`]
  if (raftDirectory !== raftDirectoryIn(dataDirectory)) words.push(`--raft-data-dir ${quoted(raftDirectory)}`)
  words.push(`--raft-node-id ${nodeId}`, `--raft-addr ${raft}`)
  // A server with an unencrypted, non-loopback Raft address refuses to start without --insecure.
  if (!isLoopback(addressOf(raft, '--raft-addr'))) words.push('--insecure')
  return [...words, `--http ${HTTP}`].join(' ')
}

function quoted(path: string): string {
  if (/^[\w@%+=:,./-]+$/.test(path)) return path
  // cmd.exe takes single quotes for a part of the path. A final backslash would escape the closing quote.
  if (process.platform === 'win32') return `"${path.replace(/\\+$/, '$&$&')}"`
  return `'${path.replaceAll("'", "'\\''")}'`
}
