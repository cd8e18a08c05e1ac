// Runs the three demo-app.ts processes, and collects the mails that they report sending.
import { EventEmitter, once } from 'node:events'
import { freeNodes } from './local-cluster.js'
import { NodeProcess } from './node-process.js'

/** Number of recent output lines kept to show on failure. */
const KEPT_LINES = 20

interface Mail {
  /** The process that sent it. */
  readonly id: string
  readonly number: number
  readonly line: string
}

export class DemoApps {
  /** Shorter than the default, to keep the demo short. */
  readonly aliveMs = 2_000
  /** Rejects if a process exits unexpectedly; never resolves. */
  readonly failure: Promise<never>
  readonly #directory: string
  readonly #running = new Map<string, NodeProcess>()
  readonly #events = new EventEmitter<{ mail: [Mail]; exit: [Error] }>()
  readonly #lines: string[] = []

  constructor(directory: string) {
    this.#directory = directory
    this.failure = new Promise<never>((_resolve, reject) => this.#events.once('exit', reject))
    this.failure.catch(() => {})
  }

  async start(): Promise<void> {
    const nodes = await freeNodes()
    const members = Object.fromEntries(nodes.map(({ raft }, at) => [`app-${at + 1}`, `127.0.0.1:${raft}`]))
    const options = JSON.stringify({ members, directory: this.#directory, aliveMs: this.aliveMs })
    const program = new URL('../demo-app.js', import.meta.url)
    for (const id of Object.keys(members)) {
      const app = new NodeProcess({ program, args: [id, options], onLine: (line) => this.#onLine(id, line) })
      this.#running.set(id, app)
      void app.exited.then(({ code, signal }) => {
        if (this.#running.has(id)) this.#events.emit('exit', new Error(`${id} ended (${signal ?? `status ${code}`})`))
      })
    }
  }

  async nextMail(): Promise<Mail> {
    const [mail] = (await once(this.#events, 'mail')) as [Mail]
    return mail
  }

  async kill(id: string): Promise<void> {
    const app = this.#running.get(id)
    this.#running.delete(id)
    await app?.kill()
  }

  lastLines(): readonly string[] {
    return this.#lines
  }

  async end(): Promise<void> {
    const apps = [...this.#running.values()]
    this.#running.clear()
    await Promise.all(apps.map((app) => app.end()))
  }

  #onLine(id: string, text: string): void {
    const line = `${id} | ${text}`
    this.#lines.push(line)
    if (this.#lines.length > KEPT_LINES) this.#lines.shift()
    const [, number] = /^sends mail (\d+)$/.exec(text) ?? []
    // Ignore a line that was still buffered in a killed process's pipe.
    if (number !== undefined && this.#running.has(id)) this.#events.emit('mail', { id, number: Number(number), line })
  }
}
