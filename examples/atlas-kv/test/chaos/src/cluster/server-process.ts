// One process of helios-atlasd, from its start to its end, with all that it prints in a file.
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { BEGINNING, type Beginning, type Order } from './orders.js'

const PROGRAM = fileURLToPath(new URL('../../../../bin/helios-atlasd.js', import.meta.url))
const PRELOAD = new URL('./preload.js', import.meta.url).href

interface ServerOptions {
  /** What runs the program: nothing, or a program that puts it into a network of its own. */
  readonly runner: readonly string[]
  /** The server of another release; null for that of this working tree. */
  readonly program: string | null
  readonly flags: readonly string[]
  readonly beginning: Beginning
  /** Lines are added to it. */
  readonly logPath: string
}

export class ServerProcess {
  /** How it ended: a signal, or an exit code. */
  readonly exited: Promise<string>
  readonly #child: ChildProcess
  readonly #forgets: boolean
  /** Whether somebody wants it to end. */
  isEnding = false
  hasExited = false

  constructor({ runner, program, flags, beginning, logPath }: ServerOptions) {
    this.#forgets = beginning.forgetsMs > 0
    const [command = process.execPath, ...args] = [...runner, process.execPath, program ?? PROGRAM, ...flags]
    const log = openSync(logPath, 'a')
    this.#child = spawn(command, args, {
      stdio: ['ignore', log, log, 'ipc'],
      env: { ...cleanEnvironment(), NODE_OPTIONS: `--import=${PRELOAD}`, [BEGINNING]: JSON.stringify(beginning) },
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

  order(order: Order): void {
    if (this.#child.connected) this.#child.send(order, () => {})
  }

  /** For a while; its clients and the other nodes hear nothing. */
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal)
  }

  /** As a machine would without power. */
  async crash(): Promise<void> {
    this.isEnding = true
    if (this.#forgets) this.order({ chaos: 'crash' })
    else this.#child.kill('SIGKILL')
    await this.exited
  }

  /** Resolves with how it ended. */
  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<string> {
    this.isEnding = true
    this.#child.kill(signal)
    return await this.exited
  }
}

/** Settings of the one who starts the run are not those of its nodes. */
function cleanEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(ATLAS_|HELIOS_|NODE_OPTIONS$)/.test(name)),
  )
}
