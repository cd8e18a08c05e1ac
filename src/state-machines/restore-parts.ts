// Restores a snapshot into the parts of a combined state machine atomically, as `StateMachine.restore` requires. Each
// part restores its own bytes completely or not at all. The previous state of each part is kept until the last part has
// been restored, so that earlier parts can be rolled back.
import { RaftError, textOf } from '../base/errors.js'
import type { SnapshotMeta } from '../interfaces/state-machine.js'
import { ChunkBuffer } from '../base/chunk-buffer.js'
import { ignore } from '../base/promises.js'
import { restoreCompletely } from '../node/application/complete-restore.js'
import { type StepHost, stepHosts } from '../node/application/steps.js'
import type { Part } from './part.js'
import { readTable, type Section, SectionReader } from './sections.js'
import { beginSnapshot, releaseSnapshots } from './take-snapshot.js'

/**
 * Maximum total size of the copies of the sub-state machines' previous states, which are kept in order to roll back a
 * failed restore. This is enough because rollback matters only at startup, when those states are empty and the node
 * falls back from a damaged snapshot to replaying its log. A running node can't continue after a failed restore in any
 * case.
 */
const MAX_KEPT_BYTES: number = 64 * 1024 * 1024

/**
 * For each `restore` of a state machine with `concurrentSnapshots`, a function that keeps what it replaces, and returns
 * the rollback. That takes no snapshot. A wrapper's own `restore` may change more.
 */
export const keeperOfRestore: WeakMap<object, () => () => void> = new WeakMap()

interface Restore {
  readonly parts: ReadonlyMap<string, Part>
  readonly meta: SnapshotMeta
  /** Snapshot metadata of the current state, used to roll back if the restore fails. */
  readonly before: SnapshotMeta
  readonly host: StepHost | undefined
}

/** The previous state of a part: its snapshot, or a function that brings it back. Null if it was too large to keep. */
type Kept = readonly Uint8Array[] | (() => void) | null

/** A part that has been restored, and its previous state. */
interface Replaced {
  readonly part: Part
  readonly before: Kept
}

/**
 * Restores all parts of a combined state machine from a snapshot. If the promise rejects, every part is either
 * unchanged or refuses all further calls, except for one whose restore was incomplete.
 * @throws RaftError RAFT_VERSION if this program doesn't support a part or its version; RAFT_CORRUPTION;
 * RAFT_STATE_MACHINE for an incomplete restore; any error from a part, prefixed with the part's name
 */
export async function restoreParts(restore: Restore, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const { parts, host } = restore
  const pieces = new ChunkBuffer(chunks, 'the snapshot')
  const replaced: Replaced[] = []
  try {
    const sections = await readTable(pieces)
    checkSections(parts, sections)
    for (const [at, section] of sections.entries()) {
      const isLast = at === sections.length - 1
      const reader = new SectionReader(pieces, isLast)
      const part = parts.get(section.name)
      // Skip a sub-state machine on disk that has never been used. Restoring its initial state would mark it as used,
      // and older programs that lack it could no longer start.
      if (part !== undefined && (section.version > 0 || !part.isNew || part.diskStates.size === 0)) {
        const before = isLast ? null : await keep(part, restore, MAX_KEPT_BYTES - keptBytesOf(replaced))
        const restorePart = async (own: AsyncIterable<Uint8Array>): Promise<void> => {
          if (host) stepHosts.set(own, host)
          await part.restore(own, metaFor(restore.meta, section.version, host))
          // Only its own incomplete restore can fail after the last part, and no node continues after that.
          if (!isLast) replaced.push({ part, before })
        }
        await restoreCompletely(reader.chunks(), restorePart, `the part '${part.name}'`)
      } else {
        await reader.skip()
      }
    }
    for (const { name, version } of sections) parts.get(name)?.restored(version)
  } catch (error) {
    for (const each of replaced) await putBack(each, restore, textOf(error))
    throw error
  } finally {
    await pieces.close()
  }
}

/** Validates the snapshot's sections against the parts, before anything is changed. */
function checkSections(parts: ReadonlyMap<string, Part>, sections: readonly Section[]): void {
  for (const { name, version } of sections) {
    const part = parts.get(name)
    // The snapshot may contain a part (sub-state machine) that this program lacks, as long as that part has never
    // received a command.
    if (part === undefined && version > 0) throw unknownPart(name, parts)
    if (part !== undefined && version > part.newestVersion) throw part.tooOldError(version, 'the snapshot')
  }
  const names = new Set(sections.map(({ name }) => name))
  if (names.size < sections.length) {
    throw new RaftError('RAFT_CORRUPTION', 'the snapshot has two parts with the same name')
  }
  for (const part of parts.values()) if (!part.isNew && !names.has(part.name)) throw part.missingError()
}

function unknownPart(name: string, parts: ReadonlyMap<string, Part>): RaftError {
  return new RaftError(
    'RAFT_VERSION',
    `the snapshot has a part '${name}', and this program knows ${[...parts.keys()].join(', ')}: start this node with a program that has ` +
      'it; its data is intact',
  )
}

/** Returns the snapshot metadata for one part, with that part's own version. */
function metaFor(meta: SnapshotMeta, version: number, host: StepHost | undefined): SnapshotMeta {
  const own = { ...meta, configuration: { ...meta.configuration, stateVersion: Math.max(1, version) } }
  if (host) stepHosts.set(own, host)
  return own
}

function keptBytesOf(replaced: readonly Replaced[]): number {
  const chunks = replaced.flatMap(({ before }) => (typeof before === 'function' ? [] : (before ?? [])))
  return chunks.reduce((sum, chunk) => sum + chunk.byteLength, 0)
}

/** Captures a sub-state machine's current state for rollback; null if it is larger than `maxBytes`. */
async function keep(part: Part, { before: meta, host }: Restore, maxBytes: number): Promise<Kept> {
  const keeper = keeperOfRestore.get(part.machine.restore)
  if (keeper !== undefined) return keeper()
  const controller = new AbortController()
  if (host) stepHosts.set(controller.signal, host)
  const context = { index: meta.lastIncludedIndex, term: meta.lastIncludedTerm, signal: controller.signal }
  const snapshot = await beginSnapshot(part, context)
  const kept: Uint8Array[] = []
  let keptBytes = 0
  try {
    for (let next = await snapshot.chunks.next(); next.done !== true; next = await snapshot.chunks.next()) {
      kept.push(next.value)
      keptBytes += next.value.byteLength
      if (keptBytes <= maxBytes) continue
      controller.abort()
      await releaseSnapshots([snapshot])
      return null
    }
  } catch (error) {
    controller.abort()
    throw part.failed(error)
  }
  return kept
}

/** Rolls a part back. Never rejects: a part that can't be rolled back refuses all further calls. */
async function putBack({ part, before }: Replaced, { before: meta, host }: Restore, reason: string): Promise<void> {
  try {
    if (typeof before === 'function') return before()
    if (before === null) throw new Error(`the states of the parts had more than ${MAX_KEPT_BYTES} bytes together`)
    // Even a node that has stopped rolls back a state that is small enough to need no pause.
    await part.machine.restore(streamOf(before), metaFor(meta, part.version, host && { ...host, check: ignore }))
  } catch (error) {
    part.damage = `a restore failed (${reason}), and the previous state could not be rolled back: ${textOf(error)}`
  }
}

async function* streamOf(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array, void> {
  yield* chunks
}
