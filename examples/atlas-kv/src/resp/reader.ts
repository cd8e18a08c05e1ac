// How the reads of RESP clients get to the state, as the Writer's writes get into the log. No read holds the event loop for long: what
// doesn't fit into a turn is left for the next one.
import type { RaftNode, ReadOptions } from 'helios-raft'
import { SharedCalls } from '../node/shared-calls.js'
import { SharedTurns } from '../node/shared-turns.js'
import type { TurnBudget } from '../node/turn-budget.js'
import type { ByteString } from '../state-machine/byte-string.js'
import { globPattern } from '../state-machine/glob.js'
import type { KeyPart } from '../state-machine/key-table.js'
import type { KvState } from '../state-machine/kv-state.js'
import { ANSWERS_BYTES, LONG_READS_MS } from './limits.js'
import type { Session } from './session.js'
import { answerBytes, type ReadStep, type ReadValue, type SurveyQuery } from './step.js'

interface ReaderOptions {
  readonly node: Pick<RaftNode, 'read'>
  readonly machine: { readonly state: KvState }
  readonly turns: TurnBudget
  /** Log time now, ms. */
  readonly logTime: () => number
  /** Ms of a monotonic clock. */
  readonly now: () => number
}

type Found = ReadValue | KeySurvey

export class Reader {
  readonly #options: ReaderOptions
  /**
   * Linearizable reads, by connection. Those of one turn would share its round anyway, and one call of the node costs less.
   */
  readonly #sharedReads: SharedCalls<readonly ReadStep[], readonly Found[]>

  constructor(options: ReaderOptions) {
    this.#options = options
    this.#sharedReads = new SharedCalls({
      turns: new SharedTurns({ now: options.now }),
      call: (requests) => this.#read(requests, { consistency: 'linearizable' }),
    })
  }

  /** Values are in order. It may read only the first steps, at least one, if they have large values. @throws RaftError */
  read(steps: readonly ReadStep[], session: Session): Promise<readonly ReadValue[]> {
    const consistency = session.readConsistency ?? session.host.settings.readConsistency
    if (consistency !== 'linearizable') return this.#readAlone(steps, session, consistency)
    const found = this.#sharedReads.ask(steps)
    const hasSurvey = steps.some(({ survey }) => survey !== undefined)
    return hasSurvey ? found.then((values) => this.#settled(values)) : (found as Promise<readonly ReadValue[]>)
  }

  async #readAlone(
    steps: readonly ReadStep[],
    session: Session,
    consistency: 'lease' | 'local',
  ): Promise<readonly ReadValue[]> {
    // A connection sees its own writes, even if it reads what this node has.
    const options =
      consistency === 'local' ? { consistency, minIndex: session.lastWriteIndex } : ({ consistency } as const)
    const [values = []] = await this.#read([steps], options)
    return this.#settled(values)
  }

  /** Others that were read in the same round don't wait for a survey. */
  async #settled(values: readonly Found[]): Promise<readonly ReadValue[]> {
    const { turns } = this.#options
    const settled: ReadValue[] = []
    for (const value of values) settled.push(value instanceof KeySurvey ? await value.run(turns) : value)
    return settled
  }

  async #read(
    requests: readonly (readonly ReadStep[])[],
    options: ReadOptions,
  ): Promise<readonly (readonly Found[])[]> {
    const { node, logTime, now } = this.#options
    const values: (readonly Found[])[] = []
    const query = (): void => {
      const [time, end] = [logTime(), now() + LONG_READS_MS]
      do values.push(this.#valuesOf(requests[values.length] ?? [], time))
      while (values.length < requests.length && now() < end)
    }
    do await node.read(query, options)
    while (values.length < requests.length)
    return values
  }

  /** Values of the first steps, at least one: as many as one connection may hold, and as there is time for. */
  #valuesOf(steps: readonly ReadStep[], now: number): readonly Found[] {
    const { machine, turns } = this.#options
    const values: Found[] = []
    let bytes = 0
    for (const step of steps) {
      if (step.survey !== undefined) {
        values.push(new KeySurvey(machine.state, step.survey))
        break
      }
      const value = step.query(machine.state, now)
      values.push(value)
      bytes += answerBytes(value)
      if (bytes > ANSWERS_BYTES || turns.isSpent) break
    }
    return values
  }
}

/**
 * KEYS over a whole database. It captures the keys at one moment, which costs nothing, and scans them over many event loop turns while
 * writes continue.
 */
class KeySurvey {
  readonly #parts: readonly KeyPart[]
  readonly #logTime: number
  readonly #pattern: ByteString

  constructor(state: KvState, { database, pattern }: SurveyQuery) {
    this.#parts = state.database(database).capture()
    this.#logTime = state.logTime
    this.#pattern = pattern
  }

  async run(turns: TurnBudget): Promise<readonly ByteString[]> {
    const pattern = globPattern(this.#pattern)
    const found: ByteString[] = []
    for (const part of this.#parts) {
      if (turns.isSpent) await turns.next()
      for (const [key, { expireAt }] of part) if (expireAt > this.#logTime && pattern.matches(key)) found.push(key)
    }
    return found
  }
}
