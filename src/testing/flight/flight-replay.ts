// Replays the events of a recording into the same core, and compares its output after each event with the recorded
// output. If a segment follows the previous one without a gap, the full state is compared too. Otherwise the replay
// resumes from the segment's state.
import { type CoreEvent, type CoreOptions, type CoreState, type NodeId, Output, RaftCore } from '../../core/index.js'
import { hashOf } from '../trace/hash.js'
import { type ReplayOptions, type ReplayResult, statusOf } from './replayed-status.js'
import { eventOf, FRAME, type FlightOrigin, optionsAfter, originOf, RECORD } from './flight-format.js'
import { damagedAt, type FlightFrame, framesOf, splitSegment } from './flight-reader.js'
import { PlainReader } from './plain-reader.js'
import { stepFingerprint } from './step-fingerprint.js'

/**
 * Replays a flight recording, and reports the first record at which the core behaves differently.
 * @throws RaftError RAFT_VERSION for a recording of another build; RAFT_CORRUPTION, which names the first damaged byte
 */
export async function replayFlight(chunks: AsyncIterable<Uint8Array>, options: ReplayOptions): Promise<ReplayResult> {
  const replayed = new FlightReplay(options)
  for await (const frame of framesOf(chunks)) {
    if (!replayed.take(frame)) return { steps: replayed.steps, divergedAt: replayed.number }
  }
  return { steps: replayed.steps, divergedAt: null }
}

interface ReplayedIncarnation {
  readonly node: NodeId
  options: CoreOptions
  /** The core being replayed; null if it could not start, or one of its assertions failed. */
  core: RaftCore | null
  /** Output of the last event; null between two batches. */
  output: Output | null
  /** Number of events since the node started. */
  steps: number
}

class FlightReplay {
  steps = 0
  /** Number of the last record read. The start of a segment counts as a record. */
  number = 0
  readonly #options: ReplayOptions
  #reader = new PlainReader()
  #incarnation: ReplayedIncarnation | null = null

  constructor(options: ReplayOptions) {
    this.#options = options
  }

  /** Replays one frame, and returns whether the core reproduced all of its records. */
  take(frame: FlightFrame): boolean {
    if (frame.kind === FRAME.segment) return this.#segment(frame)
    this.#reader.open(frame.payload)
    while (!this.#reader.isAtEnd) if (!this.#record(frame.offset)) return false
    return true
  }

  #segment(frame: FlightFrame): boolean {
    const { header, rest } = splitSegment(frame)
    this.#reader = new PlainReader()
    this.#reader.open(rest)
    const origin = this.#decoded(frame.offset, () => originOf(this.#reader.value()))
    this.number += 1
    if (origin.start !== null) return this.#begin(frame.offset, header.node, origin)
    const state = origin.state as CoreState
    const incarnation = this.#incarnation
    const isNext = incarnation?.node === header.node && incarnation.options.boot === origin.options.boot
    if (incarnation !== null && incarnation.core !== null && isNext && incarnation.steps === origin.steps) {
      incarnation.output = null
      return hashOf(incarnation.options, incarnation.core.state) === hashOf(origin.options, state)
    }
    const { options, steps } = origin
    const core = this.#decoded(frame.offset, () => RaftCore.resume(options, state))
    this.#incarnation = { node: header.node, options, core, output: null, steps }
    this.#reportStart(frame.offset, { type: 'resume', options, steps, now: state.now })
    return true
  }

  #begin(offset: number, node: NodeId, { options, start }: FlightOrigin): boolean {
    const incarnation: ReplayedIncarnation = { node, options, core: null, output: null, steps: 0 }
    this.#incarnation = incarnation
    try {
      if (start !== null) incarnation.core = new RaftCore(options, start.restored, start.now)
    } catch {
      // Not yet a divergence: the core may have failed to start in the recorded run too, in which case no records
      // follow.
    }
    this.#reportStart(offset, { type: 'init', options, ...start })
    return true
  }

  #record(offset: number): boolean {
    const incarnation = this.#incarnation
    if (incarnation === null) throw damagedAt(offset, 'it begins in the middle of a segment')
    this.number += 1
    const reader = this.#reader
    const kind = this.#decoded(offset, () => reader.byte())
    if (kind === RECORD.check) {
      const hash = this.#decoded(offset, () => reader.value())
      return incarnation.core !== null && hashOf(incarnation.core.state) === hash
    }
    if (kind > RECORD.check) throw damagedAt(offset, `a record of the unknown kind ${kind}`)
    const event = this.#decoded(offset, () => eventOf(reader.value()))
    const isFailed = kind === RECORD.failed || kind === RECORD.joiningFailed
    const mark = isFailed ? null : this.#decoded(offset, () => reader.uint32())
    if (incarnation.core === null) return false
    const joins = kind === RECORD.joiningStep || kind === RECORD.joiningFailed
    return this.#step(incarnation, event, { offset, output: joins ? incarnation.output : null, mark })
  }

  /**
   * Replays one event, and returns whether the outcome matches the recording.
   * @param mark - the recorded fingerprint of the step; null if an assertion in the core failed
   */
  #step(
    incarnation: ReplayedIncarnation,
    event: CoreEvent,
    { offset, output, mark }: { offset: number; output: Output | null; mark: number | null },
  ): boolean {
    const core = incarnation.core as RaftCore
    this.steps += 1
    incarnation.steps += 1
    incarnation.options = optionsAfter(incarnation.options, event)
    try {
      incarnation.output = core.step(event, output ?? new Output())
    } catch {
      incarnation.core = null
      return mark === null
    }
    if (mark === null) return false
    this.#reportStep(offset, incarnation, event)
    return stepFingerprint(core.state, incarnation.output) === mark
  }

  /** Reports to `onStep` that the core was created, or resumed from a recorded state. */
  #reportStart(offset: number, event: unknown): void {
    this.steps += 1
    if (this.#incarnation !== null) this.#reportStep(offset, this.#incarnation, event)
  }

  /** Invokes `onStep`. Its errors propagate to the caller unchanged. */
  #reportStep(offset: number, { node, options, core }: ReplayedIncarnation, event: unknown): void {
    const { onStep } = this.#options
    if (onStep === undefined || core === null) return
    const status = this.#decoded(offset, () => statusOf(options, core.state))
    onStep({ number: this.number, node, event, status })
  }

  #decoded<T>(offset: number, decode: () => T): T {
    try {
      return decode()
    } catch (error) {
      throw damagedAt(offset, (error as Error).message, error)
    }
  }
}
