// The programs of one measured system, and the directory of their files. They end together and leave nothing behind,
// also when this process is told to end.
import { mkdirSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { errorText } from '../base/error-text.js'
import { Program, type ProgramOptions } from './program.js'
import type { Place, System } from './system.js'

/** Of the output of each server, when a load has failed. */
const TOLD_LINES = 6

const running = new Set<ProgramGroup>()
let lastNumber = 0
let isEnding = false
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, endBy)

/** The directories can be removed only when the programs are gone. Until then, further signals are ignored. */
function endBy(signal: NodeJS.Signals): void {
  if (isEnding) return
  isEnding = true
  void Promise.allSettled([...running].map((group) => group[Symbol.asyncDispose]())).then(() => {
    process.removeAllListeners(signal)
    process.kill(process.pid, signal)
  })
}

/** Whether this process was told to end: what fails after that is no failure. */
export function isInterrupted(): boolean {
  return isEnding
}

class ProgramGroup implements AsyncDisposable {
  readonly #directory: string
  readonly #programs: Program[] = []
  readonly #servers: Program[] = []

  /** @param parent - directory for the directory of these programs */
  constructor(parent: string) {
    lastNumber += 1
    this.#directory = resolve(parent, `peers-${process.pid}-${lastNumber}`)
    running.add(this)
  }

  /** A new, empty directory for one of the programs. */
  directory(name: string): string {
    const directory = join(this.#directory, name)
    mkdirSync(directory, { recursive: true })
    return directory
  }

  start(options: ProgramOptions): Program {
    const program = new Program(options)
    this.#programs.push(program)
    if (options.isLoad !== true) this.#servers.push(program)
    return program
  }

  /** Of all programs but the load. */
  get serverPids(): readonly number[] {
    return this.#servers.flatMap(({ pid }) => pid ?? [])
  }

  /** Also the load, whose connections must not see that the servers are silent. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    for (const program of this.#programs) program.signal(signal)
  }

  /** @throws Error with the last output of a program that has ended by itself */
  checkAlive(): void {
    for (const program of this.#programs) program.checkAlive()
  }

  /** Runs a load. If it fails, the error also says what the servers printed last: the load only sees that they refused. */
  async during<T>(load: Promise<T>): Promise<T> {
    try {
      return await load
    } catch (error) {
      const text = errorText(error)
      const lines = this.#servers.flatMap(({ pid, lastLines }) =>
        lastLines.slice(-TOLD_LINES).map((line) => `  process ${pid}: ${line}`),
      )
      throw new Error([text, ...lines].join('\n'), { cause: error })
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#programs.map((program) => program.end()))
    running.delete(this)
    rmSync(this.#directory, { recursive: true, force: true })
  }
}

/** The programs that `begin` starts end with the system, or at once if it can't be started. */
export async function startPrograms(
  { directory }: Place,
  begin: (group: ProgramGroup) => Promise<Pick<System, 'measure' | 'profile' | 'leaderAndFollower'>>,
): Promise<System> {
  const group = new ProgramGroup(directory)
  try {
    const begun = await begin(group)
    return {
      ...begun,
      measure: (workload, seconds) => group.during(begun.measure(workload, seconds)),
      pids: group.serverPids,
      pause: () => group.signal('SIGSTOP'),
      resume: () => group.signal('SIGCONT'),
      [Symbol.asyncDispose]: () => group[Symbol.asyncDispose](),
    }
  } catch (error) {
    await group[Symbol.asyncDispose]()
    throw error
  }
}
