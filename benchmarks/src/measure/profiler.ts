// Takes a profile of the process that it runs in.
import { mkdirSync, writeFileSync } from 'node:fs'
import { Session } from 'node:inspector/promises'
import { dirname } from 'node:path'
import { profileSummary, readProfile, type Thread } from './profile.js'

/** Between two samples of the heap on average, bytes. */
const SAMPLED_BYTES = 4_096

/** What the inspector is asked at the beginning and at the end. */
const KINDS = {
  /** Where the time goes. */
  cpu: {
    begin: async (session: Session) => {
      await session.post('Profiler.enable')
      await session.post('Profiler.start')
    },
    end: (session: Session) => session.post('Profiler.stop'),
  },
  /** The objects that were made since it began and are still there. */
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

  /** Without a file it begins a profile; with a file it ends the profile and writes it there, for the tools of a browser. */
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

/** Takes a CPU profile of this process during `run`. Resolves with a summary; the file is for a closer look. */
export async function profileHere(file: string, run: () => unknown, thread: Partial<Thread>): Promise<string> {
  const profiler = new Profiler()
  mkdirSync(dirname(file), { recursive: true })
  await profiler.take(null)
  await run()
  await profiler.take(file)
  return profileSummary(readProfile(file), thread)
}
