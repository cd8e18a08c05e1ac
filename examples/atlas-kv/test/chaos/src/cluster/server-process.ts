// Wraps one helios-atlasd process from spawn to exit, and redirects its output to a log file.
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { INITIAL_FAULTS_VARIABLE, type InitialFaults, type ControlMessage } from './control-messages.js'

const PROGRAM = fileURLToPath(new URL('../../../../bin/helios-atlasd.js', import.meta.url))
const PRELOAD = new URL('./preload.js', import.meta.url).href

interface ServerOptions {
  /** Command prefix that runs the program in its own network namespace. Empty for none. */
  readonly runner: readonly string[]
  /** Server program of another release, or null to use this working tree's. */
  readonly program: string | null
  readonly flags: readonly string[]
  readonly beginning: InitialFaults
  /** File that the process's output is appended to. */
  readonly logPath: string
}

export class ServerProcess {
  /** Resolves with the signal or exit code when the process exits. */
  readonly exited: Promise<string>
  readonly #child: ChildProcess
  readonly #forgets: boolean
  /** Whether the process is expected to exit. */
  isEnding = false
  hasExited = false

  constructor({ runner, program, flags, beginning, logPath }: ServerOptions) {
    this.#forgets = beginning.forgetsMs > 0
    const [command = process.execPath, ...args] = [...runner, process.execPath, program ?? PROGRAM, ...flags]
    const log = openSync(logPath, 'a')
    this.#child = spawn(command, args, {
      stdio: ['ignore', log, log, 'ipc'],
      env: {
        ...cleanEnvironment(),
        NODE_OPTIONS: `--import=${PRELOAD}`,
        [INITIAL_FAULTS_VARIABLE]: JSON.stringify(beginning),
      },
    })
    closeSync(log)
    this.exited = new Promise((resolve) => {
      const end = (how: string): void => {
        this.hasExited = true
        resolve(how)
      }
      this.#child.once('exit', (code, signal) => end(signal ?? `exit code ${code}`))
      this.#child.once('error', (error) => end(error.message))
    })
  }

  order(order: ControlMessage): void {
    if (this.#child.connected) this.#child.send(order, () => {})
  }

  /** Pauses or resumes the process. While paused, it sends nothing to clients or peers. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal)
  }

  /** Kills the process as a power failure would. */
  async crash(): Promise<void> {
    this.isEnding = true
    if (this.#forgets) this.order({ chaos: 'crash' })
    else this.#child.kill('SIGKILL')
    await this.exited
  }

  /** Sends the signal and resolves with the process's exit status. */
  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<string> {
    this.isEnding = true
    this.#child.kill(signal)
    return await this.exited
  }
}

/** Returns the environment without the caller's Atlas, Helios and Node settings, which must not leak into the nodes. */
function cleanEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(ATLAS_|HELIOS_|NODE_OPTIONS$)/.test(name)),
  )
}
