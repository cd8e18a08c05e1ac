// Executes the reads of RESP clients against the state; the counterpart of Writer. No read blocks the event loop for
// long: work that doesn't fit in one turn continues in the next.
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
import { replySize, type ReadStep, type ReadValue, type KeysQuery } from './step.js'

interface ReaderOptions {
  readonly node: Pick<RaftNode, 'read'>
  readonly machine: { readonly state: KvState }
  readonly turns: TurnBudget
  /** Returns the current log time, in ms. */
  readonly logTime: () => number
  /** Returns monotonic time, in ms. */
  readonly now: () => number
}

type Found = ReadValue | KeysScan

export class Reader {
  readonly #options: ReaderOptions
  /**
   * Batches linearizable reads, with one request per connection. Reads in the same turn would share a round anyway, and
   * a single call to the node is cheaper.
   */
  readonly #sharedReads: SharedCalls<readonly ReadStep[], readonly Found[]>

  constructor(options: ReaderOptions) {
    this.#options = options
    this.#sharedReads = new SharedCalls({
      turns: new SharedTurns({ now: options.now }),
      call: (requests) => this.#read(requests, { consistency: 'linearizable' }),
    })
  }

  /**
   * Runs the read steps and returns their values in order. If the values are large, it may run only the first steps,
   * but always at least one.
   * @throws RaftError
   */
  read(steps: readonly ReadStep[], session: Session): Promise<readonly ReadValue[]> {
    const consistency = session.readConsistency ?? session.host.settings.readConsistency
    if (consistency !== 'linearizable') return this.#readUnbatched(steps, session, consistency)
    const found = this.#sharedReads.enqueue(steps)
    const hasSurvey = steps.some(({ survey }) => survey !== undefined)
    return hasSurvey ? found.then((values) => this.#completeScans(values)) : (found as Promise<readonly ReadValue[]>)
  }

  async #readUnbatched(
    steps: readonly ReadStep[],
    session: Session,
    consistency: 'lease' | 'local',
  ): Promise<readonly ReadValue[]> {
    // `minIndex` ensures that a connection sees its own writes, even with local reads.
    const options =
      consistency === 'local' ? { consistency, minIndex: session.lastWriteIndex } : ({ consistency } as const)
    const [values = []] = await this.#read([steps], options)
    return this.#completeScans(values)
  }

  /**
   * Completes any KEYS scans among the values. This happens after the shared read, so other connections in the same
   * round don't wait for the scan.
   */
  async #completeScans(values: readonly Found[]): Promise<readonly ReadValue[]> {
    const { turns } = this.#options
    const settled: ReadValue[] = []
    for (const value of values) settled.push(value instanceof KeysScan ? await value.run(turns) : value)
    return settled
  }

  async #read(
    requests: readonly (readonly ReadStep[])[],
    options: ReadOptions,
  ): Promise<readonly (readonly Found[])[]> {
    const { node, logTime, now } = this.#options
    const values: (readonly Found[])[] = []
    const query = (): void => {
      const time = logTime()
      const end = now() + LONG_READS_MS
      do values.push(this.#valuesOf(requests[values.length] ?? [], time))
      while (values.length < requests.length && now() < end)
    }
    do await node.read(query, options)
    while (values.length < requests.length)
    return values
  }

  /** Evaluates steps, at least one, until the connection's memory limit or the turn's time budget is reached. */
  #valuesOf(steps: readonly ReadStep[], now: number): readonly Found[] {
    const { machine, turns } = this.#options
    const values: Found[] = []
    let bytes = 0
    for (const step of steps) {
      if (step.survey !== undefined) {
        values.push(new KeysScan(machine.state, step.survey))
        break
      }
      const value = step.query(machine.state, now)
      values.push(value)
      bytes += replySize(value)
      if (bytes > ANSWERS_BYTES || turns.isSpent) break
    }
    return values
  }
}

/**
 * KEYS over a whole database. Takes a point-in-time view of the keys, which copies no data, and scans it over many
 * event loop turns while writes continue.
 */
class KeysScan {
  readonly #parts: readonly KeyPart[]
  readonly #logTime: number
  readonly #pattern: ByteString

  constructor(state: KvState, { database, pattern }: KeysQuery) {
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
