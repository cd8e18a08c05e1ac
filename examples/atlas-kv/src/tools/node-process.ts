// Runs helios-atlasd as a child process, for the programs that run a whole cluster. The child never outlives its
// parent: it shuts down when the IPC channel closes, however the parent exited.
import type { ChildProcess } from 'node:child_process'
import { fork } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'

/** How long a node may take to shut down before it is killed. */
const GRACE_MS = 6_000

interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

interface NodeProcessOptions {
  /** The program to run, which must exit when the IPC channel closes. @defaultValue helios-atlasd */
  readonly program?: URL
  readonly args: readonly string[]
  /** @defaultValue this process's environment */
  readonly env?: NodeJS.ProcessEnv
  /** Called with each line of the child's standard output and standard error. */
  readonly onLine: (line: string) => void
}

export class NodeProcess {
  /** Resolves when the process has exited; never rejects. */
  readonly exited: Promise<Exit>
  readonly #child: ChildProcess
  #hasExited = false

  constructor(options: NodeProcessOptions) {
    const { program = new URL('../main.js', import.meta.url), args, env = process.env, onLine } = options
    this.#child = fork(fileURLToPath(program), args, { env, stdio: ['ignore', 'pipe', 'pipe', 'ipc'], execArgv: [] })
    this.exited = new Promise((resolve) => {
      const done = (exit: Exit): void => {
        this.#hasExited = true
        resolve(exit)
      }
      this.#child.once('exit', (code, signal) => done({ code, signal }))
      this.#child.once('error', (error) => {
        onLine(error.message)
        done({ code: 1, signal: null })
      })
    })
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      if (stream !== null) createInterface({ input: stream }).on('line', onLine)
    }
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  get hasExited(): boolean {
    return this.#hasExited
  }

  /** Kills the process with SIGKILL, simulating a crash. */
  async kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.exited
  }

  /**
   * Shuts the process down gracefully by closing the IPC channel. A signal could count as its second one, if the
   * terminal has already sent one.
   */
  async end(): Promise<void> {
    if (this.#child.connected) this.#child.disconnect()
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), GRACE_MS)
    await this.exited
    clearTimeout(timer)
  }
}
