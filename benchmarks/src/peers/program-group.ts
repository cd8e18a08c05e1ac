// Manages the processes and the data directory of one measured system. They are cleaned up together, even when this
// process receives SIGINT or SIGTERM.
import { mkdirSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { errorText } from '../base/error-text.js'
import type { Workload } from './comparisons.js'
import { Program, type ProgramOptions } from './program.js'
import type { Measurement, SystemOptions, System } from './system.js'

/** Number of output lines shown per server when a load fails. */
const SHOWN_LINES = 6

const running = new Set<ProgramGroup>()
let lastNumber = 0
let isEnding = false
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, shutDownOnSignal)

/**
 * Cleans up, then re-raises the signal. Directories can be removed only after the programs exit, so further signals are
 * ignored until then.
 */
function shutDownOnSignal(signal: NodeJS.Signals): void {
  if (isEnding) return
  isEnding = true
  void Promise.allSettled([...running].map((group) => group[Symbol.asyncDispose]())).then(() => {
    process.removeAllListeners(signal)
    process.kill(process.pid, signal)
  })
}

/** Returns whether this process received a termination signal, after which errors are expected. */
export function isInterrupted(): boolean {
  return isEnding
}

export class ProgramGroup implements AsyncDisposable {
  readonly #directory: string
  readonly #programs: Program[] = []
  readonly #servers: Program[] = []

  /** @param parent - the directory in which this group's directory is created */
  constructor(parent: string) {
    lastNumber += 1
    this.#directory = resolve(parent, `peers-${process.pid}-${lastNumber}`)
    running.add(this)
  }

  /** Creates an empty directory for one of the programs. */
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

  /** Pids of all programs except the load generator. */
  get serverPids(): readonly number[] {
    return this.#servers.flatMap(({ pid }) => pid ?? [])
  }

  /**
   * Signals all programs, including the load generator, whose connections would otherwise notice the paused servers.
   */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    for (const program of this.#programs) program.signal(signal)
  }

  /** @throws Error with the last output of any program that has exited unexpectedly */
  checkAlive(): void {
    for (const program of this.#programs) program.checkAlive()
  }

  /**
   * Awaits a load. On failure, adds the servers' last output to the error, because the load generator sees only the
   * rejections.
   */
  async during<T>(load: Promise<T>): Promise<T> {
    try {
      return await load
    } catch (error) {
      const text = errorText(error)
      const lines = this.#servers.flatMap(({ pid, lastLines }) =>
        lastLines.slice(-SHOWN_LINES).map((line) => `  process ${pid}: ${line}`),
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

/**
 * Starts a system with `begin`. Its programs are killed when the system is disposed, or immediately if startup fails.
 */
export async function startPrograms<W = Workload, M extends Measurement = Measurement>(
  { directory }: SystemOptions,
  begin: (group: ProgramGroup) => Promise<Pick<System<W, M>, 'measure' | 'profile' | 'leaderAndFollower'>>,
): Promise<System<W, M>> {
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
