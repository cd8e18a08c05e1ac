// Records the inputs of a node's core, in order, from one start until the node stops. Each segment of the recording
// begins with the core's full state. A segment can begin only between two batches of events, because a batch's
// unfinished Output can't be serialized.
import type { CoreEvent, CoreOptions, CoreView, NodeId, Output } from '../../core/index.js'
import { textOf } from '../../base/errors.js'
import type { CoreObserver, CoreStart } from '../../node/runtime/internals.js'
import { hashOf } from '../trace/hash.js'
import { FRAME, type FlightOrigin, flightHeader, frameOf, optionsAfter, RECORD } from './flight-format.js'
import type { FlightSink } from './flight-sink.js'
import { PlainWriter } from './plain-writer.js'
import { stepFingerprint } from './step-fingerprint.js'

/** Number of steps between full-state hashes. */
const CHECK_STEPS = 4_096
/** A frame is flushed at this size, or after `FLUSH_MS`. A killed process loses at most the open frame. */
const MAX_FRAME_BYTES = 64 * 1024
const FLUSH_MS = 10

interface IncarnationRecorderOptions {
  readonly maxBytes: number
  readonly file: string | null
  readonly redactPayloads: boolean
  /** Called once, when the recording ends early. */
  readonly onGivenUp: (reason: string) => void
}

export class IncarnationRecorder {
  readonly observer: CoreObserver
  readonly #id: NodeId
  readonly #sink: FlightSink
  readonly #options: IncarnationRecorderOptions
  readonly #frameBytes: number
  readonly #writer: PlainWriter
  #core: CoreOptions | null = null
  #state: CoreView | null = null
  /** The core's Output for the current batch of events, to which later events may still add. */
  #output: Output | null = null
  #steps = 0
  /** Whether a segment is open. */
  #isOpen = false
  #isClosed = false
  #timer: NodeJS.Timeout | null = null

  constructor(id: NodeId, sink: FlightSink, options: IncarnationRecorderOptions) {
    this.#id = id
    this.#sink = sink
    this.#options = options
    this.#frameBytes = Math.min(MAX_FRAME_BYTES, options.maxBytes / 16)
    this.#writer = new PlainWriter(options.redactPayloads)
    this.observer = {
      observeStart: (start) => this.#guarded(() => this.#begin(start)),
      observe: (state, event, output) => this.#guarded(() => this.#step(state, event, output)),
      observeHandOut: (state) => this.#guarded(() => this.#betweenBatches(state)),
      observeFailure: (event, output) => this.#guarded(() => this.#failed(event, output)),
    }
  }

  /** Passes what was recorded so far to the sink. */
  flush(): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    if (this.#writer.length === 0 || !this.#isOpen) return
    this.#isOpen = this.#sink.append(frameOf(FRAME.records, this.#writer.take()))
  }

  /** Ends this recording. Called when the node stops, or when a restarted node attaches to the recorder. */
  close(): void {
    if (this.#isClosed) return
    this.#guarded(() => {
      if (this.#state !== null) this.#check(this.#state)
      this.flush()
      this.#sink.close()
    })
    this.#isClosed = true
  }

  giveUp(error: unknown): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#isOpen = false
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#options.onGivenUp(textOf(error))
  }

  #guarded(record: () => void): void {
    if (this.#isClosed) return
    try {
      record()
    } catch (error) {
      this.giveUp(error)
    }
  }

  #begin({ options, ...start }: CoreStart): void {
    this.#core = options
    this.#beginSegment({ options, start, state: null, steps: 0 })
  }

  #betweenBatches(state: CoreView): void {
    this.#output = null
    if (this.#isOpen && !this.#sink.isFull) return
    if (this.#core === null || !this.#sink.isReady) return
    this.flush()
    this.#beginSegment({ options: this.#core, start: null, state, steps: this.#steps })
  }

  #beginSegment(origin: FlightOrigin): void {
    const writer = this.#writer
    writer.reset()
    writer.value(origin)
    const line = new TextEncoder().encode(`${JSON.stringify(flightHeader(this.#id))}\n`)
    const head = frameOf(FRAME.segment, line, writer.take())
    this.#isOpen = this.#sink.begin(head)
    if (!this.#isOpen) {
      throw new Error(
        `the state of the core takes ${head.length} bytes, too many for maxBytes ${this.#options.maxBytes}`,
      )
    }
  }

  #step(state: CoreView, event: CoreEvent | null, output: Output | null): void {
    this.#state = state
    if (event === null) return this.#check(state)
    const joins = output === this.#output
    this.#output = output
    this.#steps += 1
    this.#core = optionsAfter(this.#core, event)
    if (!this.#isOpen) return
    const writer = this.#writer
    writer.byte(joins ? RECORD.joiningStep : RECORD.step)
    writer.value(event)
    writer.uint32(stepFingerprint(state, output))
    if (this.#steps % CHECK_STEPS === 0) this.#check(state)
    if (writer.length >= this.#frameBytes) {
      this.flush()
    } else if (this.#options.file !== null) {
      this.#timer ??= setTimeout(() => this.#guarded(() => this.flush()), FLUSH_MS).unref()
    }
  }

  /** Records a failed assertion. The state can no longer be trusted, so nothing is recorded after it. */
  #failed(event: CoreEvent, output: Output): void {
    this.#state = null
    if (!this.#isOpen) return
    this.#writer.byte(output === this.#output ? RECORD.joiningFailed : RECORD.failed)
    this.#writer.value(event)
    this.flush()
  }

  #check(state: CoreView): void {
    if (!this.#isOpen) return
    this.#writer.byte(RECORD.check)
    this.#writer.value(hashOf(state))
  }
}
