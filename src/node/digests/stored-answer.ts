// Stores the majority's last answer in a marker, and reads it at startup. The marker holds one line of JSON and one with
// its hash, because a damaged digit would otherwise stop a correct member.
import type { LogIndex, NodeId, Term } from '../../core/types.js'
import { textOf } from '../../base/errors.js'
import type { LogMarkers } from '../../interfaces/log-store.js'
import { AGREED_STATE_MARKER, REPORTED_STATE_MARKER } from '../failures/markers.js'
import { divergedError } from '../failures/failures.js'
import type { FixedOptions } from '../options/options.js'
import { stayOffText } from '../failures/divergence-text.js'
import type { NodeRuntime } from '../runtime/runtime.js'
import { type AgreedState, replayPlanOf } from './divergence-rules.js'
import { hashOfText } from './structural-hash.js'

export interface StoredAnswer extends AgreedState {
  /** The term of the entry at `index`, and the id of the log. A marker may outlive the entry, as in a rolled-back disk. */
  readonly term: Term
  readonly storeId: string
  /** The fields in which the member was outvoted, as in `Divergence`. */
  readonly fields?: readonly string[] | undefined
}

/** What a starting node has found in its stores. */
interface Restored {
  readonly storeId: string
  /** The highest index that its snapshot or a state on disk contains. */
  readonly restoredIndex: LogIndex
  holds(position: Pick<StoredAnswer, 'index' | 'term'>): boolean
}

/**
 * Returns the answer that the node must reproduce when it replays its log; null if there is none.
 * @throws RaftError RAFT_DIVERGED if the node was outvoted and can't check its replay, or what the store throws
 */
export async function answerToReproduce(
  {
    id,
    logger,
    logStore: { markers },
    onDivergence,
  }: Pick<FixedOptions, 'id' | 'logger' | 'logStore' | 'onDivergence'>,
  { storeId, restoredIndex, holds }: Restored,
): Promise<StoredAnswer | null> {
  if (markers === undefined) return null
  const isReporting = onDivergence === 'report'
  let found: { readonly name: string; readonly text: string } | undefined
  for (const name of isReporting ? [AGREED_STATE_MARKER, REPORTED_STATE_MARKER] : [AGREED_STATE_MARKER]) {
    const text = await markers.read(name)
    if (text === null) continue
    found ??= { name, text }
    // It would go stale, and stop the node after a repair, or report a change that has been accepted.
    if (isReporting) await markers.write(name, null)
  }
  if (found === undefined) return null
  const { name, text } = found
  const stored = parseStoredAnswer(text)
  if (stored === null) {
    logger.warn({ node: id, marker: markers.describe(name) }, 'Stored answer damaged, so the replay is not checked')
  }
  if (stored?.storeId !== storeId) return null
  const plan = replayPlanOf(stored, { restoredIndex, isInLog: holds(stored) })
  if (plan === 'refuse' && !isReporting) throw divergedError(stayOffText(id, stored))
  return plan === 'check' ? stored : null
}

/** Returns null if the marker is damaged. */
export function parseStoredAnswer(text: string): StoredAnswer | null {
  const [json = '', hash] = text.split('\n')
  return hash === String(hashOfText(json)) ? (JSON.parse(json) as StoredAnswer) : null
}

function markerTextOf(answer: StoredAnswer): string {
  const json = JSON.stringify(answer)
  return `${json}\n${hashOfText(json)}\n`
}

/** Writes the marker, one write at a time. A write that is superseded while it waits is left out. */
export class AnswerWriter {
  readonly #runtime: NodeRuntime
  readonly #marker: string
  /** What the marker should hold, and what it holds; undefined if that is unknown. */
  #wanted: string | null = null
  #written: string | null | undefined
  #writing: Promise<void> = Promise.resolve()

  constructor(runtime: NodeRuntime, stored: StoredAnswer | null) {
    this.#runtime = runtime
    const isReporting = runtime.options.onDivergence === 'report'
    this.#marker = isReporting ? REPORTED_STATE_MARKER : AGREED_STATE_MARKER
    this.#written = stored === null || isReporting ? undefined : markerTextOf(stored)
  }

  /** Resolves when the answer is durable, or has failed to be stored. Null deletes the marker. */
  write(answer: StoredAnswer | null): Promise<void> {
    const { id, logStore } = this.#runtime.options
    const { markers } = logStore
    this.#wanted = answer && markerTextOf(answer)
    if (markers !== undefined) this.#writing = this.#writing.then(() => this.#flush(id, markers))
    return this.#writing
  }

  /** Resolves when no write is in progress. Never rejects. */
  idle(): Promise<void> {
    return this.#writing
  }

  async #flush(node: NodeId, markers: LogMarkers): Promise<void> {
    const text = this.#wanted
    if (text === this.#written) return
    try {
      this.#written = undefined
      await markers.write(this.#marker, text)
      this.#written = text
    } catch (error) {
      // The earlier answer is still true, so a full disk is no reason to stop. The next verdict tries again.
      this.#runtime.options.logger.error({ node, reason: textOf(error) }, "The majority's answer was not stored")
    }
  }
}
