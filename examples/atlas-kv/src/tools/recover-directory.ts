// `atlasctl recover`: after quorum loss, makes a stopped surviving node the only voter, or shows its state in a dry
// run. A thin wrapper around the library.
import { recoverCluster } from 'helios-raft'
import type { RecoverCommand } from '../config/recover-options.js'
import { StartError } from '../config/usage-error.js'
import { errorText } from '../log/error-text.js'
import { oneLine } from '../log/one-line.js'
import { existingStorage } from '../node/storage.js'
import { startLine } from './start-line.js'

/**
 * Recovers the directory. Throws StartError if it fails, in which case nothing was changed.
 * @returns the text to print
 */
export async function recoverDirectory(command: RecoverCommand): Promise<string> {
  const { raftDirectory, nodeId, raft, dryRun } = command
  const name = JSON.stringify(raftDirectory)
  const { logStore, snapshotStore } = await existingStorage(raftDirectory, '--data-dir')
  const member = { id: nodeId, address: raft }
  const found = await recoverCluster({ logStore, snapshotStore, member, dryRun }).catch((error: unknown) => {
    throw new StartError(`cannot recover ${name}: ${errorText(error)}`, { cause: error })
  })
  const { clusterId, lastIndex, lastTerm, snapshotIndex, previous } = found
  const members = previous.members.map(({ id }) => id).join(', ')
  const held = `last entry ${lastIndex} of term ${lastTerm}, snapshot ${snapshotIndex}`
  const kept = `${oneLine(`${raftDirectory}: cluster ${clusterId}, ${held}, members ${members}`)}\n`
  if (dryRun) {
    return `${kept}nothing was changed: recover the survivor with the highest term; if several have it, the one with the highest entry\n`
  }
  const others = 'recover on one machine only: wipe every other old member, and add it again with --raft-join'
  return `${kept}${nodeId} is the only voter now\n${others}\nstart it: ${startLine(command)}\n`
}
