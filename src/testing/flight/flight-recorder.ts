// The flight recorder keeps the inputs of one node's core, in memory or in files of limited size, so that `replay` can
// reproduce an incident. It only observes: an error in it ends the recording, never the node.
import { resolve } from 'node:path'
import type { NodeId } from '../../core/index.js'
import type { Instrumentation } from '../../node/raft-node.js'
import { type CoreObserver, INTERNALS } from '../../node/runtime/internals.js'
import type { Logger } from '../../interfaces/logger.js'
import { checkBoolean, checkGivenKeys, checkObject, refuse, show } from '../../base/option-checks.js'
import { coreBuild } from './build.js'
import { FlightFile } from './flight-file.js'
import { IncarnationRecorder } from './incarnation-recorder.js'
import type { FlightSink } from './flight-sink.js'
import { MemoryRing } from './memory-ring.js'
import { joined } from '../../base/values.js'

/** Options of `flightRecorder`. */
export interface FlightRecorderOptions {
  /** Path of the recording file. Older data is rotated to the same path with `.1` appended. @defaultValue in memory */
  file?: string | undefined
  /** Size of the whole recording, in memory or in both files: 64 KiB to 1 GiB. @defaultValue 16 MiB */
  maxBytes?: number | undefined
  /** Whether to record only the length of commands and snapshot chunks, not their content. @defaultValue false */
  redactPayloads?: boolean | undefined
}

/** An Instrumentation that records the inputs of a node's core. */
export interface FlightRecorder extends Instrumentation {
  /**
   * Returns a copy of the current recording, for `replay`.
   * @throws Error if the `file` option is set and the recording can't be read from disk
   */
  dump(): Uint8Array
}

const DEFAULT_MAX_BYTES = 16 * 1024 * 1024
const SMALLEST_BYTES = 64 * 1024
const LARGEST_BYTES = 1024 * 1024 * 1024

/**
 * Records the inputs of one node's core, for `replay` by the same build. Add it to that node's `instrumentation`. A
 * recorder belongs to one node, even across restarts. At `maxBytes` the oldest data is dropped (an eighth in memory,
 * the older file on disk), and the rest can still be replayed. If the disk falls behind by half of `maxBytes`, steps
 * are skipped until it has caught up, and the recording resumes from the state at that point. If the disk fails, the
 * recording ends, with one warning to the node's logger.
 * @throws RaftError RAFT_INVALID_OPTION
 */
export function flightRecorder(options: FlightRecorderOptions = {}): FlightRecorder {
  checkObject('the argument of flightRecorder', options, '{ file, maxBytes, redactPayloads }')
  checkGivenKeys(options, ['file', 'maxBytes', 'redactPayloads'], 'option of flightRecorder')
  const { file, maxBytes = DEFAULT_MAX_BYTES, redactPayloads = false } = options
  if (file !== undefined && (typeof file !== 'string' || file === '')) refuse(`file is ${show(file)}: use a path`)
  if (!Number.isSafeInteger(maxBytes) || maxBytes < SMALLEST_BYTES || maxBytes > LARGEST_BYTES) {
    refuse(`maxBytes is ${show(maxBytes)}: use a whole number from ${SMALLEST_BYTES} to ${LARGEST_BYTES}`)
  }
  checkBoolean('redactPayloads', redactPayloads)
  // Compute the build id now rather than during node startup, because that reads the core's files from disk.
  coreBuild()
  return new Recorder({ file: file === undefined ? null : resolve(file), maxBytes, redactPayloads })
}

interface ResolvedOptions {
  readonly file: string | null
  readonly maxBytes: number
  readonly redactPayloads: boolean
}

class Recorder implements FlightRecorder {
  readonly name: string = 'flightRecorder'
  readonly #options: ResolvedOptions
  readonly #sink: FlightSink
  #id: NodeId | null = null
  #logger: Logger | null = null
  /** Records the node from its latest start. Replaced on each restart. */
  #incarnation: IncarnationRecorder | null = null

  constructor(options: ResolvedOptions) {
    const { file, maxBytes } = options
    this.#options = options
    const onError = (error: unknown): void => this.#incarnation?.giveUp(error)
    this.#sink = file === null ? new MemoryRing(maxBytes) : new FlightFile({ file, maxBytes }, onError)
  }

  /**
   * Starts recording a node, and returns a function that stops the recording.
   * @throws RaftError RAFT_INVALID_OPTION if this recorder already belongs to a different node
   */
  attach({ id }: { readonly id: NodeId }): () => void {
    if (this.#id !== null && this.#id !== id) {
      refuse(`the flight recorder of node '${this.#id}' was given to '${id}' too: make one for each node`)
    }
    this.#id = id
    this.#incarnation?.close()
    const incarnation = new IncarnationRecorder(id, this.#sink, {
      ...this.#options,
      onGivenUp: (reason) => this.#logger?.warn({ node: id, reason }, 'Flight recorder stopped'),
    })
    this.#incarnation = incarnation
    return () => incarnation.close()
  }

  [INTERNALS]({ logger }: { readonly logger: Logger }): CoreObserver {
    this.#logger = logger
    return this.#incarnation?.observer ?? {}
  }

  dump(): Uint8Array {
    this.#incarnation?.flush()
    return joined(this.#sink.read())
  }
}
