// Checks whether a node could start from its directory, and summarizes the contents. Reads every log entry and the
// whole snapshot. The library's errors locate any corruption and explain how to fix it.
import { type Configuration, isRaftError, type LogEntry, type RestoredLog } from 'helios-raft'
import { decodeConfiguration } from 'helios-raft/core'
import { errorText } from '../log/error-text.js'
import { oneLine } from '../log/one-line.js'
import { damageText, entriesOf, intactSnapshotIndex, type OpenLog, Progress, withLog } from './log-reader.js'

/**
 * Verifies the log and the snapshot. Throws StartError if the log can't be opened.
 * @returns the report, and whether no problems were found
 */
export async function verifyLog(directory: string): Promise<{ readonly text: string; readonly isHealthy: boolean }> {
  return await withLog(directory, async (open) => {
    const entries = await verifyEntries(open)
    const snapshot = await verifySnapshot(open)
    const advice = entries.problems.length + snapshot.problems.length === 0 ? COVERED_ADVICE : COVERED_NOTE
    const covered = [...open.skipped, ...entries.covered].map((damage) => `${damageText(damage)}. ${advice}`)
    const problems = [...covered, ...entries.problems, ...snapshot.problems]
    const verdict = problems.length === 0 ? ['The log is intact.'] : problems.map((problem) => `DAMAGED: ${problem}`)
    const { directory: place, storage, log } = open
    const lines = [`${place}: store ${storage.store}`, ...entries.lines, ...ownerOf(log), ...snapshot.lines, ...verdict]
    return { text: lines.map(oneLine).join('\n'), isHealthy: problems.length === 0 }
  })
}

interface Findings {
  readonly lines: readonly string[]
  readonly problems: readonly string[]
}

/**
 * Reads every log entry. If a damaged entry is covered by the snapshot, its error is returned in `covered`, and reading
 * resumes at the first entry after the snapshot.
 */
async function verifyEntries(open: OpenLog): Promise<Findings & { readonly covered: readonly Error[] }> {
  const { log } = open
  const { firstIndex: first, lastIndex: last } = log
  const progress = new Progress(last - first + 1)
  const problems: string[] = []
  const covered: Error[] = []
  let sizeBytes = 0
  let count = 0
  let before: LogEntry | null = null
  for (let next = first; next <= last; ) {
    try {
      for await (const page of entriesOf(open, { first: next, last })) {
        for (const entry of page) {
          const problem = problemOf(entry, before)
          if (problem !== null) problems.push(`entry ${entry.index} ${problem}`)
          sizeBytes += entry.data.byteLength
          before = entry
        }
        next += page.length
        count += page.length
        progress.reached(next - first)
      }
    } catch (error) {
      const snapshotIndex = await intactSnapshotIndex(open.storage).catch(() => 0)
      if (!isRaftError(error, 'RAFT_CORRUPTION') || snapshotIndex < next) {
        const place = next === first ? 'at its first entry' : `after entry ${next - 1}`
        problems.push(`the log can't be read ${place}: ${errorText(error)}`)
        // Report no damage as covered. An earlier read that extended past the snapshot's last index may have failed on
        // this same damage, which the snapshot doesn't cover.
        return { lines: entryLines(log, { count, sizeBytes }), problems, covered: [] }
      }
      covered.push(error)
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

function ownerOf({ hardState, identity }: RestoredLog): readonly string[] {
  const vote = hardState.votedFor === null ? 'no vote' : `a vote for ${hardState.votedFor}`
  const state = `hard state: term ${hardState.currentTerm}, ${vote} in it`
  if (identity === null) return [state, 'identity: none; no node ever started here']
  const { nodeId = 'a node', clusterId, storeId, bootCount } = identity
  return [state, `identity: ${nodeId} of cluster ${clusterId}, store ${storeId}, boot ${bootCount}`]
}

async function verifySnapshot({ storage, log }: OpenLog): Promise<Findings> {
  const { firstIndex } = log
  try {
    const snapshot = await storage.snapshotStore.latest()
    if (snapshot === null) {
      const gap = `the log begins at entry ${firstIndex}, and there is no snapshot of what came before. ${REPLACE_NODE_ADVICE}`
      return { lines: ['snapshot: none'], problems: firstIndex === 1 ? [] : [gap] }
    }
    // Reading to the end checks the digest.
    let sizeBytes = 0
    for await (const chunk of snapshot.read()) sizeBytes += chunk.byteLength
    const { lastIncludedIndex: index, lastIncludedTerm: term, configuration } = snapshot.meta
    const line = `snapshot: up to entry ${index} of term ${term}, ${sizeBytes} bytes, members ${namesOf(configuration)}`
    const gap = `the log begins at entry ${firstIndex}, but the snapshot ends at ${index}. ${REPLACE_NODE_ADVICE}`
    return { lines: [line], problems: index >= firstIndex - 1 ? [] : [gap] }
  } catch (error) {
    const rescue = firstIndex === 1 ? ' The log holds everything that was in it: a start replays that instead.' : ''
    return { lines: ['snapshot: damaged'], problems: [`${errorText(error)}${rescue}`] }
  }
}

const REPLACE_NODE_ADVICE =
  'Leave this node off. Once the others have a leader, remove the member, and add it again with an empty directory'
const COVERED_NOTE = 'The snapshot covers these entries'
const COVERED_ADVICE = `${COVERED_NOTE}, so nothing is lost: check the disk, and start the node, which discards them by itself`
