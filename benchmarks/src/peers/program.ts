// A process of another system, or of ours when it is used like one. It answers by lines. Other output is kept for the
// error message if it ends by itself.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

const KEPT_LINES = 20
const PROFILED = new URL('./profiled.js', import.meta.url).href

export interface ProgramOptions {
  readonly command: string
  readonly args: readonly string[]
  /** A Node program gets a channel that closes when this process ends. `command` is Node itself. */
  readonly isNode?: boolean
  /** Whether it only makes the load: what it costs is none of the system's. */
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

  constructor({ command, args, isNode = false }: ProgramOptions) {
    this.#child = spawn(command, isNode ? ['--import', PROFILED, ...args] : [...args], {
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
    // A program that has ended reads nothing more; `gone` tells the caller that waits for its answer.
    this.#child.stdin?.on('error', () => {})
    this.#hear(this.#child.stdout, (line) => this.#answer(line))
    this.#hear(this.#child.stderr, () => false)
  }

  /** Undefined if it couldn't be started. */
  get pid(): number | undefined {
    return this.#child.pid
  }

  /** The next line of its standard output. Rejects with its last output if it ends first. Only one caller may wait. */
  nextLine(): Promise<string> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject }
    })
  }

  ask(line: string): Promise<string> {
    const answer = this.nextLine()
    this.#child.stdin?.write(`${line}\n`)
    return answer
  }

  /** Only of a Node program. Without a file it begins a CPU profile; with a file it ends the profile and writes it there. */
  async profile(file: string | null): Promise<void> {
    const done = once(this.#child, 'message')
    this.#child.send({ profile: file })
    await Promise.race([done, this.#exited])
  }

  /** @throws Error with its last output if it has ended */
  checkAlive(): void {
    if (this.#failure !== null) throw this.#failure
  }

  /** What it printed last, apart from answers. */
  get lastLines(): readonly string[] {
    return this.#lastLines
  }

  /** @param signal - pauses or resumes the process */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal)
  }

  /** Kills it. Resolves when it is gone. */
  async end(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#exited
  }

  #hear(stream: NodeJS.ReadableStream | null, isTaken: (line: string) => boolean): void {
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
