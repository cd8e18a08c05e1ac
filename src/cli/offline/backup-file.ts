// Reads a backup file as a stream, which verifies it.
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { buffer } from 'node:stream/consumers'
import type { BackupHeader } from '../../codec/backup-format.js'
import type { Configuration, LogIndex, Term } from '../../core/types.js'
import { BackupReader } from '../../node/recovery/backup-reader.js'
import { hasCode } from '../../base/values.js'
import { CommandError, UsageError } from '../command.js'
import type { Terminal } from '../terminal.js'
import { type SnapshotParts, type StateVisitor, walkSnapshot } from './snapshot-parts.js'
import { dateText, membersText } from './summary.js'

const READ_BYTES = 256 * 1024
/** The first bytes, in hex, of gzip, zstd, xz, bzip2 and zip files. */
const COMPRESSED = /^(1f8b08|28b52ffd|fd377a58|425a68|504b0304)/
/** The first bytes of a snapshot file: 'HRSS'. */
const SNAPSHOT = /^48525353/

export interface BackupSummary extends SnapshotParts {
  readonly file: string
  readonly clusterId: string
  readonly index: LogIndex
  readonly term: Term
  /** The log time of the last entry. */
  readonly timestamp: number
  readonly configuration: Configuration
  readonly sizeBytes: number
}

/** Returns false for a directory. @throws CommandError if the path is missing, or can be read only once */
export async function isFile(path: string): Promise<boolean> {
  const found = await stat(path).catch((error: unknown) => {
    throw hasCode(error, 'ENOENT') ? new CommandError(`'${path}': there is no such file or directory`) : error
  })
  if (found.isFile() || found.isDirectory()) return found.isFile()
  throw new UsageError(`'${path}' is neither a file nor a directory: save a backup to a file first`)
}

/** Reads a whole backup. @throws UsageError; RaftError RAFT_CORRUPTION, RAFT_VERSION */
export async function readBackup(file: string, terminal: Terminal, onState?: StateVisitor): Promise<BackupSummary> {
  await refuseOtherFormat(file)
  return await summarizeBackup(bytesOf(file, 'reading the backup', terminal), file, onState)
}

/** Reads a whole backup from a stream. @throws RaftError RAFT_CORRUPTION, RAFT_VERSION; what the stream throws */
export async function summarizeBackup(
  chunks: AsyncIterable<Uint8Array>,
  file: string,
  onState?: StateVisitor,
): Promise<BackupSummary> {
  let sizeBytes = 0
  async function* counted(): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      sizeBytes += chunk.length
      yield chunk
    }
  }
  const reader = new BackupReader(counted())
  try {
    const { clusterId, meta }: BackupHeader = await reader.header()
    const { lastIncludedIndex: index, lastIncludedTerm: term, lastIncludedTimestamp: timestamp, configuration } = meta
    const parts = await walkSnapshot(reader.chunks(), onState)
    return { file, clusterId, index, term, timestamp, configuration, sizeBytes, ...parts }
  } finally {
    await reader.close()
  }
}

/** Refuses the intact files that are mistaken for a backup. Any other beginning may be damage. */
async function refuseOtherFormat(file: string): Promise<void> {
  const start = (await buffer(createReadStream(file, { end: 3 }))).toString('hex')
  if (COMPRESSED.test(start)) throw new UsageError(`'${file}' is compressed: unpack it first`)
  if (SNAPSHOT.test(start)) {
    throw new UsageError(`'${file}' is a node's snapshot, not a backup: give verify, export or recover its directory`)
  }
}

/** Streams a file, as a step of the command. */
export async function* bytesOf(file: string, step: string, terminal: Terminal): AsyncGenerator<Uint8Array> {
  const { size } = await stat(file)
  yield* terminal.reading(step, createReadStream(file, { highWaterMark: READ_BYTES }), size)
}

export function backupLines(backup: BackupSummary): readonly string[] {
  const { file, clusterId, index, term, timestamp, configuration, sizeBytes, parts, levelStates } = backup
  return [
    `${file}: a backup of cluster ${clusterId}, ${sizeBytes} bytes`,
    `state: up to entry ${index} of term ${term}, written at ${dateText(timestamp)}`,
    `members: ${membersText(configuration)}`,
    ...(parts.length === 0 ? [] : [`parts: ${parts.join(', ')}`]),
    ...(levelStates.length === 0 ? [] : [`LevelStates: ${levelStates.join(', ')}`]),
  ]
}
