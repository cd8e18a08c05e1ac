// Takes a CPU or heap profile of the current process.
import { writeFileSync } from 'node:fs'
import { Session } from 'node:inspector/promises'

/** Average sampling interval of the heap profiler, in bytes. */
const SAMPLED_BYTES = 4_096

/** The inspector calls that start and stop each kind of profile. */
const KINDS = {
  /** Samples CPU time. */
  cpu: {
    begin: async (session: Session) => {
      await session.post('Profiler.enable')
      await session.post('Profiler.start')
    },
    end: (session: Session) => session.post('Profiler.stop'),
  },
  /** Samples objects that were allocated since the start and are still live. */
  heap: {
    begin: (session: Session) => session.post('HeapProfiler.startSampling', { samplingInterval: SAMPLED_BYTES }),
    end: (session: Session) => session.post('HeapProfiler.stopSampling'),
  },
}

export class Profiler {
  readonly #kind: (typeof KINDS)[keyof typeof KINDS]
  #session: Session | null = null

  constructor(kind: keyof typeof KINDS = 'cpu') {
    this.#kind = KINDS[kind]
  }

  /**
   * Starts profiling if `file` is null; otherwise stops and writes the profile to `file`, for browser developer tools.
   */
  async take(file: string | null): Promise<null> {
    if (file === null) {
      this.#session = new Session()
      this.#session.connect()
      await this.#kind.begin(this.#session)
      return null
    }
    const stopped = this.#session === null ? undefined : await this.#kind.end(this.#session)
    writeFileSync(file, JSON.stringify(stopped?.profile))
    this.#session?.disconnect()
    return null
  }
}
