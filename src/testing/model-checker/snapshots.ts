// Pure functions for a modelled node's snapshots: their content, the log after them, and recovery. The content is the
// terms of all applied entries, so that a wrong snapshot is detected in the same way as a wrong entry.
import { assert } from '../../core/assert.js'
import type { InstallSnapshot } from '../../core/messages.js'
import type { SendSnapshot } from '../../core/output.js'
import type { CoreState } from '../../core/state.js'
import type { LogIndex, Term, TermStart } from '../../core/types.js'
import { configurationText, type NameOf } from './configurations.js'
import type { Disk, Snapshot } from './disk.js'

const NOTHING = new Uint8Array(0)

/** Returns a snapshot of all applied entries. Applied entries are durable, and so are their configurations. */
export function snapshotOf({ lastApplied: index, log }: CoreState, disk: Disk): Snapshot {
  const terms = disk.terms.slice(0, index)
  const held = log.configurations.findLast((each) => each.index <= index)
  assert(held !== undefined, 'there is no configuration at applied entry %1', index)
  const { index: configurationIndex, configuration } = held
  const position = { lastIncludedIndex: index, lastIncludedTerm: terms.at(-1) ?? 0, lastIncludedTimestamp: 0 }
  return { meta: { ...position, configuration, configurationIndex, termHistory: termHistoryOf(terms) }, terms }
}

/** Returns the first index of each term, given the terms of a log's entries from index 1 on. */
export function termHistoryOf(terms: readonly Term[]): readonly TermStart[] {
  return terms.flatMap((term, at) => (term === terms[at - 1] ? [] : { first: at + 1, term, timestamp: 0 }))
}

/** Returns a single message that carries the whole snapshot, instead of a stream of chunks. */
export function installMessage({ term, addedAt, transfer }: SendSnapshot, { meta, terms }: Snapshot): InstallSnapshot {
  const chunk = Uint8Array.from(terms)
  const whole = { digest: NOTHING, sizeBytes: chunk.length, offset: 0, chunk, chunkCrc: 0 }
  return { type: 'installSnapshot', term, addedAt, transfer, meta, ...whole }
}

/** Extracts the snapshot from a message built by `installMessage`. */
export function receivedSnapshot({ meta, chunk }: InstallSnapshot): Snapshot {
  return { meta, terms: [...chunk] }
}

/** Resets the log to the snapshot, leaving it empty with only the snapshot's configuration. */
export function resetLog(disk: Disk, { meta, terms }: Snapshot): Disk {
  const { lastIncludedIndex: baseIndex, configurationIndex: index, configuration } = meta
  return { ...disk, baseIndex, terms, configurations: index === 0 ? [] : [{ index, configuration }] }
}

/**
 * Returns the disk after recovery. If the log lacks the last entry of the newest snapshot, it is reset to the snapshot.
 */
export function recovered(disk: Disk): Disk {
  const { snapshot, terms } = disk
  if (snapshot === null) return disk
  const { lastIncludedIndex, lastIncludedTerm } = snapshot.meta
  return terms[lastIncludedIndex - 1] === lastIncludedTerm ? disk : resetLog(disk, snapshot)
}

/** Returns a key that is equal for equal snapshots. */
export function snapshotText({ meta, terms }: Snapshot, name: NameOf): string {
  const { lastIncludedIndex, lastIncludedTerm, configurationIndex, configuration } = meta
  const members = `${configurationIndex}${configurationText(configuration, name)}`
  return `${lastIncludedIndex}:${lastIncludedTerm} of [${terms.join(' ')}] with ${members}`
}

/** Returns the terms of all entries that a node holds in its snapshot and log, starting at index 1. */
export function termsHeld({ log }: CoreState, disk: Disk): readonly Term[] {
  const terms = disk.terms.slice(0, log.baseIndex)
  log.runs.forEach(({ first, term }, at) => {
    const last: LogIndex = (log.runs[at + 1]?.first ?? log.lastIndex + 1) - 1
    for (let index = first; index <= last; index++) terms.push(term)
  })
  return terms
}
