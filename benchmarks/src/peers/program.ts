// A child process with a line-based protocol: a third-party system, or ours when it is run the same way. Output other
// than replies is kept for the error message, in case the process exits unexpectedly.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

const KEPT_LINES = 20
const PROFILED = new URL('./profiled.js', import.meta.url).href

export interface ProgramOptions {
  readonly command: string
  readonly args: readonly string[]
  /** @defaultValue the working directory of this process */
  readonly cwd?: string
  /** Whether `command` is Node. If so, the program gets an IPC channel that closes when this process exits. */
  readonly isNode?: boolean
  /** Whether this is only a load generator, whose resource usage isn't charged to the system. */
  readonly isLoad?: boolean
}

interface Waiting {
  readonly resolve: (line: string) => void
  readonly reject: (error: Error) => void
}

export class Program {
  readonly #child: ChildProcess
  readonly #exited: Promise<void>
  readonly #lastLines: string[] = []
  #waiting: Waiting | null = null
  #failure: Error | null = null

  constructor({ command, args, cwd, isNode = false }: ProgramOptions) {
    this.#child = spawn(command, isNode ? ['--import', PROFILED, ...args] : [...args], {
      cwd,
      stdio: ['pipe', 'pipe', 'pipe', ...(isNode ? ['ipc' as const] : [])],
    })
    this.#exited = new Promise((resolve) => {
      const gone = (how: string): void => {
        this.#failure ??= new Error([`${command} ended with ${how}`, ...this.#lastLines].join('\n'))
        this.#waiting?.reject(this.#failure)
        resolve()
      }
      this.#child.once('error', (error) => gone(error.message))
      // 'close' comes after all output was read.
      this.#child.once('close', (code, signal) => gone(String(signal ?? code)))
    })
    // Writing to an exited program fails. Ignore that here, because the exit handler above rejects the waiting caller.
    this.#child.stdin?.on('error', () => {})
    this.#readLines(this.#child.stdout, (line) => this.#answer(line))
    this.#readLines(this.#child.stderr, () => false)
  }

  /** The process id; undefined if spawning failed. */
  get pid(): number | undefined {
    return this.#child.pid
  }

  /**
   * Resolves with the next line of stdout. Rejects with the program's last output if it exits first. Only one caller
   * may wait at a time.
   */
  nextLine(): Promise<string> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject }
    })
  }

  request(line: string): Promise<string> {
    const answer = this.nextLine()
    this.#child.stdin?.write(`${line}\n`)
    return answer
  }

  /** Starts a CPU profile if `file` is null; otherwise stops it and writes it to `file`. For Node programs only. */
  async profile(file: string | null): Promise<void> {
    const done = once(this.#child, 'message')
    this.#child.send({ profile: file })
    await Promise.race([done, this.#exited])
  }

  /** @throws Error with the program's last output if it has exited */
  checkAlive(): void {
    if (this.#failure !== null) throw this.#failure
  }

  /** The most recent output lines, excluding replies. */
  get lastLines(): readonly string[] {
    return this.#lastLines
  }

  /** @param signal - pauses or resumes the process */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal)
  }

  /** Kills the process and resolves when it has exited. */
  async end(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#exited
  }

  #readLines(stream: NodeJS.ReadableStream | null, isTaken: (line: string) => boolean): void {
    if (stream === null) return
    createInterface({ input: stream }).on('line', (line) => {
      if (isTaken(line)) return
      this.#lastLines.push(line)
      if (this.#lastLines.length > KEPT_LINES) this.#lastLines.shift()
    })
  }

  #answer(line: string): boolean {
    const waiting = this.#waiting
    this.#waiting = null
    waiting?.resolve(line)
    return waiting !== null
  }
}
