// A compact notation for configurations, and helpers that feed them to the invariant checker. Shared by the tests of
// the membership checkers.
import { type Configuration, encodeConfiguration, type LogEntry, type Member } from '../../../src/core/index.js'
import { chainOf, EMPTY_CHAIN, type IndexedConfiguration } from '../../../src/testing/checkers/committed-log.js'
import type { Invariants } from '../../../src/testing/checkers/invariants.js'

/** Parses `a b c?` or the joint form `a b / b c`. A `?` marks a learner, and the outgoing voters follow the slash. */
export function configuration(text: string): Configuration {
  const [incoming = '', outgoing = ''] = text.split('/')
  return { members: membersOf(incoming), votersOutgoing: membersOf(outgoing) }
}

export function heldAt(index: number, text: string): IndexedConfiguration {
  return { index, configuration: configuration(text) }
}

/**
 * Commits a log in which each item is a `configuration` string, or null for a no-op. All entries have term 1 unless
 * `term` is given.
 */
export function commitAll(invariants: Invariants, texts: readonly (string | null)[], term = 1): void {
  let chain = EMPTY_CHAIN
  texts.forEach((text, at) => {
    const type = text === null ? 'noop' : 'configuration'
    const data = text === null ? new Uint8Array(0) : encodeConfiguration(configuration(text))
    const entry: LogEntry = { index: at + 1, term, type, timestamp: 10 * (at + 1), data }
    chain = chainOf(chain, entry)
    const verdict = invariants.committed.committed({ entry, chain }, { currentTerm: term, nowMs: 0 })
    if ('problem' in verdict) throw new Error(verdict.problem)
  })
}

function membersOf(text: string): Member[] {
  const words = text.split(' ').filter((word) => word !== '')
  return words.map((word) => {
    const id = word.replace('?', '')
    return { id, address: `${id}:1`, suffrage: word.endsWith('?') ? 'learner' : 'voter' }
  })
}
