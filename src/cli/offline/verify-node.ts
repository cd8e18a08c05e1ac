// Checks whether a node could start from its directory, and summarizes the contents. Reads every log entry, the whole
// snapshot and every LevelState. The library's errors locate any corruption and explain how to fix it.
import { decodeConfiguration } from '../../core/configuration-codec.js'
import type { Configuration, LogEntry } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import type { RestoredLog } from '../../interfaces/log-store.js'
import { damageText } from '../../node/failures/failures.js'
import { readKnownCommit, refuseAfterConflict } from '../../node/failures/markers.js'
import { checkNotAbandoned } from '../../node/identity/store-identity.js'
import { selfRepairOf } from '../../node/options/self-repair.js'
import { checkBeginning, checkMeta, checkRestoreEnded, checkTerms } from '../../node/recovery/stored-log.js'
import { refuseDamagedState } from '../../node/recovery/stored-states.js'
import type { Terminal } from '../terminal.js'
import { stateLine, type StateSummary, verifyStates } from './states.js'
import { asDamage, entriesOf, type StoppedNode } from './stopped-node.js'
import { hardStateLine, identityLine, markerLines, type NodeSummary, summaryOf } from './summary.js'

/** Further invalid entries aren't listed, because there may be millions. */
const MAX_ENTRY_PROBLEMS = 20
const REPLACE_NODE_ADVICE =
  'Leave this node off. Once the others have a leader, remove the member, and add it again with an empty directory'
const REPLAY_ADVICE =
  'The log holds everything that was in it: start the node, which replays the log and replaces the snapshot'
const COVERED_NOTE = 'The snapshot covers these entries'
const COVERED_ADVICE = `${COVERED_NOTE}, so nothing is lost: check the disk, and start the node, which discards them by itself`

export interface Findings {
  readonly lines: readonly string[]
  readonly problems: readonly string[]
}

interface NodeFindings extends Findings {
  readonly facts: NodeSummary & { readonly states: readonly StateSummary[] }
  /** The states on disk that only their application can read. */
  readonly unchecked: readonly string[]
}

export async function verifyNode(node: StoppedNode, terminal: Terminal): Promise<NodeFindings> {
  const summary = await summaryOf(node)
  const snapshot = await verifySnapshot(node, terminal)
  const entries = await verifyEntries(node, snapshot.intactIndex, terminal)
  const { states, problems: stateProblems } = await verifyStates(node, terminal)
  const fatal = [...entries.problems, ...snapshot.problems, ...stateProblems, ...(await startProblems(node, summary))]
  const advice = fatal.length === 0 ? COVERED_ADVICE : COVERED_NOTE
  const covered = [...node.skipped, ...entries.covered].map((damage) => `${damageText(damage)}. ${advice}`)
  const lines = [
    `${node.directory}: store ${node.store}`,
    ...entries.lines,
    hardStateLine(summary),
    identityLine(summary),
    ...snapshot.lines,
    ...states.map(stateLine),
    ...markerLines(summary),
  ]
  const unchecked = states.filter(({ isLevel }) => !isLevel).map(({ name }) => name)
  return { lines, problems: [...covered, ...fatal], unchecked, facts: { ...summary, states } }
}

/**
 * Reads every log entry. If a damaged entry is covered by the snapshot, its error is returned in `covered`, and reading
 * resumes at the first entry after the snapshot.
 */
async function verifyEntries(
  node: StoppedNode,
  snapshotIndex: number,
  terminal: Terminal,
): Promise<Findings & { readonly covered: readonly Error[] }> {
  const { log } = node
  const { firstIndex: first, lastIndex: last } = log
  terminal.begin('reading the log', { unit: 'entries', total: last - first + 1 })
  const problems: string[] = []
  const covered: Error[] = []
  let sizeBytes = 0
  let count = 0
  let before: LogEntry | null = null
  for (let next = first; next <= last;) {
    try {
      for await (const page of entriesOf(node, { first: next, last })) {
        for (const entry of page) {
          const problem = problemOf(entry, before)
          if (problem !== null && problems.length < MAX_ENTRY_PROBLEMS) problems.push(`entry ${entry.index} ${problem}`)
          sizeBytes += entry.data.byteLength
          before = entry
        }
        next += page.length
        count += page.length
        terminal.advance(page.length)
      }
    } catch (error) {
      const damage = asDamage(error)
      if (snapshotIndex < next) {
        const place = next === first ? 'at its first entry' : `after entry ${next - 1}`
        problems.push(`the log can't be read ${place}: ${damage.message}`)
        // Report no damage as covered. An earlier read that extended past the snapshot's last index may have failed on
        // this same damage, which the snapshot doesn't cover.
        return { lines: entryLines(log, { count, sizeBytes }), problems, covered: [] }
      }
      covered.push(damage)
      next = snapshotIndex + 1
      before = null
    }
  }
  return { lines: entryLines(log, { count, sizeBytes }), problems, covered }
}

function entryLines(log: RestoredLog, { count, sizeBytes }: { count: number; sizeBytes: number }): readonly string[] {
  const { firstIndex: first, lastIndex: last, termRuns } = log
  const terms = [termRuns[0]?.term, termRuns.at(-1)?.term]
  const range = last < first ? `none; the next one is ${first}` : `${first}..${last} of terms ${terms.join('..')}`
  const read = count === last - first + 1 ? '' : `, of which ${count} could be read`
  return [`entries: ${range}, ${sizeBytes} bytes of payload${read}`, configurationLine(log)]
}

/** Detects problems that the store can't: entries that are intact but invalid or out of sequence. */
function problemOf(entry: LogEntry, before: LogEntry | null): string | null {
  if (entry.type === 'configuration' && decodeConfiguration(entry.data) === null) return 'holds no configuration'
  if (before === null) return null
  if (entry.index !== before.index + 1) return `follows entry ${before.index}`
  if (entry.term < before.term) return `has term ${entry.term}, after one of term ${before.term}`
  return entry.timestamp < before.timestamp ? 'is older than the one before' : null
}

function configurationLine({ configurations }: RestoredLog): string {
  const newest = configurations.at(-1)
  if (newest === undefined) return 'configurations: none'
  const configuration = decodeConfiguration(newest.data)
  const members = configuration === null ? 'unreadable' : namesOf(configuration)
  return `configurations: ${configurations.length}, the last one at ${newest.index}: ${members}`
}

function namesOf({ members }: Configuration): string {
  return members.map(({ id, suffrage }) => (suffrage === 'voter' ? id : `${id} (${suffrage})`)).join(', ')
}

/** `intactIndex` is the snapshot's last index; 0 if there is no snapshot or it is damaged. */
async function verifySnapshot(
  { snapshotStore, log }: StoppedNode,
  terminal: Terminal,
): Promise<Findings & { readonly intactIndex: number }> {
  const { firstIndex } = log
  try {
    const snapshot = await snapshotStore.latest()
    if (snapshot === null) {
      const gap = `the log begins at entry ${firstIndex}, and there is no snapshot of what came before. ${REPLACE_NODE_ADVICE}`
      return { lines: ['snapshot: none'], problems: firstIndex === 1 ? [] : [gap], intactIndex: 0 }
    }
    const { meta, sizeBytes } = snapshot
    checkMeta(log, meta)
    // Reading to the end checks the digest.
    for await (const _ of terminal.reading('reading the snapshot', snapshot.read(), sizeBytes));
    const { lastIncludedIndex: index, lastIncludedTerm: term, configuration } = meta
    const line = `snapshot: up to entry ${index} of term ${term}, ${sizeBytes} bytes, members ${namesOf(configuration)}`
    const gap = `the log begins at entry ${firstIndex}, but the snapshot ends at ${index}. ${REPLACE_NODE_ADVICE}`
    return { lines: [line], problems: index >= firstIndex - 1 ? [] : [gap], intactIndex: index }
  } catch (error) {
    const damage = asDamage(error)
    const problem = firstIndex === 1 ? `${damageText(damage)}. ${REPLAY_ADVICE}` : damage.message
    return { lines: ['snapshot: damaged'], problems: [problem], intactIndex: 0 }
  }
}

/** Returns the other reasons for which a node would refuse to start. */
async function startProblems({ log, logStore }: StoppedNode, summary: NodeSummary): Promise<readonly string[]> {
  const checks = [
    async () => checkNotAbandoned(log.identity, { selfRepair: selfRepairOf({}) }),
    async () => checkTerms(log),
    async () => summary.snapshot === null && checkRestoreEnded(log),
    async () => summary.snapshot === null && log.firstIndex === 1 && checkBeginning(log, summary.configuration),
    () => refuseAfterConflict(logStore.markers),
    () => refuseDamagedState(logStore),
    () => readKnownCommit(logStore.markers),
  ]
  const problems: string[] = []
  for (const check of checks) {
    await check().catch((error: unknown) => {
      if (!isRaftError(error) || error.code === 'RAFT_STORAGE') throw error
      problems.push(error.message)
    })
  }
  return problems
}
