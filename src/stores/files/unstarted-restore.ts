// Notices a backup that was restored into the wrong folder. A restore leaves a marker, which the first start deletes.
// A node with an empty store refuses to start while a nearby folder has the marker for its id, because it could create
// an empty cluster instead. Other folders are only read, and never locked: their nodes may be starting.
import { opendir, readdir, readFile, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { RaftError } from '../../base/errors.js'
import { hasCode } from '../../base/values.js'
import type { NodeId } from '../../core/types.js'
import type { UnstartedRestores } from '../../interfaces/node-log-options.js'
import type { DirectoryGuard } from './directory.js'
import { logFolder, type LogKind, logKindIn } from './log-kind.js'
import { MarkerFiles } from './marker-files.js'
import { parseSnapshotFileName, RESTORE_MARKER, SNAPSHOTS_FOLDER } from './snapshot-names.js'

/** Number of entries of one directory that are searched. A restore in any further entry is not noticed. */
export const MAX_SEARCHED_ENTRIES = 1_000

/** A directory of `walStorage` or `levelStorage`. */
interface Storage {
  readonly directory: string
  readonly kind: LogKind
}

export class RestoreMarker implements UnstartedRestores {
  readonly #own: Storage
  readonly #files: MarkerFiles

  /** @param guard - the lock of the storage's log */
  constructor(own: Storage, guard: DirectoryGuard) {
    this.#own = own
    this.#files = new MarkerFiles(join(own.directory, SNAPSHOTS_FOLDER), guard)
  }

  async mark(id: NodeId): Promise<void> {
    // Without that folder, the program has replaced the storage's snapshot store, and the backup is elsewhere.
    if (await isMissing(join(this.#own.directory, SNAPSHOTS_FOLDER))) return
    await this.#files.write(RESTORE_MARKER, markerText(id))
  }

  async unmark(): Promise<void> {
    if ((await this.#files.read(RESTORE_MARKER)) !== null) await this.#files.write(RESTORE_MARKER, null)
  }

  async refuseNearby(id: NodeId): Promise<void> {
    for (const directory of await foldersNear(this.#own.directory, id)) {
      // A folder that can't be read proves nothing, and may well belong to another user.
      const kind = await unstartedKindIn(directory, id).catch(() => null)
      if (kind !== null) throw refusal(id, { own: this.#own, restored: { directory, kind } })
    }
  }

  /**
   * Like `refuseNearby`, but only if the storage has no log yet. Call it before anything is created, so that nothing is
   * in the way of the restored folders.
   * @param id - undefined unless a node is starting
   */
  async refuseNewLog(id: NodeId | undefined): Promise<void> {
    if (id !== undefined && (await logKindIn(this.#own.directory)) === null) await this.refuseNearby(id)
  }
}

function isMissing(path: string): Promise<boolean> {
  return stat(path).then(
    () => false,
    (error: unknown) => hasCode(error, 'ENOENT'),
  )
}

function markerText(id: NodeId): string {
  return `${id}\n`
}

/** Returns where a restore ends up if it is given a path that is one level too high or too low. */
async function foldersNear(directory: string, id: NodeId): Promise<readonly string[]> {
  const folders = await parentAndChildren(directory)
  const name = basename(directory)
  if (name !== `node-${id}` && name !== 'raft') return folders
  // `openCluster` and Atlas KV append these names to the path that the operator gives, and so do their restores.
  const given = await parentAndChildren(dirname(directory))
  return [...folders, ...given.map((folder) => join(folder, name))]
}

async function parentAndChildren(directory: string): Promise<readonly string[]> {
  const folders = [dirname(directory)]
  try {
    let entryCount = 0
    for await (const entry of await opendir(directory)) {
      if (!entry.isFile()) folders.push(join(directory, entry.name))
      entryCount += 1
      if (entryCount === MAX_SEARCHED_ENTRIES) break
    }
  } catch {
    // The directory doesn't exist yet, or can't be listed, which proves nothing.
  }
  return folders
}

/** Resolves to the kind of log if the directory holds a complete restore for `id` that was never started. */
async function unstartedKindIn(directory: string, id: NodeId): Promise<LogKind | null> {
  const snapshots = join(directory, SNAPSHOTS_FOLDER)
  const marker = join(snapshots, RESTORE_MARKER)
  const expected = markerText(id)
  // The size also rules out a pipe, which would block the read.
  if ((await stat(marker)).size !== Buffer.byteLength(expected)) return null
  if ((await readFile(marker, 'utf8')) !== expected) return null
  // The marker is written before the snapshot is committed, so an interrupted restore may have left it.
  const hasSnapshot = (await readdir(snapshots)).some((name) => parseSnapshotFileName(name) !== null)
  return hasSnapshot ? await logKindIn(directory) : null
}

function refusal(id: NodeId, { own, restored }: { readonly own: Storage; readonly restored: Storage }): RaftError {
  const found = `The store of '${id}' in '${own.directory}' is empty, but a backup was restored for '${id}' into '${restored.directory}' and never started`
  // The restored directory may contain this node's own, or those of other nodes, so it can't be moved as a whole.
  const folders = `'${logFolder(restored.directory, restored.kind)}' and '${join(restored.directory, SNAPSHOTS_FOLDER)}'`
  const toUse =
    restored.kind === own.kind
      ? `move ${folders} into '${own.directory}' (create it, or replace its folders of those names)`
      : `delete ${folders}, and restore it into '${own.directory}' with --store ${own.kind}`
  return new RaftError(
    'RAFT_IDENTITY',
    `${found}. To use that backup, ${toUse}. To start without it, delete those two folders.`,
  )
}
