// A child process that is called over IPC. Calls are numbered, and pending calls are rejected when the process exits.
import { type ChildProcess, fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { IpcResponse, Calls } from './calls.js'

const NODE_PROCESS = new URL('./node-process.js', import.meta.url)

interface PendingCall {
  readonly resolve: (reply: unknown) => void
  readonly reject: (error: Error) => void
}

/** `All` maps each call to its request and reply types. */
export class Child<All extends { readonly [C in keyof All]: readonly [unknown, unknown] } = Calls> {
  readonly #process: ChildProcess
  readonly #pending = new Map<number, PendingCall>()
  readonly #exited: Promise<void>
  #lastNumber = 0

  constructor(
    setup: object,
    program: URL = NODE_PROCESS,
    nodeFlags: readonly string[] = [],
    env: NodeJS.ProcessEnv = {},
  ) {
    const execArgv = [...process.execArgv, ...nodeFlags]
    this.#process = fork(fileURLToPath(program), [JSON.stringify(setup)], { execArgv, env: { ...process.env, ...env } })
    this.#process.on('message', ({ number, reply }: IpcResponse) => {
      this.#pending.get(number)?.resolve(reply)
      this.#pending.delete(number)
    })
    this.#exited = new Promise((resolve) => {
      this.#process.once('exit', (code, signal) => {
        for (const { reject } of this.#pending.values()) {
          reject(new Error(`a node's process ended with ${code ?? signal} before it answered`))
        }
        this.#pending.clear()
        resolve()
      })
    })
  }

  get isAlive(): boolean {
    return this.#process.connected
  }

  get pid(): number | undefined {
    return this.#process.pid
  }

  request<C extends keyof All>(call: C, request: All[C][0]): Promise<All[C][1]> {
    this.#lastNumber += 1
    const asked = { number: this.#lastNumber, call, request }
    return new Promise((resolve, reject) => {
      this.#pending.set(asked.number, { resolve: resolve as (reply: unknown) => void, reject })
      // Without a callback, sending on a closed channel would crash this program and orphan the other processes.
      this.#process.send(asked, (error) => {
        if (error === null || !this.#pending.delete(asked.number)) return
        reject(new Error("a node's process had ended before it was asked", { cause: error }))
      })
    })
  }

  /** Freezes the process; its network peers are not notified. */
  pause(): void {
    this.#process.kill('SIGSTOP')
  }

  resume(): void {
    this.#process.kill('SIGCONT')
  }

  /** Kills the process immediately, as in a power failure. */
  async kill(): Promise<void> {
    this.#process.kill('SIGKILL')
    await this.#exited
  }
}
