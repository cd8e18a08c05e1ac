// Starts a process of the ledger, and calls its methods.
import { type ChildProcess, fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Methods, Reply, Request } from './server-main.js'

const PROGRAM = fileURLToPath(new URL('server-main.js', import.meta.url))

export class Server {
  readonly id: string
  /** Resolves with the process's TCP address once the process has joined the cluster and caught up. */
  readonly address: Promise<string>
  readonly #child: ChildProcess
  /** Resolves when the process has ended. */
  readonly #ended: Promise<void>
  readonly #waiting = new Map<number, (reply: Omit<Reply, 'number'>) => void>()
  #lastNumber = 0

  constructor(id: string, { directory, join }: { readonly directory: string; readonly join: readonly string[] }) {
    this.id = id
    this.#child = fork(PROGRAM, [id, directory, ...join])
    this.#child.on('message', (reply: Reply) => this.#waiting.get(reply.number)?.(reply))
    this.#ended = new Promise((resolve) => {
      this.#child.on('exit', () => {
        for (const settle of this.#waiting.values()) settle({ error: 'the process has ended' })
        resolve()
      })
    })
    this.address = this.#replyTo(0) as Promise<string>
  }

  get isKilled(): boolean {
    return this.#child.killed
  }

  /**
   * Calls a method in the server process. Rejects if the process exits first, in which case a command's outcome is
   * unknown.
   */
  call<Name extends keyof Methods>(method: Name, ...args: Parameters<Methods[Name]>): ReturnType<Methods[Name]> {
    const number = ++this.#lastNumber
    const reply = this.#replyTo(number)
    this.#child.send({ number, method, args } satisfies Request, (error) => {
      if (error !== null) this.#waiting.get(number)?.({ error: error.message })
    })
    return reply as ReturnType<Methods[Name]>
  }

  /** Ends the process without warning, as a crash would. */
  kill(): Promise<void> {
    this.#child.kill('SIGKILL')
    return this.#ended
  }

  #replyTo(number: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#waiting.set(number, ({ value, error }) => {
        this.#waiting.delete(number)
        if (error === undefined) resolve(value)
        else reject(new Error(`${this.id}: ${error}`))
      })
    })
  }
}
