// Creates and restores backup files. A backup is fetched from a node, verified as it is written, and renamed into place
// only once it is fully durable. It is restored into a data directory. The library defines the format.
import { randomUUID } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { type FileHandle, open, rename, rm, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { Writable } from 'node:stream'
import { text } from 'node:stream/consumers'
import type { LogStore, SnapshotMeta, SnapshotSink, SnapshotStore } from 'helios-raft'
import { isRaftError, restoreBackup } from 'helios-raft'
import type { BackupCommand, RestoreCommand } from '../config/backup-options.js'
import { StartError } from '../config/usage-error.js'
import { tlsReason } from '../net/outbound.js'
import { errorText } from '../log/error-text.js'
import { retryWhileInUse, syncDirectory } from '../node/files.js'
import { storageFor } from '../node/storage.js'
import { reasonOf } from '../node/start-error.js'
import { AdminClient } from './admin-client.js'

const OWNER_ONLY = 0o600
const READ_BYTES = 256 * 1024
const REFUSAL_CHARACTERS = 4_096

export interface BackupSummary {
  /** Log index of the backed-up state. */
  readonly index: number
  readonly term: number
  readonly sizeBytes: number
}

/**
 * Fetches a backup from a node. Throws StartError; after any failure `file` is unchanged and no temporary file remains.
 * @param stdout - the destination if there is no file; partial output must be discarded after a failure
 */
export async function fetchBackup(
  command: BackupCommand,
  signal: AbortSignal,
  stdout: Writable = process.stdout,
): Promise<BackupSummary> {
  const { file, force } = command
  if (file !== null) await refuseExisting(file, force)
  const client = await AdminClient.open(command)
  const { address } = client
  let isAnswered = false
  const take = async (response: IncomingMessage): Promise<BackupSummary> => {
    isAnswered = true
    if (response.statusCode === 200) return file === null ? pipeTo(response, stdout) : saveAs(response, { file, force })
    throw client.refusal(response.statusCode ?? 0, (await text(response)).slice(0, REFUSAL_CHARACTERS))
  }
  return client.stream('/admin/backup', signal, take).catch((error: unknown) => {
    if (signal.aborted) throw interrupted(signal, file)
    if (error instanceof StartError) throw error
    if (!isAnswered) {
      const reason = tlsReason(error) ?? reasonOf(error)
      throw new StartError(`no node answers at ${address} (--addr): ${reason}`, { cause: error })
    }
    const reason = isRaftError(error) ? 'it arrived damaged or truncated' : reasonOf(error)
    const rest = file === null ? '; discard the partial output' : ''
    throw new StartError(`no backup was made: ${reason}${rest}; run it again, or ask another node`, { cause: error })
  })
}

/** Reads a whole backup and changes nothing. Throws StartError if it is damaged, truncated, or not a backup. */
export async function verifyBackup(file: string): Promise<BackupSummary> {
  const handle = await openToRead(file)
  try {
    return await verifyWhileWriting(
      handle.createReadStream({ autoClose: false, highWaterMark: READ_BYTES }),
      async () => {},
    )
  } catch (error) {
    throw new StartError(`${JSON.stringify(file)} can't be restored: ${errorText(error)}`, { cause: error })
  } finally {
    await handle.close()
  }
}

/** Verifies a backup while piping it to a stream, with backpressure. */
async function pipeTo(body: AsyncIterable<Uint8Array>, to: Writable): Promise<BackupSummary> {
  const { promise: failed, reject: fail } = Promise.withResolvers<never>()
  failed.catch(() => {})
  to.on('error', fail)
  const write = (piece: Uint8Array): Promise<void> =>
    new Promise((resolve, reject) => void to.write(piece, (error) => (error ? reject(error) : resolve())))
  return await Promise.race([verifyWhileWriting(body, write), failed]).finally(() => to.off('error', fail))
}

/** Saves a backup atomically through a temporary file, which is removed on failure. */
async function saveAs(
  body: AsyncIterable<Uint8Array>,
  { file, force }: { readonly file: string; readonly force: boolean },
): Promise<BackupSummary> {
  const temporary = `${file}.${randomUUID()}.tmp`
  const handle = await open(temporary, 'wx', OWNER_ONLY).catch((error: unknown) => {
    throw new StartError(`cannot write ${JSON.stringify(file)}: ${reasonOf(error)}`, { cause: error })
  })
  try {
    const summary = await save(body, handle).finally(() => handle.close())
    await retryWhileInUse(async () => {
      await refuseExisting(file, force)
      await rename(temporary, file)
    })
    await syncDirectory(dirname(file))
    return summary
  } catch (error) {
    await retryWhileInUse(() => rm(temporary, { force: true }))
    throw error
  }
}

/** Restores a backup into a new node's data directory. Throws StartError if nothing was restored. */
export async function restoreFile({ file, raftDirectory, store, nodeId, raft }: RestoreCommand): Promise<SnapshotMeta> {
  const handle = await openToRead(file)
  try {
    const { logStore, snapshotStore } = await storageFor(raftDirectory, store, '--data-dir')
    const backup = handle.createReadStream({ autoClose: false, highWaterMark: READ_BYTES })
    const member = { id: nodeId, address: raft }
    return await restoreBackup({ logStore, snapshotStore, member, backup })
  } catch (error) {
    if (error instanceof StartError) throw error
    const what = `cannot restore ${JSON.stringify(file)} into ${JSON.stringify(raftDirectory)}`
    throw new StartError(`${what}: ${errorText(error)}`, { cause: error })
  } finally {
    await handle.close()
  }
}

async function openToRead(file: string): Promise<FileHandle> {
  return await retryWhileInUse(() => open(file, 'r')).catch((error: unknown) => {
    throw new StartError(`cannot read ${JSON.stringify(file)}: ${reasonOf(error)}`, { cause: error })
  })
}

function interrupted({ reason }: AbortSignal, file: string | null): StartError {
  const why = reason instanceof Error ? reason.message : 'interrupted'
  const left = file === null ? 'discard the partial output' : 'no file was left'
  return new StartError(`${why}: no backup was made, and ${left}`, { cause: reason })
}

async function save(body: AsyncIterable<Uint8Array>, handle: FileHandle): Promise<BackupSummary> {
  const summary = await verifyWhileWriting(body, async (piece) => {
    for (let at = 0; at < piece.byteLength;) at += (await handle.write(piece, at)).bytesWritten
  })
  await handle.sync()
  return summary
}

/** Passes each chunk to `write` while the library verifies the backup. Rejects if either fails. */
async function verifyWhileWriting(
  body: AsyncIterable<Uint8Array>,
  write: (piece: Uint8Array) => Promise<void>,
): Promise<BackupSummary> {
  let sizeBytes = 0
  async function* written(): AsyncGenerator<Uint8Array> {
    for await (const piece of body) {
      await write(piece)
      sizeBytes += piece.byteLength
      yield piece
    }
  }
  const member = { id: 'nobody', address: 'nowhere' }
  const { lastIncludedIndex, lastIncludedTerm } = await restoreBackup({ ...noopStores(), member, backup: written() })
  return { index: lastIncludedIndex, term: lastIncludedTerm, sizeBytes }
}

/** Returns no-op stores. Restoring into them only verifies the backup. */
function noopStores(): { readonly logStore: LogStore; readonly snapshotStore: SnapshotStore } {
  const nothing = async (): Promise<void> => {}
  const hardState = { currentTerm: 0, votedFor: null }
  const log = {
    hardState,
    firstIndex: 1,
    lastIndex: 0,
    previousTerm: 0,
    termRuns: [],
    configurations: [],
    identity: null,
  }
  const logStore = { open: async () => log, write: nothing, read: async () => [], compact: nothing, close: nothing }
  const create = async (meta: SnapshotMeta): Promise<SnapshotSink> => ({
    writtenBytes: 0,
    write: nothing,
    commit: async () => ({ meta, sizeBytes: 0, digest: new Uint8Array(32), async *read() {} }),
    abort: nothing,
  })
  return { logStore, snapshotStore: { create, latest: async () => null, close: nothing } }
}

async function refuseExisting(file: string, force: boolean): Promise<void> {
  if (force) return
  const found = await stat(file).catch(() => null)
  if (found !== null) {
    throw new StartError(`${JSON.stringify(file)} exists already: choose another name, or add --force`)
  }
}
